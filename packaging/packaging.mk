# Installing, releases and Debian packages (docs/guides/install.md, docs/internals/releasing.md).
mandir  ?= $(datadir)/man
docdir  ?= $(datadir)/doc/assent
unitdir ?= $(prefix)/lib/systemd/system
zshdir  ?= $(datadir)/zsh/site-functions
bashdir ?= $(datadir)/bash-completion/completions

DEB_PACKAGES   = build-essential debhelper $(SINK_PACKAGES)
RELEASE       := assent-$(BUILD_VERSION)
RELEASE_DATE   = $(shell sed -n 's/^.. $(VERSION) (\(.*\))$$/\1/p' CHANGELOG.md)

# Those that `make` alone does not build are installed if they have been built.
INSTALLED = $(sort $(PROGRAMS) $(wildcard $(addprefix $(BUILD)/assent-,kafka redis postgresql mariadb service service-check)))
UNITS     = $(wildcard $(patsubst $(BUILD)/%,packaging/systemd/%*.service,$(filter-out %/assent,$(INSTALLED))))
DOCS      = README.md HACKING.md CHANGELOG.md LICENSE docs examples tools/gateway/openapi.json participant/service/openapi.json \
            packaging/monitoring $(wildcard */README.md tests/*/README.md tests/integration/*/*/README.md)
CLIENT_SOURCES = $(addprefix clients/python/,pyproject.toml README.md LICENSE assent) \
                 $(addprefix clients/javascript/,package.json README.md LICENSE src types) \
                 clients/go $(wildcard $(addprefix clients/java/,README.md LICENSE pom.xml */pom.xml */src))
MANIFEST  = $(datadir)/assent/installed-files
LDCONFIG ?= ldconfig
absolute  = $(abspath $(patsubst ~/%,$(HOME)/%,$(1)))
INSTALL_SETTINGS = $(foreach name,DESTDIR prefix bindir libdir includedir datadir mandir docdir unitdir zshdir bashdir \
                     MANIFEST,$(name)='$(call absolute,$($(name)))') \
                   $(foreach name,VERSION BUILD_VERSION SOVERSION RELEASE_DATE DOCS CLIENT_SOURCES UNITS \
                     LDCONFIG,$(name)='$($(name))')

$(if $(word 2,$(DESTDIR)$(prefix)),$(error prefix and DESTDIR must not contain spaces: choose another directory))

.PHONY: install uninstall dist deb test-deb test-fresh test-conda container-programs test-image test-container test-kubernetes \
        cli-reference

install: all $(INSTALLED) ## install: install the programs, libassent, the manual, completions and systemd units; prefix=/usr/local DESTDIR=
	$(Q)$(INSTALL_SETTINGS) packaging/install $(LIB) $(INSTALLED)

uninstall: ## install: remove what `make install` installed, but no data; prefix=/usr/local DESTDIR=
	$(Q)packaging/uninstall '$(call absolute,$(MANIFEST))' '$(call absolute,$(DESTDIR))'

.PHONY: pictures
pictures: with-servers ## develop: regenerate the README's two pictures from a run that loses a datacenter
	@$(call install-missing,chromium chromium-driver gnuplot-nox)
	packaging/pictures $(BUILD) docs/plots

cli-reference: all $(INSTALLED) ## develop: regenerate docs/reference/cli.md from the programs' --help
	packaging/cli-reference $(INSTALLED) >$(BUILD)/cli.md
	cp $(BUILD)/cli.md docs/reference/cli.md

dist: ## install: pack the last commit as build/assent-VERSION.tar.gz, with its SHA-256
	@git diff --quiet HEAD || { echo 'make: a release is made of a commit: commit your changes first' >&2; exit 1; }
	@mkdir -p build
	git -c tar.umask=022 archive --prefix=$(RELEASE)/ -o build/$(RELEASE).tar.gz HEAD
	cd build && sha256sum $(RELEASE).tar.gz >$(RELEASE).tar.gz.sha256

# In a copy of the tree: with Debian's flags, and dpkg-buildpackage writes beside the tree that it builds.
deb: ## install: build the Debian packages, in build/deb
	@$(call install-missing,--optional $(PACKAGES) $(DEB_PACKAGES))
	@rm -rf build/deb && mkdir -p build/deb/$(RELEASE)
	@cp -a $(filter-out build demo-cluster chaos-%,$(wildcard *)) build/deb/$(RELEASE)
	cd build/deb/$(RELEASE) && env -u MAKEFLAGS -u MAKELEVEL -u CFLAGS ASSENT_BUILD_VERSION=$(BUILD_VERSION) \
	  dpkg-buildpackage --build=binary --no-sign --jobs=$(JOBS)
	@rm -rf build/deb/$(RELEASE)
	@ls build/deb/*.deb

APPLICATION_TOOLS = python3-pip $(call unless-there,javac,default-jdk-headless) $(call unless-there,mvn,maven)

test-deb: ## long: build the packages of the last commit on Debian 13, run lintian, and test them in a container (as root)
	@$(call install-missing,mmdebstrap debootstrap systemd-container chromium procps $(APPLICATION_TOOLS))
	tests/integration/packages/build-debs build/deb
	bash tests/integration/packages/debian.sh build/deb

test-fresh: ## long: type the README's commands on a fresh Debian 13, as a user with sudo (as root)
	@$(call install-missing,mmdebstrap git $(APPLICATION_TOOLS))
	@mkdir -p build/fresh
	bash tests/integration/packages/fresh.sh build/fresh trixie

test-conda: ## long: build, test and install with a compiler and libraries from conda-forge, without apt
	bash tests/integration/packages/conda.sh build/conda

# The Containerfile calls this target in its first stage. The image has no sinks and no chaos harness.
CONTAINER_PROGRAMS := $(filter-out %-chaos,$(PROGRAMS)) $(DATABASE_PROGRAMS) $(SERVICE_PROGRAMS)
container-programs:
	@$(call install-missing,--optional $(filter-out libjs-dygraphs,$(PACKAGES)))
	@+$(BUILD_NOW) OPT_release=-O2 CPPFLAGS=-D_FORTIFY_SOURCE=2 CFLAGS=-fstack-protector-strong LDFLAGS=-Wl,-z,relro,-z,now \
	  $(CONTAINER_PROGRAMS)
	install -D -s -t $(OUT) $(CONTAINER_PROGRAMS)

test-image:
	@$(call install-missing,mmdebstrap dpkg-dev runc catatonit curl iproute2 iptables jq procps)
	@mkdir -p build/container
	PACKAGES='$(PACKAGES)' bash tests/integration/containers/image.sh build/container

test-container: test-image ## long: build the container image with Podman, and type the container guide (as root)
	@$(call install-missing,chromium)
	bash tests/integration/containers/compose.sh build/container

test-kubernetes: test-image all ## long: install the Helm chart on three kubelets, and type the Kubernetes guides (as root)
	@$(call install-missing,containerd containernetworking-plugins openssl python3)
	bash tests/integration/containers/kubernetes.sh $(BUILD)
