# Everything works on a fresh clone with Go and make. "make help" prints the headings (##@) and the descriptions (##) in their order.

SHELL       := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help

PREFIX  ?= /usr
DESTDIR ?=
ifndef VERSION
VERSION := $(shell contrib/packages/version.sh)
endif
GO      ?= go

BUILD    := build
PROGRAMS := cssc cssc-agent cssc-guard cssc-generator cssc-address cssc-routes cssc-resource cssc-check cssc-postgresql cssc-drbd cssc-witness
TOOL     := $(GO) tool -modfile=contrib/tools/go.mod
LINT     := $(TOOL) golangci-lint

# sudo drops this directory, into which Go's own archive is unpacked.
export PATH := $(PATH):/usr/local/go/bin
# All targets compile with the same flags, so that they share Go's cache. A checkout owned by somebody else must build too, and the
# linker sets the version. The linter runs vet, so the tests need not. The programs are stripped, so debug information only costs time.
export GOFLAGS += -buildvcs=false -trimpath -vet=off -gcflags=all=-dwarf=false
export CGO_ENABLED = 0
# With fewer collections, the compiler and the tests take a fifth less time.
check test test-all demo: export GOGC = 400
# The property tests draw the same cases in each run. With 0 they draw fresh ones, as in "make trials".
export RAPID_SEED ?= 1
export CSSC_LAB_CACHE ?= /var/cache/cssc-lab

# GOARCH=amd64, arm64 or arm builds for another processor, into build/$(GOARCH). ARMv6 includes the first Raspberry Pi and the Zero.
export GOARM ?= 6
HOST_GOARCH   = $(shell PATH="$(PATH)" $(GO) env GOHOSTARCH)
TRIPLET_amd64 := x86_64-linux-gnu
TRIPLET_arm64 := aarch64-linux-gnu
TRIPLET_arm   := arm-linux-gnueabihf
triplet = $(or $(TRIPLET_$(1)),$(1)-linux-gnu)
CROSS := $(if $(GOARCH),$(filter-out $(HOST_GOARCH),$(GOARCH)))
ifneq ($(CROSS),)
BUILD := build/$(CROSS)
endif

.PHONY: help
help:
	@awk -F ':.*## ' '/^##@ / {printf "%s%s\n", gap, substr($$0, 5); gap = "\n"} \
	  /^[a-z-]+:.*## / {printf "  make %-18s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

##@ Try it

LAB_TOOLS := systemd-nspawn=systemd-container debootstrap=debootstrap nft=nftables ip=iproute2
UNUSABLE  := integration/lab/unusable.sh
LAB_ADVICE = Nodes need root on a machine, a virtual machine or a privileged container

# Only the command line sets this.
STORY :=

.PHONY: demo
demo: ## the README's two examples in containers, as root, or one STORY: cluster, node or database; without root, a simulated primary
	@reason=$$($(UNUSABLE)); \
	if test -z "$$reason" || test -n "$(STORY)"; then exec $(MAKE) -s demo-nodes TYPED='$(TYPED)'; fi; \
	echo "Nodes cannot run here: $$reason."; \
	echo 'So this demo shows a primary under "cssc simulate". Compiling takes about a minute the first time.'; \
	$(MAKE) -s demo-simulated TYPED='$(TYPED)'; \
	echo; \
	echo "One call has made door a primary: it was promoted when its node became master, and demoted when the node stepped down."; \
	echo 'Its source is contrib/examples/primary/go/main.go. To see a cluster survive a power cut, run "sudo make demo".'; \
	echo "$(LAB_ADVICE)."

# The demo prepares the rest itself. The lab compiles sooner than the demo, so it begins to install Debian.
.PHONY: demo-nodes
demo-nodes: usable root
	$(call install_missing,$(LAB_TOOLS))
	@echo "Compiling the demo, which takes about a minute the first time ..."
	@$(GO) build -o $(BUILD)/lab ./integration/cmd/lab
	@$(BUILD)/lab base & trap wait EXIT; $(GO) run ./integration/cmd/demo $(STORY:%=-story %)

