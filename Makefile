# "make help" lists what there is. Everything works on a fresh clone with Go and make.

SHELL       := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help

PREFIX  ?= /usr
DESTDIR ?=
ifndef VERSION
VERSION := $(shell contrib/packages/version.sh)
endif
FUZZTIME ?= 10s
TRIALS   ?= 1
GO      ?= go

BUILD    := build
PROGRAMS := cssc cssc-agent cssc-guard cssc-generator cssc-address cssc-routes cssc-resource cssc-check cssc-postgresql cssc-drbd cssc-witness
TOOL     := $(GO) tool -modfile=contrib/tools/go.mod
LINT     := $(TOOL) golangci-lint
INTEGRATION := ./integration/... ./units/...
# Tests that depend on leases, tests that need the machine for themselves, and tests that only compute.
CLUSTERS := ./integration/cluster/...
ALONE    := ./integration/timing ./integration/lab
SEARCHES := ./levels/... ./serfcmm/election/... ./internal/agreed ./internal/simulation/...
# $(call except,PATTERNS,EXCLUDED) lists packages in a recipe.
except = $$($(GO) list -tags integration $(1) | grep -vxFf <($(GO) list -tags integration $(2)))
# Without this option, every process that a test starts waits for a second before it exits.
RACE := CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 $(GO) test -race

# sudo drops this directory, into which Go's own archive is unpacked.
export PATH := $(PATH):/usr/local/go/bin
# A checkout owned by somebody else must build too; the linker sets the version.
export GOFLAGS += -buildvcs=false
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
help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  make %-14s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

# ---- build and install ---------------------------------------------------------------

# PROGRAM=PACKAGE or /FILE=PACKAGE: the Debian package to install if the program or the file is missing.
BUILD_TOOLS := scdoc=scdoc cc=gcc gencat=libc6-dev pkg-config=pkg-config /usr/include/systemd/sd-bus.h=libsystemd-dev \
         dpkg-buildpackage=dpkg-dev dh=debhelper dh_python3=dh-python

# $(call cross_tools,GOARCH) is what libcssc needs for another processor.
cross_tools = $(foreach t,$(call triplet,$(1)),$(foreach a,$(1:arm=armhf), \
  $(t)-gcc=gcc-$(subst _,-,$(t)) /usr/$(t)/include/stdio.h=libc6-dev-$(a)-cross \
  $(t)-pkg-config=pkgconf:$(a) /usr/lib/$(t)/libsystemd.so=libsystemd-dev:$(a)))

# $(call install_missing,PAIRS)
define install_missing
	@missing=(); for pair in $(1); do \
	  command -v "$${pair%%=*}" >/dev/null || test -e "$${pair%%=*}" || missing+=("$${pair##*=}"); done; \
	if test "$${#missing[@]}" != 0; then \
	  command -v apt-get >/dev/null || { echo "No apt-get here. Install what your distribution has for: $${missing[*]}" >&2; exit 1; }; \
	  test "$$(id -u)" = 0 || { echo "Missing: $${missing[*]}. Run: sudo make $(strip $(MAKECMDGOALS) $(MAKEOVERRIDES))" >&2; exit 1; }; \
	  export DEBIAN_FRONTEND=noninteractive; \
	  for package in "$${missing[@]}"; do case $$package in *:*) dpkg --add-architecture "$${package#*:}" ;; esac; done; \
	  apt-get update -qq; apt-get install -y -qq --no-install-recommends --no-remove "$${missing[@]}" ca-certificates >/dev/null; fi
endef

.PHONY: build-deps
build-deps: ## install what "make build docs libcssc deb rpm" needs besides Go, as root on Debian
	$(call install_missing,$(BUILD_TOOLS) $(if $(CROSS),$(call cross_tools,$(CROSS))))

GO_BUILD = CGO_ENABLED=0 $(GO) build -trimpath -ldflags '-s -w -X github.com/cssc-ha/cssc/internal/release.linked=$(VERSION)'

