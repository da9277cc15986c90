# The entry to the build: `make help` lists the targets. CMake builds (CMakeLists.txt), CTest tests.

# A mode is a preset of CMakePresets.json.
MODE ?= release
BUILD := $(if $(filter release,$(MODE)),build,build/$(MODE))
ifeq ($(filter $(MODE),release debug asan tsan),)
$(error MODE=$(MODE) is unknown: take release, debug, asan or tsan)
endif

.DEFAULT_GOAL := all
.SUFFIXES:
.NOTPARALLEL: # each call of CMake gets all jobs

root = "$$(cmake/plain_root.sh)"
jobs = "$$(cmake/jobs.sh $(if $(filter all %tests,$@),tests))"
# Ninja takes no lock, and a second terminal may build too.
build = flock $(BUILD)/build.lock cmake --build $(root)/$(BUILD) --parallel $(jobs) --target

.PHONY: all programs tests quick_tests ci_tests watched_programs help setup clean test test_deep unit_test e2e_test demo run bench compare fuzz fuzz_short fuzzers lint \
        format peers phase1 phase2 phase3 phase4 phase5 phase1_sockets phase2_rpc phase3_2pc phase4_paxos phase5_raft soak bench_journal \
        bench_sim bench_pages sim_soak mutants chaos upgrade lives no_election install package playground playground_test gateway \
        judge judge_trials lesson script_programs log_examples fresh container_test packaged all_verify_interface_header_sets FORCE

all: $(BUILD)/build.ninja compile_commands.json ## builds everything into build/
	@$(build) all

programs tests quick_tests ci_tests watched_programs peers packaged all_verify_interface_header_sets: $(BUILD)/build.ninja
	@$(build) $@

$(BUILD)/bin/%: $(BUILD)/build.ninja FORCE
	@$(build) $*

# `make run`, `make demo` and `make phase1` build only parts of `quintet`. Until the whole is built, a script stands in
# for it. The script's old date makes the build replace it.
quintet := $(BUILD)/bin/quintet
whole_quintet = $(if $(filter ELF,$(shell head -c 4 $(quintet) 2>/dev/null | tail -c 3)),quintet)
# What was built before is brought up to date, so that no subcommand runs old code.
quintet_so_far = $(or $(whole_quintet),$(notdir $(wildcard $(quintet)_logs $(quintet)_load)))
stand_in = $(if $(whole_quintet),,install tools/stand_in.sh $(quintet) && touch -t 200001010000 $(quintet))

# phase4 builds that phase alone. phase4_paxos adds the whole `quintet`, which has all five phases.
PHASE_FOLDERS := phase1_sockets phase2_rpc phase3_2pc phase4_paxos phase5_raft
CLIENTS := tcp_client udp_client rpc_client
phase1 phase1_sockets: PROGRAMS := phase1_server tcp_client udp_client
phase2 phase2_rpc: PROGRAMS := phase2_server $(CLIENTS)
phase3 phase3_2pc: PROGRAMS := phase3_server phase3_sim $(CLIENTS)
phase4 phase4_paxos: PROGRAMS := phase4_server phase4_sim phase4_search $(CLIENTS)
phase5 phase5_raft: PROGRAMS := phase5_server phase5_sim cs3700_replica $(CLIENTS)
# compare_script.sh gives script_programs its PROGRAMS.
phase1 phase2 phase3 phase4 phase5 script_programs: $(BUILD)/build.ninja
	@$(build) $(PROGRAMS) quintet_run $(quintet_so_far)
	@$(stand_in)
$(PHASE_FOLDERS): $(BUILD)/build.ninja
	@$(build) $(PROGRAMS) quintet

# `make CXX=clang++-22` only has an effect in a new build folder. CMake finds ccache by itself.
chosen_compiler = $(if $(filter-out default,$(origin CXX)),-DCMAKE_CXX_COMPILER='$(strip $(filter-out ccache,$(CXX)))')
# Only clang has a fuzzer, and it compiles faster with AddressSanitizer. So one build serves both.
wants_clang = $(and $(filter asan,$(MODE)),$(filter default,$(origin CXX)))
clang = $$(echo 'int main() {}' | clang++-22 -xc++ -fsanitize=address - -o /dev/null 2>/dev/null && echo -DCMAKE_CXX_COMPILER=clang++-22)
compiler = $(if $(wants_clang),$(clang),$(chosen_compiler))
$(BUILD)/build.ninja: $(if $(shell cmake/configure.sh --moved $(BUILD)),FORCE)
	@[ -f $@ ] || tools/setup.sh build $(if $(wants_clang),fuzz)
	@cmake/configure.sh $(BUILD) --preset $(MODE) $(compiler)