# The primary writes to its working directory.
.PHONY: demo-simulated
demo-simulated:
	$(call install_missing,dbus-daemon=dbus-daemon $(if $(filter 0,$(shell id -u)),update-ca-certificates=ca-certificates))
	@folder=$$(mktemp -d); trap 'rm -r "$$folder"' EXIT; \
	$(GO) build -o "$$folder/" ./cmd/cssc ./contrib/examples/primary/go; \
	cd "$$folder"; mv go door; \
	printf '\n$$ cssc simulate -- ./door\n'; ./cssc simulate -- ./door

##@ Build and install

# PROGRAM=PACKAGE or /FILE=PACKAGE: the Debian package to install if the program or the file is missing.
BUILD_TOOLS := scdoc=scdoc cc=gcc gencat=libc6-dev pkg-config=pkg-config /usr/include/systemd/sd-bus.h=libsystemd-dev \
         dpkg-buildpackage=dpkg-dev dh=debhelper dh_python3=dh-python

# $(call cross_tools,GOARCH) is what libcssc needs for another processor.
cross_tools = $(foreach t,$(call triplet,$(1)),$(foreach a,$(1:arm=armhf), \
  $(t)-gcc=gcc-$(subst _,-,$(t)) /usr/$(t)/include/stdio.h=libc6-dev-$(a)-cross \
  $(t)-pkg-config=pkgconf:$(a) /usr/lib/$(t)/libsystemd.so=libsystemd-dev:$(a)))

# What the user has typed after "make", for advice.
TYPED = $(strip $(MAKECMDGOALS) $(MAKEOVERRIDES))

# $(call install_missing,PAIRS)
define install_missing
	@missing=(); for pair in $(1); do \
	  command -v "$${pair%%=*}" >/dev/null || test -e "$${pair%%=*}" || missing+=("$${pair##*=}"); done; \
	if test "$${#missing[@]}" != 0; then \
	  command -v apt-get >/dev/null || { echo "No apt-get here. Install what your distribution has for: $${missing[*]}" >&2; exit 1; }; \
	  test "$$(id -u)" = 0 || { echo "Missing: $${missing[*]}. Run: sudo make $(TYPED)" >&2; exit 1; }; \
	  export DEBIAN_FRONTEND=noninteractive; echo "Installing $${missing[*]} ..."; \
	  for package in "$${missing[@]}"; do case $$package in *:*) dpkg --add-architecture "$${package#*:}" ;; esac; done; \
	  apt-get update -qq; apt-get install -y -qq --no-install-recommends --no-remove "$${missing[@]}" ca-certificates >/dev/null; fi
endef

.PHONY: build-deps
build-deps: ## install what "make build docs libcssc deb rpm" needs besides Go, as root on Debian
	$(call install_missing,$(BUILD_TOOLS) $(if $(CROSS),$(call cross_tools,$(CROSS))))

GO_BUILD = $(GO) build -ldflags '-s -w -X github.com/cssc-ha/cssc/internal/base/release.linked=$(VERSION)'

.PHONY: build
build: ## the programs, their completions and their licences, into build/
	@mkdir -p $(BUILD)/bin
	$(GO_BUILD) -o $(BUILD)/bin/ $(PROGRAMS:%=./cmd/%)
	$(if $(CROSS),GOARCH=$(HOST_GOARCH) $(GO_BUILD) -o $(BUILD)/host/ ./cmd/cssc)
	@mkdir -p $(BUILD)/completions
	@for shell in bash:cssc zsh:_cssc fish:cssc.fish; do \
	  $(BUILD)/$(if $(CROSS),host,bin)/cssc completion "$${shell%%:*}" >"$(BUILD)/completions/$${shell##*:}"; done
	@contrib/packages/notices.sh $(PROGRAMS:%=./cmd/%) >$(BUILD)/THIRD-PARTY-NOTICES