.PHONY: build
build: ## build the programs into build/bin, with their completions, and the licences of all that they link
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
	into $(DESTDIR)$(DOCDIR)/examples/compat contrib/dist/compat/*.toml; \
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

# ---- packages ------------------------------------------------------------------------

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

# ---- checks that need no root --------------------------------------------------------

.PHONY: check
check: lint ## no root, two minutes: linters, format, vet, unit and architecture tests
	$(GO) test ./...

.PHONY: lint
lint: ## linters, vet and format, as configured in .golangci.yml
	$(LINT) run --allow-parallel-runners ./...

# The releases whose exported Go API must keep working, and their simulators and test helpers, which may change.
API_RELEASES := c99776e 31f96baa fc79fd5d
API_PACKAGES := ./agent/... ./dbusapi/... ./levels/... ./serfcmm/... ./units/...
API_EXCLUDED := agent/releasetest serfcmm/election/model serfcmm/election/sim serfcmm/serfcmmtest

# apidiff exits with 0 whatever it finds, so its output decides. It fails only if a package is missing or does not compile.
.PHONY: apidiff
apidiff: export GOGC = 400
apidiff: ## incompatible changes of the exported Go API since the releases (needs the Git history)
	@apidiff=$$($(TOOL) -n apidiff); release=$$(mktemp -d); trap 'rm -rf "$$release"' EXIT; failed=0; \
	for commit in $(API_RELEASES); do old=$$release/$$commit; mkdir "$$old"; \
	  git -c safe.directory='*' archive "$$commit" | tar -x -C "$$old"; \
	  packages=$$(cd "$$old" && rm -r $(API_EXCLUDED) && $(GO) list $(API_PACKAGES) | grep -v /internal/); \
	  for package in $$packages; do \
	    (cd "$$old" && "$$apidiff" -w api "$$package"); \
	    changes=$$("$$apidiff" -incompatible "$$old/api" "$$package"); \
	    test -z "$$changes" || { printf '%s breaks the API of %s:\n%s\n' "$$package" "$$commit" "$$changes"; failed=1; }; done; done; \
	exit $$failed

.PHONY: fmt
fmt: ## format the code as the linters want it
	$(LINT) fmt ./...

.PHONY: tidy
tidy: ## go mod tidy, here and for the tools
	$(GO) mod tidy
	cd contrib/tools && $(GO) mod tidy
	cd contrib/packages && $(GO) mod tidy

.PHONY: golden
golden: ## rewrite the golden scenario files; read the diff before you commit it
	$(GO) test ./levels/... -rewrite
	$(GO) test ./serfcmm/election -run Scenario -rewrite
	$(GO) test ./cmd/cssc -run 'Manual|Golden' -update
	@git --no-pager diff --stat -- '*testdata*'; echo "Read the diff: every line of it is a change of behaviour."

.PHONY: race
race: ## unit tests under the race detector, without the simulations (needs a C compiler)
	$(RACE) $$($(GO) list ./... | grep -vxFf <($(GO) list $(SEARCHES)))

# The packages whose bytes in memory, on the network or on disk must not depend on the processor.
PORTABLE := ./agent/lease ./serfcmm/wire ./agent/store

# The ARM1176 is an ARMv6, on which Go's 64-bit atomics take another path than on later processors.
.PHONY: test-arm
test-arm: ## unit tests of lease, wire and store for arm64, ARMv7 and ARMv6 (needs qemu-user)
	$(call install_missing,qemu-aarch64=qemu-user)
	CGO_ENABLED=0 GOARCH=arm64 $(GO) test -trimpath -vet=off -exec qemu-aarch64 $(PORTABLE)
	CGO_ENABLED=0 GOARCH=arm $(GO) test -trimpath -vet=off -exec 'qemu-arm -cpu cortex-a7' $(PORTABLE)
	CGO_ENABLED=0 GOARCH=arm $(GO) test -trimpath -vet=off -exec 'qemu-arm -cpu arm1176' $(PORTABLE)

.PHONY: properties
properties: ## the property tests with fresh seeds and 20 times as many cases; a failure prints its seed
	RAPID_SEED=0 RAPID_CHECKS=2000 $(GO) test -count=1 -timeout 2h $$(grep -rlF pgregory.net/rapid --include='*_test.go' . | xargs dirname | sort -u)

.PHONY: fuzz
fuzz: ## every fuzz target for FUZZTIME (10s) each
	@grep -rHoE '^func Fuzz[A-Za-z0-9_]+' --include='*_test.go' . | sort | while IFS=: read -r file name; do \
	  echo "== $$(dirname "$$file") $${name#func }"; \
	  $(GO) test "$$(dirname "$$file")" -run '^$$' -fuzz "^$${name#func }\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 1x; done

SEEDS ?= 1000000
FIRST ?= 1

.PHONY: sim
sim: ## SEEDS (1000000) simulated histories of the election from seed FIRST (1); a failure prints how to repeat it
	$(GO) run ./integration/cmd/sim -histories $(SEEDS) -first $(FIRST)

# CI plays this many, in three to four minutes of CPU time.
HISTORIES ?= 2500

.PHONY: simulate
simulate: ## HISTORIES of whole clusters of the real agent from seed FIRST (1), by default as many as in CI; prints the rate
	$(GO) test -count=1 -timeout 8h ./internal/simulation -v -run '^TestRandomHistories$$' -histories $(HISTORIES) -first $(FIRST)

.PHONY: mutants
mutants: ## plant bugs in the election, one at a time, and show which layer of its tests finds each
	$(GO) run ./integration/cmd/mutants

# What other nodes can say: no execution of a million may be believed, loop or panic.
FUZZ_PEERS := ./serfcmm/wire:FuzzDecode ./serfcmm/election:FuzzReceived ./serfcmm/keyring:FuzzKeyring ./internal/witness:FuzzFrames

# $(call fuzz_each,PAIRS,EXECUTIONS) bounds each target by a count, which a busy machine does not reduce.
define fuzz_each
	@mkdir -p $(BUILD); for pair in $(1); do echo "== $$pair"; \
	  $(GO) test "$${pair%%:*}" -run '^$$' -fuzz "^$${pair##*:}\$$" -fuzztime $(2)x -fuzzminimizetime 1x >$(BUILD)/$@.txt 2>&1 || \
	    { cat $(BUILD)/$@.txt; exit 1; }; tail -n 3 $(BUILD)/$@.txt; done
endef

EXECUTIONS ?= 100000

.PHONY: fuzz-peers
fuzz-peers: ## EXECUTIONS (100000) of each fuzz target that other nodes can reach
	$(call fuzz_each,$(FUZZ_PEERS),$(EXECUTIONS))

FUZZ_BUS := ./dbusapi:FuzzFraming ./dbusapi:FuzzDecoders ./dbusapi:FuzzCallbackMessages

.PHONY: fuzz-bus
fuzz-bus: ## 20,000 executions of each fuzz target of the D-Bus parsers
	$(call fuzz_each,$(FUZZ_BUS),20000)

.PHONY: model
model: ## every state of the models of the lease rule, the voters and fencing, and the bugs planted in them (needs rumur, cc and 8 GB)
	$(GO) test -tags integration,model -timeout 30m ./serfcmm/election -run '^TestModel' -v
	GOGC=25 $(GO) test -tags model -p 1 -timeout 60m ./serfcmm/election/model/... -run '^TestModel' -v

.PHONY: cover
cover: ## coverage of the unit tests, per function, into build/cover.txt
	@mkdir -p $(BUILD)
	$(GO) test -coverprofile=$(BUILD)/cover.out ./...
	$(GO) tool cover -func=$(BUILD)/cover.out | tee $(BUILD)/cover.txt | tail -n 1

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
cockpit-check: ## linter and unit tests of the Cockpit page (needs node 18 with npx)
	@cd contrib/cockpit && npx --yes @biomejs/biome@2.6.11 check . ../../integration/browser && node --test test/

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

# ---- with root: real systemd ---------------------------------------------------------

TOOLS := $(BUILD_TOOLS) systemd-nspawn=systemd-container debootstrap=debootstrap nft=nftables ip=iproute2 \
         dbus-daemon=dbus mandoc=mandoc rumur=rumur lintian=lintian rpm=rpm c++=g++ valgrind=valgrind \
         /usr/lib/python3/dist-packages/dbus=python3-dbus /usr/lib/python3/dist-packages/gi=python3-gi \
         ipmi_sim=openipmi ipmitool=ipmitool /usr/sbin/fence_virsh=fence-agents \
         mypy=mypy npx=npm chromium-headless-shell=chromium-headless-shell

.PHONY: deps
deps:
	@if test "$$(id -u)" != 0; then echo "This needs root, for containers with a systemd of their own: sudo make $(MAKECMDGOALS)" >&2; exit 1; fi
	$(call install_missing,$(TOOLS))
	@$(MAKE) -s --no-print-directory $(BUILD)/browser/node_modules/.package-lock.json $(PROMTOOL)

# What controls the browser of the tests, with the checksums of the lock file.
$(BUILD)/browser/node_modules/.package-lock.json: integration/browser/package-lock.json
	@mkdir -p $(BUILD)/browser && cp integration/browser/package*.json $(BUILD)/browser/
	@npm ci --prefix $(BUILD)/browser --ignore-scripts --no-audit --no-fund --loglevel=error >/dev/null
	@touch $@

.PHONY: lab
lab: deps
	$(GO) run ./integration/cmd/lab prepare

# Cluster tests depend on leases, so only two run at a time, and not beside the tests that build packages or start a browser.
# Two folders with one test each leave no gap at the end of a folder. "computed" gets the CPU time that the tests leave.
# The linter runs vet, so the tests need not.
.PHONY: test
test: export GOFLAGS += -vet=off
test: export CSSC_KEEP ?= $(abspath $(BUILD))/failed
test: deps ## everything, as root: what CI runs; prints a summary
	@$(GO) build -o $(BUILD)/summary ./integration/cmd/summary
	others=$(call except,./...,./integration/... $(SEARCHES)); \
	nodes=$(call except,./integration/...,$(CLUSTERS) $(ALONE)); { failed=0; \
	  nice -n 19 make --no-print-directory -k computed >$(BUILD)/computed.txt 2>&1 & trap "kill $$! 2>/dev/null || :" EXIT; \
	  make --no-print-directory lab; \
	  $(RACE) -json -tags integration -p 2 -timeout 18m $$others || failed=1; \
	  $(GO) test -json -tags integration -p 2 -parallel 1 -timeout 25m $(CLUSTERS) || failed=1; \
	  $(GO) test -json -tags integration -p 1 -parallel 4 -timeout 25m $(ALONE) || failed=1; \
	  $(GO) test -json -tags integration -p 2 -parallel 2 -timeout 25m $$nodes || failed=1; \
	  wait $$! || failed=1; cat $(BUILD)/computed.txt; exit $$failed; } | $(BUILD)/summary

.PHONY: computed
computed: lint apidiff docs-check python-check cockpit-check prometheus-check search long-tests simulate ## the part of "test" that needs no nodes and no exact times

.PHONY: search
search: ## simulations and model checks of the levels and the election, and the known failures of "simulate"
	@$(GO) test -json -tags integration -timeout 45m $(SEARCHES)

# The long tests have the constraint !race. Those with real sockets stay out, since they need exact times and fixed ports.
.PHONY: long-tests
long-tests: ## the simulations with real Serf that are too long for the race detector
	@$(GO) test -json -tags nosockets -timeout 45m ./serfcmm

.PHONY: integration
integration: lab ## only the tests with real systemds, as root
	@$(GO) build -o $(BUILD)/summary ./integration/cmd/summary
	$(GO) test -json -tags integration -p 1 -parallel 2 -timeout 60m $(INTEGRATION) | $(BUILD)/summary

.PHONY: clusters
clusters: lab ## only the stories of clusters, each fault TRIALS (1) times, with the figures, as root
	@CSSC_TRIALS=$(TRIALS) $(GO) test -tags integration -v -count=1 -p 1 -parallel 1 -timeout 8h $(CLUSTERS) ./integration/timing

SEQUENCES ?= 200
JOBS      ?= 4

# $(call play_sequences,TEST): each process plays ten sequences with its own seed, on its own cluster.
define play_sequences
	@rm -rf $(BUILD)/$@; mkdir -p $(BUILD)/$@
	file=$$(grep -rlw 'func $(1)' integration) || { echo "There is no test $(1) in integration." >&2; exit 1; }; \
	$(GO) test -tags integration,trials -c -o $(BUILD)/$@/test "./$${file%/*}"
	@cd $(BUILD)/$@; seq $(FIRST) $$(($(FIRST) + ($(SEQUENCES) - 1) / 10)) | xargs -P $(JOBS) -I @ sh -c \
	  'CSSC_SEED=@ CSSC_TRIALS=10 CSSC_KEEP=@ ./test -test.v -test.timeout 1h -test.run "^$(1)$$" >@.log 2>&1; status=$$?; \
	  echo "seed @: $$(grep -o "[0-9]* sequences passed.*" @.log)"; \
	  test $$status = 0 || { echo "seed @: FAILED, see $(BUILD)/$@/@.log"; exit 1; }'
endef

.PHONY: random
random: RANDOM_TEST ?= TestRandomChanges
random: lab ## SEQUENCES (200) of RANDOM_TEST (TestRandomChanges) in JOBS (4) processes, from seed FIRST (1), as root; logs in build/random
	$(call play_sequences,$(RANDOM_TEST))

.PHONY: random-boards
random-boards: random-two random-three ## both of the following, as root

.PHONY: random-two
random-two: SEQUENCES = 100
random-two: JOBS = 5
random-two: lab ## SEQUENCES (100) on two nodes with boards in JOBS (5) processes, from seed FIRST (1), as root; logs in build/random-two
	$(call play_sequences,TestTrialTwoNodesRandom)

.PHONY: random-three
random-three: SEQUENCES = 100
random-three: JOBS = 5
random-three: lab ## the same on three nodes; logs in build/random-three
	$(call play_sequences,TestTrialThreeNodesRandom)

.PHONY: random-postgresql
random-postgresql: lab ## SEQUENCES (200) of faults of PostgreSQL in JOBS (4) processes, from seed FIRST (1), as root; logs in build/random-postgresql
	$(call play_sequences,TestTrialPostgreSQLRandomFaults)

# Each pair of virtual machines needs a core, and plays up to ten sequences. The logs of earlier runs stay.
.PHONY: random-drbd
random-drbd: SEQUENCES = 50
random-drbd: JOBS = 1
random-drbd: lab ## SEQUENCES (50) of faults of a replicated disk in JOBS (1) processes, from seed FIRST (1), as root; logs in build/random-drbd
	$(call install_missing,qemu-system-x86_64=qemu-system-x86 mke2fs=e2fsprogs)
	$(GO) test -tags integration,trials -c -o $(BUILD)/$@/test ./integration/drbd
	@cd $(BUILD)/$@; export end=$$(($(FIRST) + $(SEQUENCES))); seq $(FIRST) 10 $$((end - 1)) | xargs -P $(JOBS) -I @ sh -c \
	  'CSSC_SEED=@ CSSC_TRIALS=$$((end - @ < 10 ? end - @ : 10)) CSSC_KEEP=@ ./test -test.v -test.timeout 0 \
	  -test.run "^TestTrialDRBDRandomFaults$$" >@.log 2>&1; status=$$?; grep -o "sequence [0-9]* passed.*" @.log; \
	  test $$status = 0 || { echo "FAILED, see $(BUILD)/$@/@.log: $$(grep -o "sequence [0-9]* begins" @.log | tail -n 1)"; exit 1; }'

.PHONY: trials
trials: ARCHITECTURES += arm
trials: lab dist-deps ## what is too long for CI, as root: "make random sim simulate model test-arm", long fuzzing and all TestTrial… tests, some on virtual machines
	$(call install_missing,qemu-system-x86_64=qemu-system-x86 qemu-arm=qemu-user mke2fs=e2fsprogs \
	  ansible-playbook=ansible-core ssh=openssh-client)
	@$(GO) build -o $(BUILD)/summary ./integration/cmd/summary
	failed=0; make --no-print-directory -o lab -k random random-boards random-postgresql random-drbd || failed=1; \
	make --no-print-directory -k properties fuzz-peers fuzz-bus sim simulate model test-arm EXECUTIONS=1000000 SEEDS=250000 HISTORIES=20000 || failed=1; \
	$(GO) test -timeout 1h ./cmd/cssc-postgresql/replica -histories 50000 || failed=1; \
	$(GO) test -timeout 1h ./cmd/cssc-drbd/mirror -histories 200000 || failed=1; \
	$(GO) test -json -tags integration,trials -count=1 -p 1 -parallel 4 -timeout 3h -run '^TestTrial' ./integration/... | $(BUILD)/summary; \
	exit $$failed

.PHONY: bench
bench: lab ## the figures that matter, each beside a reference in the same run, as root; 8 minutes (BENCH=-all: two hours)
	$(GO) run ./integration/cmd/bench $(BENCH)

.PHONY: demo
demo: lab ## the stories on one node, on three, and with PostgreSQL, with narration, as root
	@$(GO) run ./integration/cmd/demo

.PHONY: demo-cluster
demo-cluster: lab ## only the story on three nodes
	@$(GO) run ./integration/cmd/demo -story cluster

.PHONY: demo-database
demo-database: lab ## only the story with PostgreSQL: a client, one address, and a master that loses its power
	@$(GO) run ./integration/cmd/demo -story database

.PHONY: ci
ci: ## exactly what the CI machine runs
	.ci/run

.PHONY: clean
clean: ## remove build/; the lab's root file systems stay in $(CSSC_LAB_CACHE)
	rm -rf $(BUILD)
