# Assent. Run `make help` to list the targets.
#
# This file has the compiler settings, the libraries and the two daemons. The *.mk files that it
# includes at the end have the other programs, the tests, the benchmarks and the packaging.

# Several goals are made one after the other, each by its own make. Under `make -j`, a goal that uses BUILD_NOW
# would otherwise write the same files as its neighbor.
ifeq ($(MAKELEVEL) $(if $(word 2,$(MAKECMDGOALS)),several),0 several)
.NOTPARALLEL:
.PHONY: $(MAKECMDGOALS)
$(sort $(MAKECMDGOALS)):
	@$(MAKE) --no-print-directory $@
else

# The latest release. Change it with `packaging/version --set`, which also updates the client packages.
VERSION   := 0.6.0
SOVERSION := 0
prefix    ?= $(if $(filter command,$(origin PREFIX)),$(PREFIX),/usr/local)
bindir    ?= $(prefix)/bin
libdir    ?= $(prefix)/lib
includedir ?= $(prefix)/include
datadir   ?= $(prefix)/share

# One build directory per variant: release (default), debug, asan, ubsan, tsan, coverage.
VARIANT ?= release
# V=1 shows the commands.
V ?= 0
Q := $(if $(filter 1,$(V)),,@)
BUILD   := build/$(VARIANT)

JOBS    ?= $(shell nproc)

# What `make` needs, named by Debian package. packaging/requirements says how to recognize each of them on
# any distribution.
PACKAGES := gcc libc6-dev make pkg-config libuv1-dev libsqlite3-dev libmsgpack-dev libsodium-dev \
            libcyaml-dev libyaml-dev libjansson-dev uthash-dev libbsd-dev libcsv-dev libjs-dygraphs \
            libedit-dev libmimalloc-dev libzstd-dev libmicrohttpd-dev libgnutls28-dev liburiparser-dev \
            libpq-dev libmariadb-dev libcurl4-openssl-dev

CC     ?= gcc
AR     ?= ar
PKG_CONFIG ?= pkg-config
# Like $(shell), but runs each command only once.
shell-once = $(if $(filter undefined,$(origin output/$(1))),$(eval output/$$(1) := $$(shell $$(1))))$(value output/$(1))
# Libraries' headers are system headers wherever they are installed, so their warnings are not shown.
pkg        = $(call shell-once,$(PKG_CONFIG) --libs $(1) 2>/dev/null)
pkg-cflags = $(patsubst -I%,-isystem %,$(call shell-once,$(PKG_CONFIG) --cflags $(1) 2>/dev/null))
if-installed = $(if $(shell $(PKG_CONFIG) --exists $(1) 2>/dev/null && echo yes),$(2))
# Gives the linker options if a program links with them.
if-links   = $(call shell-once,echo 'int main(void) { return 0; }' | $(CC) $(LDFLAGS) -x c - $(1) -o /dev/null 2>/dev/null && echo $(1))

# msgpack-c renamed its module in version 6.
MSGPACK := $(or $(call if-installed,msgpack-c,msgpack-c),msgpack)
PKGS    := libuv sqlite3 $(MSGPACK) libsodium libcyaml yaml-0.1 jansson libbsd libedit libzstd libmicrohttpd gnutls \
           liburiparser

# The probes get the user's flags.
PROBE := $(foreach name,CC CPPFLAGS CFLAGS LDFLAGS PKG_CONFIG,$(name)='$(subst ','\'',$($(name)))')

# Warnings are errors only with GCC 16, which Assent is developed with, because each new compiler adds warnings.
WERROR ?= $(if $(filter 16 16.%,$(shell $(CC) -dumpfullversion 2>/dev/null)),1)
WARN   := -Wall -Wextra $(if $(filter 1,$(WERROR)),-Werror) -Wshadow -Wconversion -Wsign-conversion -Wstrict-prototypes \
          -Wmissing-prototypes -Wpointer-arith -Wcast-qual -Wwrite-strings -Wundef -Wvla \
          -Wformat=2 -Wnull-dereference -Wimplicit-fallthrough