.PHONY: witness
witness: ## only cssc-witness, as static programs for amd64, arm64 and arm, into build/witness
	@for goarch in amd64 arm64 arm; do \
	  GOARCH=$$goarch $(GO_BUILD) -o $(BUILD)/witness/cssc-witness-$(VERSION)-linux-$$goarch ./cmd/cssc-witness; done
	@ls $(BUILD)/witness/*

# Only when missing, so that "make build" and then "sudo make install" needs no Go for root.
$(BUILD)/bin/cssc-agent:
	$(MAKE) build

LIBCSSC = $(MAKE) -s -C contrib/libcssc BUILD=$(abspath $(BUILD))/libcssc VERSION=$(VERSION) \
  $(if $(CROSS),CC=$(call triplet,$(CROSS))-gcc PKG_CONFIG=$(call triplet,$(CROSS))-pkg-config)

.PHONY: libcssc
libcssc: ## build the C library into build/libcssc (needs a C compiler, pkg-config and libsystemd-dev)
	+@$(LIBCSSC)

# Where distributions differ; here it is as Debian has it.
DOCDIR ?= $(PREFIX)/share/doc/cssc
ZSHDIR ?= $(PREFIX)/share/zsh/vendor-completions
LICENSEDIR ?= $(PREFIX)/share/licenses/cssc

# The Cockpit page, without its tests and the configuration of its linters.
COCKPIT := $(filter-out %.config.js %.test.js,$(wildcard $(addprefix contrib/cockpit/,manifest.json *.html *.css *.js)))

.PHONY: install
install: $(BUILD)/bin/cssc-agent ## install what "make build" (and "make docs", "make libcssc") made into $(DESTDIR)$(PREFIX)
	@usr=$(DESTDIR)$(PREFIX); lib=$$usr/lib/systemd; \
	install -D -m 0755 $(BUILD)/bin/cssc $$usr/bin/cssc; \
	install -D -m 0755 $(BUILD)/bin/cssc-witness $$usr/bin/cssc-witness; \
	install -D -m 0755 $(BUILD)/bin/cssc-agent $$usr/sbin/cssc-agent; \
	install -D -m 0755 $(BUILD)/bin/cssc-guard $$usr/sbin/cssc-guard; \
	install -D -m 0755 $(BUILD)/bin/cssc-address $$usr/sbin/cssc-address; \
	install -D -m 0755 $(BUILD)/bin/cssc-routes $$usr/sbin/cssc-routes; \
	install -D -m 0755 $(BUILD)/bin/cssc-resource $$usr/sbin/cssc-resource; \
	install -D -m 0755 $(BUILD)/bin/cssc-check $$usr/sbin/cssc-check; \
	install -D -m 0755 $(BUILD)/bin/cssc-postgresql $$usr/sbin/cssc-postgresql; \
	install -D -m 0755 $(BUILD)/bin/cssc-drbd $$usr/sbin/cssc-drbd; \
	install -D -m 0755 $(BUILD)/bin/cssc-generator $$lib/system-generators/cssc-generator; \
	into() { dir=$$1; shift; for f; do if test -f "$$f"; then install -D -m 0644 "$$f" "$$dir/$${f##*/}"; fi; done; }; \
	install -m 0755 contrib/dist/systemd/system-generators/* $$lib/system-generators; \
	into $$lib/system contrib/dist/systemd/system/*; \
	into $$lib/system-preset contrib/dist/systemd/system-preset/*.preset; \
	into $$lib/logind.conf.d contrib/dist/systemd/logind.conf.d/*.conf; \
	into $$usr/lib/tmpfiles.d contrib/dist/tmpfiles.d/*.conf; \
	into $$lib/catalog contrib/dist/catalog/*.catalog; \
	into $$usr/share/dbus-1/system.d contrib/dist/dbus-1/system.d/*.conf; \
	into $$usr/share/dbus-1/interfaces contrib/dist/dbus-1/interfaces/*.xml; \
	into $$usr/share/polkit-1/actions contrib/dist/polkit-1/actions/*.policy; \
	into $$usr/lib/firewalld/services contrib/dist/firewalld/services/*.xml; \
	into $$usr/share/cockpit/cssc $(COCKPIT); \
	for n in 1 3 5 7 8; do into $$usr/share/man/man$$n $(BUILD)/man/*.$$n; done; \
	into $$usr/share/bash-completion/completions $(BUILD)/completions/cssc; \
	into $(DESTDIR)$(ZSHDIR) $(BUILD)/completions/_cssc; \
	into $$usr/share/fish/vendor_completions.d $(BUILD)/completions/cssc.fish; \
	into $(DESTDIR)$(LICENSEDIR) LICENSE $(BUILD)/THIRD-PARTY-NOTICES; \
	into $(DESTDIR)$(DOCDIR) README.md CHANGELOG.md; \
	into $(DESTDIR)$(DOCDIR)/docs docs/*; \
	into $(DESTDIR)$(DOCDIR)/docs/internals docs/internals/*; \
	into $(DESTDIR)$(DOCDIR)/examples contrib/dist/examples/*; \
	into $(DESTDIR)$(DOCDIR)/examples/prometheus contrib/prometheus/cssc.rules.yml; \
	(cd contrib/examples && find * -type f ! -name '*_test.go') | while read -r f; do \
	  install -D -m $$(test -x contrib/examples/$$f && echo 0755 || echo 0644) contrib/examples/$$f $(DESTDIR)$(DOCDIR)/examples/$$f; done; \
	install -d -m 0755 $(DESTDIR)/etc/cssc $(DESTDIR)/etc/cssc/conf.d
	+@if test -e $(BUILD)/libcssc/libcssc.so; then $(LIBCSSC) install; fi
	@if test -z "$(DESTDIR)"; then \
	  if test "$(PREFIX)" != /usr; then echo "The bus reads no policy in $(PREFIX): cp $(PREFIX)/share/dbus-1/system.d/org.cssc.Agent1.conf /etc/dbus-1/system.d/"; fi; \
	  echo "systemd, the bus and logind read the new files after:"; \
	  echo "  systemctl daemon-reload && systemctl reload dbus && systemctl kill -s HUP systemd-logind"; \
	  echo "Then check the installation with: cssc doctor"; fi

