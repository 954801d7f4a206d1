# Part of the Makefile: the searches and the trials, most of which are too long for "make test-all".

##@ The release check and the trials

# The package manager must not be cut off with a trial, so everything is installed first.
.PHONY: trial-deps
trial-deps: ARCHITECTURES += arm
trial-deps: lab dist-deps
	$(call install_missing,qemu-system-x86_64=qemu-system-x86 qemu-arm=qemu-user mke2fs=e2fsprogs \
	  ansible-playbook=ansible-core ssh=openssh-client)
	@$(GO) build -o $(BUILD)/trials/run ./integration/cmd/trials

MINUTES ?= 45

.PHONY: release-check
release-check: trial-deps ## whether this commit is good, within MINUTES (45), as root
	@exec $(BUILD)/trials/run -release -minutes $(MINUTES)

.PHONY: trials
trials: JOBS = 1
trials: trial-deps ## each search and TestTrial… test that has not passed at this commit, or ONLY those that match a regular expression, as root
	@exec $(BUILD)/trials/run -only '$(value ONLY)' -jobs $(JOBS)

##@ Searches without root

# The packages whose bytes in memory, on the network or on disk must not depend on the processor.
PORTABLE := ./agent/lease ./serfcmm/wire ./agent/store

# The ARM1176 is an ARMv6, on which Go's 64-bit atomics take another path than on later processors.
.PHONY: test-arm
test-arm: ## unit tests of lease, wire and store for arm64, ARMv7 and ARMv6 (needs qemu-user)
	$(call install_missing,qemu-aarch64=qemu-user)
	GOARCH=arm64 $(GO) test -exec qemu-aarch64 $(PORTABLE)
	GOARCH=arm $(GO) test -exec 'qemu-arm -cpu cortex-a7' $(PORTABLE)
	GOARCH=arm $(GO) test -exec 'qemu-arm -cpu arm1176' $(PORTABLE)

CHECKS ?= 2000
SEED   ?= 0

.PHONY: properties
properties: ## CHECKS (2000) cases of each property test, from SEED or a fresh one; a failure prints its seed
	@files=$$(grep -rlF pgregory.net/rapid --include='*_test.go' --exclude-dir=build .); \
	RAPID_SEED=$(SEED) RAPID_CHECKS=$(CHECKS) $(GO) test -count=1 -timeout 2h $$(dirname $$files | sort -u) \
	  -run "^($$(grep -ohP '^func \KTest\w+' $$files | paste -sd '|'))$$"

FUZZTIME ?= 10s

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

# STOP=true ends the run at the first new failure.
HISTORIES ?= 2500

.PHONY: simulate
simulate: ## HISTORIES (2500) of whole clusters of the real agent from seed FIRST (1); prints the rate
	$(GO) test -count=1 -timeout 8h ./internal/simulation -v -run '^TestRandomHistories$$' -histories $(HISTORIES) -first $(FIRST) $(if $(STOP),-stop)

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

##@ Searches on real nodes

.PHONY: behavior
behavior: JOBS = 0
behavior: lab ## kinds of service against single events, compared with the committed table, as root; ONLY, RELEASE, UPGRADE, REWRITE=yes
	@$(GO) build -o $(BUILD)/behavior/run ./integration/cmd/behavior
	@exec $(BUILD)/behavior/run -only $(call quoted,ONLY) -jobs $(JOBS) $(if $(RELEASE),-release $(RELEASE)) \
	  $(if $(UPGRADE),-upgrade $(UPGRADE)) $(if $(filter yes,$(REWRITE)),-rewrite)

.PHONY: behavior-diff
behavior-diff: ## the cells in which two RUNS of "make behavior" differ, such as RUNS='0.7 0.7-to-current'
	@$(GO) run ./integration/cmd/behavior -only $(call quoted,ONLY) $(or $(RUNS),committed current)

.PHONY: soak
soak: MINUTES = 120
soak: lab ## PostgreSQL, a proxy and callbacks for MINUTES (120), with one event each minute, as root; prints what the programs use
	CSSC_MINUTES=$(MINUTES) CSSC_KEEP=$(abspath $(BUILD))/soak $(GO) test -tags integration,trials -v -count=1 -timeout 0 ./integration/soak

SEQUENCES ?= 200
JOBS      ?= 4

# $(call play_sequences,TEST): each process plays ten sequences with its own seed, on its own cluster. The logs of earlier runs stay.
define play_sequences
	@mkdir -p $(BUILD)/$@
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

# Each pair of virtual machines needs a core, and plays up to ten sequences.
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