OPT_release := -O2 -g
OPT_debug   := -Og -g3 -fno-omit-frame-pointer
# Line tables are enough for a sanitizer's report, and are faster to compile and link.
OPT_asan    := -O1 -g1 -fno-omit-frame-pointer -fsanitize=address,undefined -fno-sanitize-recover=all
OPT_ubsan   := -O1 -g -fno-omit-frame-pointer -fsanitize=undefined -fno-sanitize-recover=all
OPT_tsan    := -O1 -g -fno-omit-frame-pointer -fsanitize=thread
OPT_coverage := -O0 -g --coverage
OPT_fuzz    := -O1 -g -fno-omit-frame-pointer -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all
# A broken invariant must stop the process, even if a distribution's flags disable assertions.
DEFS   := -D_GNU_SOURCE -UNDEBUG -DASSENT_VARIANT='"$(VARIANT)"'
INC    := -Iinclude -I. $(call pkg-cflags,$(PKGS))
# Without this option, GCC 16 clears only the first member of a union that is initialized with {0}. Debian 13's compiler
# and Clang have no such option, and clear the whole union.
ZERO   := $(call if-links,-fzero-init-padding-bits=unions)
STD    := -std=c23
ALL_CFLAGS  = $(CPPFLAGS) $(CFLAGS) $(STD) $(ZERO) $(OPT_$(VARIANT)) $(WARN) $(DEFS) $(INC) -fPIC -fvisibility=hidden
ALL_LDFLAGS = $(LDFLAGS) $(filter -fsanitize% --coverage,$(OPT_$(VARIANT)))
# The servers use mimalloc if it is installed. A sanitizer brings its own allocator.
MALLOC_release = $(call if-links,-lmimalloc)
# The tests start the CLI and the daemons thousands of times. Under the sanitizers, a start without relocations takes a
# third less time.
QUICK_START_asan = $(call if-links,-no-pie -static-libasan -static-libubsan)

files   = $(sort $(shell find $(1) -name '$(2)'))
objects = $(patsubst %.c,$(BUILD)/%.o,$(1))
install-missing = $(PROBE) packaging/apt-install $@ $(1)
# $(call require,PACKAGES,TARGET) fails with a list of the missing ones. TARGET installs them on Debian.
require = table=$$($(PROBE) packaging/missing $(1)) || { printf '%s\n' 'make: cannot build, because this machine lacks the following.' \
  "$$table" 'On Debian, run: make $(2). For other systems, see "Install from source" in docs/guides/install.md.' >&2; exit 1; }
# Gives PACKAGE unless PROGRAM is installed from elsewhere: Debian's npm conflicts with other Node.js builds.
unless-there = $(if $(shell command -v $(1)),,$(2))

# A target that installs packages builds in a second make, because this one has already asked
# pkg-config about them. The second make uses all cores unless `make -j` has chosen a number.
BUILD_NOW = { [ -e $(BUILD)/assent ] || echo 'building Assent, which takes about a minute on 2 cores'; } && \
            $(MAKE) --no-print-directory $(if $(findstring jobserver,$(MAKEFLAGS)),,-j$(JOBS))

.PHONY: all help deps can-build clean
.DEFAULT_GOAL := all

all: ## build: the daemons, including those for databases and services, the CLI, the gateway, the chaos harness and libassent

deps: ## setup: install the Debian packages that the build needs, if they are missing
	@$(call install-missing,--optional $(PACKAGES))

clean: ## build: remove everything that was built
	rm -rf build

# A target appears in the help if its line ends in "## GROUP: text". `make bench` lists the group "bench".
list-targets = sed -nE "s/^([a-z-]+):.*$(HASH)$(HASH) $(1): /  \1\t/p" $(MAKEFILE_LIST)
HASH        := \#
HELP_GROUPS := try:Try_Assent build:Build install:Install_and_package test:Test long:Longer_checks \
               develop:Check_and_format_the_sources setup:Install_dependencies
HELP_FIRST  := demo try-databases all install uninstall test unit integration sim bench check format clean
help:
	@echo 'The usual targets'
	@for target in $(HELP_FIRST); do \
	  sed -nE "s/^($$target):.*## [a-z]+: /  \1\t/p" $(MAKEFILE_LIST) | expand -t 20; \
	done
	@for group in $(HELP_GROUPS); do \
	  printf '\n%s\n' "$${group#*:}" | tr _ ' '; \
	  $(call list-targets,$${group%:*}) | grep -v $(HELP_FIRST:%=-e '^  %\s') | expand -t 20; \
	done