PYTHONDIR ?= $(PREFIX)/lib/python3/dist-packages

.PHONY: install-python
install-python: ## install the Python package cssc into $(DESTDIR)$(PYTHONDIR)
	@install -d -m 0755 $(DESTDIR)$(PYTHONDIR)/cssc
	@install -m 0644 contrib/python/cssc/*.py contrib/python/cssc/py.typed $(DESTDIR)$(PYTHONDIR)/cssc/
	@sed -i 's/^__version__ = .*/__version__ = "$(VERSION)"/' $(DESTDIR)$(PYTHONDIR)/cssc/_version.py

.PHONY: clean
clean: ## remove build/; the root file systems of the nodes stay in /var/cache/cssc-lab
	rm -rf $(BUILD)

##@ Packages

# In a package's version, "-" would begin the revision, and "~" sorts before the release.
PACKAGE_VERSION ?= $(subst -,~,$(VERSION:v%=%))

.PHONY: deb
deb: ## Debian packages of this work tree into build/deb (needs debhelper)
	@contrib/packages/deb.sh "$(PACKAGE_VERSION)" $(BUILD)/deb

.PHONY: deb-source
deb-source: ## the Debian source package, modules included, into build/deb
	@contrib/packages/deb.sh "$(PACKAGE_VERSION)" $(BUILD)/deb source

.PHONY: rpm
rpm: ## the same packages as .rpm into build/rpm (needs no rpm tools)
	@contrib/packages/rpm.sh "$(PACKAGE_VERSION)" $(BUILD)/rpm

ARCHITECTURES ?= amd64 arm64

.PHONY: dist-deps
dist-deps: ## install what "make dist" needs besides Go, as root on Debian; this adds the other ARCHITECTURES to dpkg
	$(call install_missing,$(BUILD_TOOLS) $(foreach goarch,$(filter-out $(HOST_GOARCH),$(ARCHITECTURES)),$(call cross_tools,$(goarch))))

.PHONY: dist
dist: dist-deps ## a release into build/dist: source archive, .deb and .rpm for ARCHITECTURES (amd64 arm64; also arm), SHA256SUMS
	@contrib/packages/dist.sh "$(PACKAGE_VERSION)" $(BUILD)/dist $(ARCHITECTURES)