# For clang's tools: each source compiled alone, without flags that only GCC understands. It takes
# the compiler and the libraries of build/.
compile_commands.json: build/build.ninja
	@sed -nE 's/^CMAKE_(PREFIX_PATH|CXX_COMPILER):/-D&/p' build/CMakeCache.txt | xargs -d '\n' \
	  cmake/configure.sh build/database --preset debug -DCMAKE_UNITY_BUILD=OFF \
	  -DCMAKE_DISABLE_PRECOMPILE_HEADERS=ON -DCMAKE_COMPILE_WARNING_AS_ERROR=ON >/dev/null
	@cp build/database/$@ $@

# --- what people type ----------------------------------------------------------------------------

# With the next prompt, this fits 24 rows of 80 columns.
define help_text
For the course (docs/COURSE.md):
  make run PHASE=4           builds a phase, starts it, says what to type next
  make compare               compares the logs of the phases that you have run
  make compare SCRIPT=FILE   first plays FILE in each phase, or in PHASES='3 4'
  make demo                  runs every phase under load, and breaks it
  make lesson                lists the lessons; NAME=figure-8 plays one
  make phase1 ... phase5     only builds that phase
  make playground            builds a web page that runs phases 3 to 5
  make judge                 builds `quintet judge`, which tests your program
  make test                  runs the quick tests
  make clean                 removes what was built

All other targets, which `make help ALL=1` explains:
endef
course_targets := run compare demo lesson playground judge test clean
explained_targets = sed -nE 's/^([a-z0-9_]+):.*\#\# /\1\t/p' $(MAKEFILE_LIST)

help: export HELP_TEXT = $(help_text)
help: ## a student's targets; ALL=1: this list
ifdef ALL
	@$(explained_targets) | while read -r name text; do printf '%-18s' "$$name"; \
	  printf '%s\n' "$$text" | fold -s -w 62; done | sed '/^[a-z0-9_]*  /!s/^/                  /'
else
	@echo "$$HELP_TEXT" | tools/fit.sh
	@echo $$($(explained_targets) | cut -f 1 | grep -vxF $(course_targets:%=-e %)) | fold -s -w 78 | sed 's/^/  /'
endif

setup: ## installs the packages that are missing, by name; nothing if all are there
	@tools/setup.sh build

# A configured folder has found its libraries, wherever they are.
unless_configured = $(if $(wildcard $(BUILD)/build.ninja),,build)

test: ## installs what is missing, builds, runs every quick test; last line: N passed, N failed
	@tools/setup.sh $(unless_configured) test
	@$(MAKE) quick_tests
	@tests/run

test_deep: ## the rest: sanitizers, more seeds, the linters, installing, the playground; last line as above
	@tools/setup.sh $(unless_configured) test test_deep lint fuzz playground_test
	@$(MAKE) all
	@$(MAKE) gateway || true # then its tests fail
	@tests/run deep

unit_test: tests ## the Boost.Test program alone
	@$(BUILD)/bin/tests

e2e_test: programs ## the tests of tests/e2e/ alone
	@tools/setup.sh test
	@tests/run e2e

phase = $(patsubst phase%,%,$(firstword $(subst _, ,$(filter phase$(PHASE)_% $(PHASE),$(PHASE_FOLDERS)))))
run: $(if $(phase),$(BUILD)/build.ninja) ## PHASE=1 to 5: builds it, starts it, says what to type next; FLAGS go to `quintet run`
	$(if $(phase),,$(error say which phase, 1 to 5: make run PHASE=4))
	@$(build) phase$(phase)_server $(filter-out $(if $(filter 1,$(phase)),rpc_client),$(CLIENTS)) quintet_run $(quintet_so_far)
	@$(stand_in)
	@exec $(BUILD)/bin/quintet_run run --phase $(phase) $(FLAGS)

# Only the command line counts, since some systems have NAME in their environment.
lesson: export LESSON_NAME := $(if $(filter command,$(origin NAME)),$(value NAME))
lesson: export LESSON_BREAK := $(value BREAK)
lesson: ## lists the lessons; NAME=figure-8 plays one, and BREAK=1 plays it without its rule
	@MAKE='$(MAKE)' tools/lessons/make_lesson.sh $(BUILD)

# The programs that `make demo` and `make chaos` start.
cluster_programs = $(CLIENTS) phase1_server phase2_server phase3_server phase4_server phase5_server