# Gives a useful message instead of the compiler's first error.
can-build:
	@$(call require,$(PACKAGES),deps)
	@$(PROBE) packaging/check-compiler
	@$(if $(MALLOC_release)$(wildcard $(BUILD)),:,echo) "make: mimalloc was not found, so the servers will use the C library's slower allocator"

# ---- deciding what to build ----

# $(call update,MESSAGE,COMMAND) is the recipe of every object, archive and program. It records the command in
# TARGET.command and the files that it read in TARGET.d, and does nothing while both are unchanged. A file counts as
# changed even if it has kept an old modification time: see packaging/outdated.
update = $(if $(or $(filter-out ALWAYS,$?),$(filter $@,$(OUTDATED)),$(call differ,$(file <$@.command),$(call record,$(2)))),$(RUN))
OUTDATED = $(call shell-once,packaging/outdated $(BUILD))
COMPILER := $(realpath $(shell command -v $(firstword $(CC))))
# The record includes the compiler's search paths, and is the same whether BUILD is a relative or an absolute path.
record   = $(COMPILER) $(CPATH):$(C_INCLUDE_PATH):$(LIBRARY_PATH) $(subst $(BUILD)/,BUILD/,$(1))
# `make install` keeps the options of the build, which `sudo` does not pass on.
compared = [$(strip $(if $(filter install,$(MAKECMDGOALS)),$(filter %.o %.a,$(1)),$(1)))]
differ   = $(subst $(call compared,$(1)),,$(call compared,$(2)))
inputs   = $(filter-out ALWAYS,$^)
# The record is empty while the command runs, so that a killed command is repeated. It keeps the time of the start.
define RUN
@mkdir -p $(@D) && : >$@.d && : >$@.command && printf '%s\n' '$(subst ','\'',$(call record,$(2)))' >$@.started && echo "  $(1)"
$(Q)$(2)
@echo $(inputs) $(COMPILER) >>$@.d && mv $@.started $@.command
endef

.PHONY: ALWAYS
.PRECIOUS: $(BUILD)/%.o
$(basename $(if $(wildcard $(BUILD)),$(filter-out $(BUILD)/failed/%,$(call files,$(BUILD)/,*.command)))): ALWAYS

COMPILE = $(call update,CC    $<,$(CC) $(ALL_CFLAGS) -MD -MF $@.d -c $< -o $@)

$(BUILD)/%.o: %.c ALWAYS | can-build
	$(COMPILE)

$(BUILD)/%.o:
	@echo 'make: $@ is needed, but $*.c does not exist' >&2 && exit 1

# ---- libraries ----

# $(call library,FOLDER,SYSTEM LIBRARIES[,SOURCES]) declares the archive $(BUILD)/FOLDER.a. It holds
# SOURCES, by default all C files under FOLDER. Programs that link it get its system libraries.
library = $(eval $(BUILD)/$(1).a: $(call objects,$(or $(3),$(call files,$(1),*.c)))) \
          $(eval NEEDS_$(BUILD)/$(1).a := $(2))
archives = $(patsubst %,$(BUILD)/%.a,$(1))

$(BUILD)/%.a:
	$(call update,AR    $@,rm -f $@ && $(AR) rcs $@ $(inputs))

# Links the objects and archives among the prerequisites. Each program lists its archives from the
# highest layer to the lowest, so a reference to a layer that it does not list fails to link.
LINK = $(call update,LINK  $@,$(CC) $(ALL_LDFLAGS) $(filter %.o,$^) $(filter %.a,$^) $(LIBS) \
         $(foreach archive,$(filter %.a,$^),$(NEEDS_$(archive))) -lm -lpthread -o $@)

# The version changes with each commit. It has an archive of its own, so that the tests are not linked again for it.
BUILD_VERSION := $(or $(ASSENT_BUILD_VERSION),$(shell packaging/version))
VERSION_ARCHIVE := $(call archives,lib/base/version)
.PHONY: $(if $(filter $(BUILD_VERSION),$(file <$(BUILD)/version)),,$(BUILD)/version)
$(BUILD)/version: | can-build
	@mkdir -p $(@D) && echo $(BUILD_VERSION) >$@