##@ Checks without root

# Go's cache of results does not see the files that a child process reads, such as the sources of libcssc.
.PHONY: check
check: lint ## linters and unit tests, without root
	@echo "Running the unit tests ..."
	@$(GO) test -count=1 ./... | { grep -v 'no test files' || :; }

.PHONY: lint
lint: export GOGC = off
lint: export GOMEMLIMIT = 4GiB
lint: ## linters, vet and format, as configured in .golangci.yml
	@echo "Running the linters; the first time, they and the sources are compiled before ..."
	@$(LINT) run --allow-parallel-runners ./...

.PHONY: fmt
fmt: ## format the code as the linters want it
	$(LINT) fmt ./...

.PHONY: golden
golden: ## rewrite the golden scenario files; read the diff before you commit it
	$(GO) test ./levels/... -rewrite
	$(GO) test ./serfcmm/election -run Scenario -rewrite
	$(GO) test ./cmd/cssc -run 'Manual|Golden' -update
	@git --no-pager diff --stat -- '*testdata*'; echo "Read the diff: every line of it is a change of behaviour."

# The same sources make the same pages: scdoc writes this day into them.
docs: export SOURCE_DATE_EPOCH ?= $(shell git --git-dir=.git log -1 --format=%ct 2>/dev/null || stat -c %Y go.mod)