demo: $(BUILD)/build.ninja ## installs what is missing, builds, runs every phase with its clients, compares their logs; ENGINE=etcd adds etcd
	$(if $(filter-out etcd,$(ENGINE)),$(error ENGINE=$(ENGINE) is unknown: take etcd))
	@$(build) $(cluster_programs) quintet_run quintet_logs quintet_load $(whole_quintet)
	@$(stand_in)
	@$(if $(ENGINE),$(MAKE) gateway && QUINTET_DEMO_PHASES='1 2 3 4 5 etcd') tools/demo.sh

log_examples: $(BUILD)/build.ninja ## writes logs/examples/ anew
	@$(build) $(cluster_programs) quintet
	@QUINTET_BIN=$(BUILD)/bin tools/logs/examples.sh
	@tools/lessons/examples.sh

gateway: $(BUILD)/build.ninja ## installs gRPC and etcd, and builds the optional program behind `quintet gateway`
	@tools/setup.sh gateway
	@$(build) quintet etcd_gateway

judge: $(BUILD)/build.ninja ## builds `quintet judge`, and our Paxos and Raft as nodes for it
	@$(build) quintet maelstrom_replica

judge_trials: judge ## the judge must pass our Paxos and Raft RUNS (20) times, and find planted bugs; SLOW=1: slow elections
	@tests/judge/trials.py $(BUILD)/bin --runs $(or $(RUNS),20) $(if $(SLOW),--slow)
	@tests/judge/grades.py $(BUILD)/bin --runs $(or $(RUNS),5)

chaos: $(BUILD)/build.ninja ## real processes killed, paused, parted, their power cut, each run judged; SECONDS=60 SEED=1
	@tools/setup.sh pytest $$([ "$$(id -u)" -ne 0 ] || echo chaos)
	@$(build) $(cluster_programs) quintet
	@QUINTET_BIN=$(BUILD)/bin QUINTET_CHAOS_SECONDS=$(or $(SECONDS),60) QUINTET_CHAOS_SEED=$(or $(SEED),1) \
	  tests/pytest -v tests/e2e/chaos_test.py tests/e2e/network_chaos.py

LAST_RELEASE := 6680a45c
upgrade: $(BUILD)/build.ninja ## the last release, built from git, is upgraded under load at each feature level; OLD_BIN=FOLDER has its servers ready
	@tools/setup.sh pytest
	@$(if $(OLD_BIN),,tests/data/build_release.sh $(LAST_RELEASE) build/release_$(LAST_RELEASE))
	@$(build) phase3_server phase4_server phase5_server quintet
	@QUINTET_BIN=$(BUILD)/bin QUINTET_OLD_BIN='$(or $(OLD_BIN),build/release_$(LAST_RELEASE))' \
	  tests/pytest -v tests/e2e/real_upgrade.py

fresh: ## a new user types the README's two commands on a minimal Debian; DEBIAN=13 or 12; needs root
	@tools/setup.sh fresh
	@tests/machines/fresh.sh $(or $(DEBIAN),13)

container_test: ## the Dockerfile, deploy/'s scripts and the compose files in podman, and the package under systemd; needs root
	@tools/setup.sh fresh container_test
	@tests/machines/containers.sh

lives: $(BUILD)/build.ninja ## rude clients against the servers, and rude servers against the clients; SEED=1 SEEDS=200
	@$(build) $(CLIENTS) phase1_server phase2_server phase5_server
	@status=0; for script in rude_clients rude_servers; do \
	  tests/lives/$$script.py $(BUILD)/bin --seed $(or $(SEED),1) --seeds $(or $(SEEDS),200) || status=1; \
	done; exit $$status

# Only the command line counts, as for a lesson's NAME.
has_script = $(filter command,$(origin SCRIPT))
has_phases = $(filter command,$(origin PHASES))
compare: export COMPARE_SCRIPT := $(if $(has_script),$(value SCRIPT))
compare: export COMPARE_PHASES := $(if $(has_phases),$(value PHASES),1 2 3 4 5)
compare: $(BUILD)/build.ninja ## compares the runs in logs/; SCRIPT=FILE first plays that file in each phase, or in PHASES='3 4'; FLAGS go to their servers
ifneq ($(has_script)$(has_phases)$(FLAGS),)
	@MAKE='$(MAKE)' tools/logs/compare_script.sh $(BUILD) $(FLAGS)
else
	@$(build) quintet_logs
	@$(BUILD)/bin/quintet_logs compare logs --html logs/report.html
endif