$(BUILD)/lib/base/version.o: ALL_CFLAGS += -DASSENT_VERSION='"$(BUILD_VERSION)"'
$(BUILD)/lib/base/version.o: $(BUILD)/version
$(BUILD)/lib/base.a: | $(VERSION_ARCHIVE)
$(call library,lib/base/version,,lib/base/version.c)

$(call library,lib/base,$(VERSION_ARCHIVE) $(call pkg,libbsd),$(filter-out %/version.c,$(wildcard lib/base/*.c)))
$(call library,lib/protocol)
$(call library,lib/system)
$(call library,lib/wire,$(call pkg,$(MSGPACK) libsodium))
$(call library,lib/cluster,$(call pkg,libcyaml yaml-0.1))
$(call library,lib/service,$(call pkg,jansson libsodium),lib/service/contract.c lib/service/secret.c)
$(call library,lib/network,$(call pkg,libuv))
$(call library,lib/storage,$(call pkg,sqlite3))
$(call library,lib/daemon)
$(call library,coordinator/core)
$(call library,coordinator,,$(filter-out %/main.c,$(wildcard coordinator/*.c)))
$(call library,participant/core)
$(call library,participant/kv)
$(call library,participant,,$(filter-out %/main.c,$(wildcard participant/*.c)))
$(call library,clients/c)

# Each of these names some layers and all that they stand on, from the highest to the lowest.
SHARED_LAYERS      := lib/network lib/cluster lib/wire lib/system lib/protocol lib/base
DAEMON_LAYERS      := lib/daemon lib/storage $(SHARED_LAYERS)
CLIENT_LAYERS      := clients/c $(SHARED_LAYERS)
# These go in front of DAEMON_LAYERS.
COORDINATOR_LAYERS := coordinator coordinator/core
PARTICIPANT_LAYERS := participant participant/kv participant/core

# ---- the daemons and libassent ----

PROGRAMS := $(BUILD)/assent-coordinator $(BUILD)/assent-participant

$(PROGRAMS): LIBS = $(MALLOC_$(VARIANT)) $(QUICK_START_$(VARIANT))
$(BUILD)/assent-coordinator: $(BUILD)/coordinator/main.o $(call archives,$(COORDINATOR_LAYERS) $(DAEMON_LAYERS))
	$(LINK)
$(BUILD)/assent-participant: $(BUILD)/participant/main.o $(call archives,$(PARTICIPANT_LAYERS) $(DAEMON_LAYERS))
	$(LINK)

symlink = [ "$$(readlink $(2))" = $(1) ] || ln -sf $(1) $(2)

# The two lowest layers define some public functions, so all their objects are linked.
LIB := $(BUILD)/libassent.so.$(VERSION)
# The thread of a name lookup can outlive its handle, so the library is never unloaded.
$(LIB): LIBS = -shared -Wl,-z,nodelete -Wl,-soname,libassent.so.$(SOVERSION) -Wl,--no-undefined \
               -Wl,--version-script=clients/c/libassent.map
$(LIB): $(call objects,$(call files,clients/c lib/protocol lib/base,*.c)) $(call archives,$(SHARED_LAYERS)) \
        clients/c/libassent.map
	$(LINK)
	@$(call symlink,$(@F),$(BUILD)/libassent.so.$(SOVERSION))
	@$(call symlink,libassent.so.$(SOVERSION),$(BUILD)/libassent.so)

include chaos/chaos.mk tools/tools.mk participant/database/database.mk participant/service/service.mk
include tools/service_check/service_check.mk
include tests/tests.mk clients/clients.mk bench/bench.mk packaging/packaging.mk

# The programs for databases and services are built if their client libraries are installed.
PROGRAMS += $(call if-installed,'libpq >= 14',$(BUILD)/assent-postgresql) \
            $(call if-installed,libmariadb,$(BUILD)/assent-mariadb) \
            $(call if-installed,'libcurl >= 7.87',$(SERVICE_PROGRAMS))
all: $(PROGRAMS) $(LIB)
$(PROGRAMS) $(BUILD)/assent-kafka $(BUILD)/assent-redis: $(VERSION_ARCHIVE)

endif # One goal.
