# Installing, releases and Debian packages (docs/guides/install.md, docs/internals/releasing.md).
mandir  ?= $(datadir)/man
docdir  ?= $(datadir)/doc/assent
unitdir ?= $(prefix)/lib/systemd/system
zshdir  ?= $(datadir)/zsh/site-functions
bashdir ?= $(datadir)/bash-completion/completions

DEB_PACKAGES   = build-essential debhelper $(SINK_PACKAGES) $(DATABASE_PACKAGES) $(SERVICE_PACKAGES)
RELEASE       := assent-$(VERSION)
RELEASE_DATE   = $(shell sed -n 's/^.. $(VERSION) (\(.*\))$$/\1/p' CHANGELOG.md)

# Those that `make` alone does not build are installed if they have been built.
INSTALLED = $(sort $(PROGRAMS) $(wildcard $(addprefix $(BUILD)/assent-,kafka redis postgresql mariadb service service-check)))
UNITS     = $(wildcard $(patsubst $(BUILD)/%,packaging/systemd/%*.service,$(filter-out %/assent,$(INSTALLED))))
DOCS      = README.md HACKING.md CHANGELOG.md LICENSE docs examples tools/gateway/openapi.json participant/service/openapi.json \
            packaging/monitoring $(wildcard */README.md tests/*/README.md) \
            $(addprefix clients/python/,pyproject.toml README.md LICENSE assent) \
            $(addprefix clients/javascript/,package.json README.md LICENSE src types) \
            clients/go $(wildcard $(addprefix clients/java/,README.md LICENSE pom.xml */pom.xml */src))
FILL      = sed 's|@prefix@|$(prefix)|; s|@bindir@|$(bindir)|; s|@libdir@|$(libdir)|; s|@includedir@|$(includedir)|; \
              s|@datadir@|$(datadir)|; s|@version@|$(VERSION)|; s|@programs@|$(notdir $(INSTALLED))|'
PUT       = install -D -m 644 /dev/stdin

$(if $(word 2,$(DESTDIR)$(prefix)),$(error prefix and DESTDIR must not contain spaces: choose another directory))

.PHONY: install install-library install-docs install-completion install-units dist deb test-deb cli-reference

# A new version has a new heading there.
$(patsubst %.c,$(BUILD)/%.o,$(shell grep -rl --include='*.c' ASSENT_VERSION $(SOURCE_FOLDERS))): CHANGELOG.md

install: all $(INSTALLED) install-library install-docs install-completion install-units ## install: install the programs, libassent, the manual, completions and systemd units; prefix=/usr/local DESTDIR=
	install -D -m 755 -t $(DESTDIR)$(bindir) $(INSTALLED)
	install -D -m 644 -t $(DESTDIR)$(datadir)/assent/scenarios chaos/scenarios/*

install-library: $(LIB)
	install -D -m 755 -t $(DESTDIR)$(libdir) $(LIB)
	ln -sf libassent.so.$(VERSION) $(DESTDIR)$(libdir)/libassent.so.$(SOVERSION)
	ln -sf libassent.so.$(SOVERSION) $(DESTDIR)$(libdir)/libassent.so
	install -D -m 644 -t $(DESTDIR)$(includedir)/assent include/assent/*.h
	$(Q)$(FILL) clients/c/assent.pc.in | $(PUT) $(DESTDIR)$(libdir)/pkgconfig/assent.pc

install-docs: all $(INSTALLED)
	packaging/man-pages $(DESTDIR)$(mandir)/man1 $(VERSION) '$(RELEASE_DATE)' $(docdir) $(INSTALLED)
	install -d $(DESTDIR)$(docdir)
	umask 022 && tar -c --mode=a+rX,go-w --exclude=__pycache__ --transform='s,^tools/gateway,gateway,;s,^packaging/monitoring,monitoring,' $(DOCS) | tar -x --no-same-owner -C $(DESTDIR)$(docdir)

cli-reference: all $(INSTALLED) ## develop: regenerate docs/reference/cli.md from the programs' --help
	packaging/cli-reference $(INSTALLED) >$(BUILD)/cli.md
	cp $(BUILD)/cli.md docs/reference/cli.md

install-completion: all
	install -D -m 755 -t $(DESTDIR)$(datadir)/assent packaging/completion/candidates
	$(Q)$(FILL) packaging/completion/zsh | $(PUT) $(DESTDIR)$(zshdir)/_assent
	$(Q)$(FILL) packaging/completion/bash | $(PUT) $(DESTDIR)$(bashdir)/assent
	$(Q)set -e; for name in $(filter-out assent,$(notdir $(INSTALLED))); do ln -sf assent $(DESTDIR)$(bashdir)/$$name; done

# A unit is its own file and what all have in common; its user is made by a file of its program's name.
install-units: all
	$(Q)set -e; for unit in $(notdir $(UNITS)); do \
	  $(FILL) packaging/systemd/$$unit packaging/systemd/common | $(PUT) $(DESTDIR)$(unitdir)/$$unit; \
	  sed -n 's/^User=\(.*\)/u \1 - Assent/p' packaging/systemd/$$unit | \
	    $(PUT) $(DESTDIR)$(prefix)/lib/sysusers.d/$${unit%%[@.]*}.conf; \
	done

dist: ## install: pack the last commit as build/assent-VERSION.tar.gz, with its SHA-256
	@git diff --quiet HEAD || { echo 'make: a release is made of a commit: commit your changes first' >&2; exit 1; }
	@mkdir -p build
	git -c tar.umask=022 archive --prefix=$(RELEASE)/ -o build/$(RELEASE).tar.gz HEAD
	cd build && sha256sum $(RELEASE).tar.gz >$(RELEASE).tar.gz.sha256

# In a copy of the tree: with Debian's flags, and dpkg-buildpackage writes beside the tree that it builds.
deb: ## install: build the Debian packages, in build/deb
	@$(call install-missing,$(PACKAGES) $(DEB_PACKAGES))
	@rm -rf build/deb && mkdir -p build/deb/$(RELEASE)
	@cp -a $(filter-out build demo-cluster chaos-%,$(wildcard *)) build/deb/$(RELEASE)
	cd build/deb/$(RELEASE) && env -u MAKEFLAGS -u MAKELEVEL -u CFLAGS dpkg-buildpackage --build=binary --no-sign --jobs=$(JOBS)
	@rm -rf build/deb/$(RELEASE)
	@ls build/deb/*.deb

test-deb: deb ## long: run lintian, and test the packages on a fresh Debian in a container (as root)
	@$(call install-missing,lintian debootstrap systemd-container chromium procps)
	bash tests/integration/packages/debian.sh build/deb