.PHONY: docs
docs: ## man pages into build/man (needs scdoc)
	@mkdir -p $(BUILD)/man
	@for page in contrib/man/*.scd; do out=$(BUILD)/man/$$(basename "$$page" .scd); scdoc < "$$page" > "$$out"; done

.PHONY: docs-check
docs-check: docs ## man pages through mandoc's own linter, but for the empty paragraphs that scdoc makes
	@for page in $(BUILD)/man/*; do mandoc -T lint -W error "$$page"; done
	@if for page in $(BUILD)/man/*; do mandoc -T lint -W warning "$$page" || true; done | grep -v 'skipping paragraph macro: PP'; then exit 1; fi

.PHONY: python-check
python-check: ## types of the Python package, its tests and its example (needs mypy)
	@cd contrib/python && mypy

.PHONY: cockpit-check
cockpit-check: ## linter of the Cockpit page (needs Node.js 26 with npx)
	@cd contrib/cockpit && npx --yes @biomejs/biome@2.6.13 check . ../../integration/browser

.PHONY: cockpit-test
cockpit-test: ## unit tests of the Cockpit page (needs Node.js 26)
	@cd contrib/cockpit && node --test test/*.test.js

PROMTOOL := $(or $(shell command -v promtool),$(BUILD)/promtool/usr/bin/promtool)

.PHONY: prometheus-check
prometheus-check: $(PROMTOOL) ## syntax and tests of the rules for Prometheus (needs promtool, or apt-get to download it)
	@$(PROMTOOL) check rules --lint-fatal contrib/prometheus/cssc.rules.yml
	@$(PROMTOOL) test rules contrib/prometheus/cssc.rules.test.yml

# Debian 12 has promtool only in the package of the server, whose installation would start that. So the package is only unpacked.
$(BUILD)/promtool/usr/bin/promtool:
	@rm -rf $(BUILD)/promtool; mkdir -p $(BUILD)/promtool; cd $(BUILD)/promtool; \
	if test "$$(id -u)" = 0; then apt-get update -qq; fi; \
	apt-get download -qq promtool 2>/dev/null || apt-get download -qq -o APT::Sandbox::User=root prometheus; \
	dpkg-deb --fsys-tarfile ./*.deb | tar -x ./usr/bin/promtool; rm ./*.deb

##@ Tests on real nodes

TEST_TOOLS := $(BUILD_TOOLS) $(LAB_TOOLS) dbus-daemon=dbus c++=g++ valgrind=valgrind \
  /usr/lib/python3/dist-packages/dbus=python3-dbus /usr/lib/python3/dist-packages/gi=python3-gi \
  ipmi_sim=openipmi ipmitool=ipmitool
LINT_TOOLS := mandoc=mandoc mypy=mypy
ALL_TOOLS  := $(TEST_TOOLS) $(LINT_TOOLS) /usr/sbin/fence_virsh=fence-agents \
  rumur=rumur lintian=lintian rpm=rpm chromium-headless-shell=chromium-headless-shell

# Go needs the certificates to download modules. The owner of the clone must still be able to run "make deb" afterwards.
.PHONY: root
root:
	@if test "$$(id -u)" != 0; then echo "This needs root, for containers with a systemd of their own: sudo make $(TYPED)" >&2; exit 1; fi
	@test -d build || { mkdir build; chown --reference=. build || :; }
	$(call install_missing,update-ca-certificates=ca-certificates)

# The first prerequisite of each target that boots nodes. A user without root gets the advice of "root".
.PHONY: usable
usable:
	@reason=$$($(UNUSABLE)); if test -n "$$reason" && test "$$(id -u)" = 0; then \
	  echo "Nodes cannot run here: $$reason."; \
	  echo "$(LAB_ADVICE)."; \
	  echo 'These need no nodes: "make check", "make test STAGE=unit", "make simulate", and "make demo" with a simulated primary.'; \
	  exit 1; fi >&2

.PHONY: tools
tools: root
	$(call install_missing,$(TEST_TOOLS))

.PHONY: lint-tools
lint-tools: root
	$(call install_missing,$(LINT_TOOLS))

.PHONY: all-tools
all-tools: root
	$(call install_missing,$(ALL_TOOLS))

.PHONY: deps
deps: all-tools $(BUILD)/browser/node_modules/.package-lock.json

# What controls the browser of the tests, with the checksums of the lock file. go.mod hides npm's moving folders from the linter.
$(BUILD)/browser/node_modules/.package-lock.json: integration/browser/package-lock.json | all-tools
	@mkdir -p $(BUILD)/browser && touch $(BUILD)/browser/go.mod && cp integration/browser/package*.json $(BUILD)/browser/
	@npm ci --prefix $(BUILD)/browser --ignore-scripts --no-audit --no-fund --loglevel=error >/dev/null
	@touch $@

# Only the command line sets these, so that a variable of the environment cannot shorten a run.
STAGE   :=
PACKAGE :=
TEST    :=
LINTERS :=

# $(call quoted,VARIABLE) is its text as one word of the shell.
quoted = '$(subst ','\'',$(value $(1)))'

# $(call run_suite,OPTIONS): integration/cmd/suite has the stages.
define run_suite
	@test -e $(BUILD)/suite || echo "Compiling the program that runs the tests ..."
	@$(GO) build -o $(BUILD)/suite ./integration/cmd/suite
	@CSSC_KEEP=$${CSSC_KEEP:-$(abspath $(BUILD))/failed} exec $(BUILD)/suite $(1) \
	  -stage $(call quoted,STAGE) -package $(call quoted,PACKAGE) -test $(call quoted,TEST)
endef

# Of single stages, only these boot nodes or install Debian for them.
USABLE_FOR_STAGE = $(if $(filter-out images% nodes% clusters timing,$(STAGE)),,usable)

.PHONY: test
test: $(USABLE_FOR_STAGE) root ## unit tests, simulations and the main stories on real nodes, as root; under 20 minutes, or only one STAGE
	$(call run_suite,$(if $(filter yes,$(LINTERS)),-linters))

.PHONY: test-all
test-all: $(USABLE_FOR_STAGE) root ## also the linters and all other tests with fixed seeds, as root; about an hour
	$(call run_suite,-all)

.PHONY: lab
lab: usable deps ## install the tools and the root file systems for tests that you run with "go test", as root
	@$(GO) run ./integration/cmd/lab prepare

.PHONY: bench
bench: lab ## the figures that matter, each beside a reference in the same run, as root; 8 minutes (BENCH=-all: two hours)
	$(GO) run ./integration/cmd/bench $(BENCH)

.PHONY: compare
compare: lab ## the same faults against cssc, keepalived and Pacemaker, as root; COMPARE has the arguments
	$(GO) run ./integration/cmd/compare $(COMPARE)

include integration/trials.mk