bench: ## our phases beside the installed peers, as ratios in one run; BENCH=tcp,udp SECONDS=3 ROUNDS=5
	@tools/setup.sh bench $(if $(findstring rpc,$(or $(BENCH),rpc)),bench_rpc)
	@$(MAKE) programs $(if $(findstring rpc,$(or $(BENCH),rpc)),peers) $(findstring gateway,$(or $(BENCH),gateway))
	@tools/bench/run.py $(if $(BENCH),--groups $(BENCH)) $(if $(SECONDS),--seconds $(SECONDS)) \
	  $(if $(ROUNDS),--rounds $(ROUNDS)) $(if $(ITEMS),--items $(ITEMS)) $(if $(KEYS),--keys $(KEYS)) \
	  $(if $(BASELINE),--baseline $(BASELINE)) $(if $(PUBLISH),--publish)

bench_journal: build/bin/bench_journal build/bin/bench_replica_host ## the journal beside the bare disk; snapshots, restarts
	@build/bin/bench_journal; journal=$$?; build/bin/bench_replica_host && exit $$journal

bench_sim: build/bin/bench_sim ## simulated steps a second on one core, with faults
	@$<

bench_pages: playground build/bin/quintet ## how fast the playground and the report open and draw, in a headless browser
	@tools/setup.sh playground_test
	@node tools/bench/bench_pages.mjs

sim_soak: build/bin/trivial_sim ## many seeds of the simulator; SEED=1 SEEDS=10000
	@$< --seed $(or $(SEED),1) --seeds $(or $(SEEDS),10000)

soak: programs ## real clusters with faults for MINUTES (30), then the simulators over SEEDS (100000) seeds from SEED (1) on; name one to run only that part
ifneq ($(if $(SEEDS),$(MINUTES),both),)
	@tools/setup.sh soak
	@tests/endurance/endure.py $(BUILD)/bin --minutes $(or $(MINUTES),30) --seed $(or $(SEED),1)
endif
ifneq ($(if $(MINUTES),$(SEEDS),both),)
	@tests/soak $(or $(SEED),1) $(or $(SEEDS),100000)
endif

no_election: programs ## Paxos and Raft keep their leader under full load for MINUTES (10)
	@tools/setup.sh pytest
	@QUINTET_BIN=$(BUILD)/bin QUINTET_MINUTES=$(or $(MINUTES),10) tests/pytest -s tests/endurance/no_election.py

mutants: ## plants bugs in copies of the programs, and expects each to be found
	@tests/mutants/run

fuzzers:
	@tools/setup.sh fuzz
	@$(MAKE) MODE=asan CXX=clang++-22 build/asan/build.ninja
	@grep -q fsanitize=fuzzer build/asan/build.ninja || \
	  { echo 'The fuzzers need clang, and build/asan/ has another compiler. Remove that folder.' >&2; exit 1; }
	@$(MAKE) MODE=asan build/asan/bin/fuzzers

fuzz: fuzzers ## fuzzes every decoder, FUZZ_SECONDS (600) each; what it finds stays in build/fuzz/
	@tests/fuzz/run long $(or $(FUZZ_SECONDS),600) build/asan/bin/*_fuzz

fuzz_short: fuzzers ## the same for a few seconds, from one seed: the same inputs each time
	@tests/fuzz/run short build/asan/bin/*_fuzz

lint: ## the format, the linters over the scripts, and clang-tidy over every C++ file that changed since the last release
	@tools/setup.sh lint
	@tests/lint all

format: ## lays out every source as .clang-format says
	@tools/setup.sh lint
	@clang-format-22 -i $(shell find . -path ./build -prune -o \( -name "*.h" -o -name "*.cc" \) -print)

playground: ## the three protocols in a browser, to be broken: build/playground.html
	@tools/setup.sh playground
	@$(MAKE) --no-print-directory -f tools/playground/build.mk -j $(jobs)

playground_test: $(BUILD)/build.ninja ## that page in a headless browser, and its runs against the simulators'
	@tools/setup.sh playground_test
	@$(build) phase3_sim phase4_sim phase5_sim
	@tests/run playground

install: all ## PREFIX=/usr/local DESTDIR=: programs, libraries, headers, man pages, completion, units
	@DESTDIR='$(DESTDIR)' cmake --install $(BUILD) --prefix '$(or $(PREFIX),/usr/local)' >$(BUILD)/install.log
	@DESTDIR='$(DESTDIR)' cmake --install $(BUILD) --prefix '$(or $(PREFIX),/usr/local)' --component gateway >>$(BUILD)/install.log

package: ## a Debian package of the same: build/quintet_VERSION_ARCHITECTURE.deb
	@tools/setup.sh $(unless_configured) package
	@$(MAKE) packaged
	@cd $(BUILD) && cpack

clean: ## removes what was built
	@rm -rf build compile_commands.json
