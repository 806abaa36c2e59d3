# The tests, the linters and the generated pages. The Makefile includes this file.
# T chooses among a target's tests, as in `make unit T=gate`.
T ?=

.PHONY: check test-quick test test-full soak unit unit-sim test-asan test-tsan sim mutants fuzz fuzz-build fuzz-files
.PHONY: tidy headers lint format objects limits functions commands warnings folders
.PHONY: integration integration-asan integration-tsan failpoints released chaos chaos-tools test-changed

tests_in = $(filter-out $(LEFT_OUT),$(sort $(shell find $(1) -name '*_test.c' 2>/dev/null)))
TESTS := $(call tests_in,common proto jobmanager taskmanager client tests/tidy tests/lib tests/sim tests/formats tests/plans)
SRC_TIDY := $(filter-out tests/tidy/main.c,$(call sources_in,tests/tidy))
OBJ_TESTS := $(call obj,$(TESTS))

# Check's macros compare signed with unsigned and build formats; the rest of the warnings hold for tests too.
$(BUILD)/obj/%_test.o: WARN += -Wno-sign-conversion -Wno-conversion -Wno-format-nonliteral

# Optimizing a test takes longer than running it, unless it has long loops.
LONG_TESTS := $(filter tests/sim/%,$(TESTS)) $(shell grep -l weir_unit_add_long_loop $(TESTS) </dev/null)
$(call obj,$(filter-out $(LONG_TESTS),$(TESTS))): CFLAGS_ALL += $(if $(filter -O2,$(OPT)),-O0)

##@ The tiers of tests
check test test-full soak: export WERROR = 1

# Of loop tests that compute for seconds it runs a sample; `make unit` runs them whole.
check: export WEIR_UNIT_QUICK = 1
check: tidy unit ## a minute: tidy, and the units with a sample of their long loops

# Both end with `N passed, N failed, N skipped`. @: nothing may be printed after that line.
test: ## about 10 minutes from a fresh clone; needs no external server or browser
	@tests/run_quick.sh

test-quick: test

test-full: ## about 30 more: the rest of CI; WEIR_TURN=3 chooses another turn
	@tests/run_full.sh

# The long forms of all tests, in parts that can be run singly: `make soak T=--list`,
# `make soak T="kafka-weir chaos-*" ROUNDS=1`. What has passed at this commit is not run again.
ROUNDS ?= 20
soak: ## hours: the long forms of all tests; T=--list shows the parts
	+@set -f; MAKE='$(MAKE)' python3 tests/soak.py --rounds $(ROUNDS) $(T)

##@ Single kinds of tests; T=... chooses among them
# --- programs that tests run ------------------------------------------------------------------------------------------
# Kafka's client for the integration tests: on purpose without a line of Weir.
$(BUILD)/kafka-tool: $(BUILD)/obj/tests/kafka/kafka_tool.o
	@echo LD $@
	@$(CC) $(LDFLAGS_ALL) -o $@ $^ $(LIB_RDKAFKA)

$(BUILD)/store-tool: $(BUILD)/obj/tests/integration/lib/store_tool.o $(BUILD)/libcommon.a
	@echo LD $@
	@$(CC) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_COMMON)

# What the chaos tests stand on: a network in user space, load and oracle, a wall clock that can be set.
CHAOS_TOOLS := $(BUILD)/chaos-wire $(BUILD)/chaos-load $(BUILD)/chaos-clock.so
$(BUILD)/chaos-wire: $(BUILD)/obj/tests/chaos/chaos_wire.o
	@echo LD $@
	@$(CC) $(LDFLAGS_ALL) -o $@ $^

$(BUILD)/chaos-load: $(BUILD)/obj/tests/chaos/chaos_load.o
	@echo LD $@
	@$(CC) $(LDFLAGS_ALL) -o $@ $^ $(LIB_RDKAFKA)

chaos-tools: $(CHAOS_TOOLS)

$(BUILD)/chaos-clock.so: tests/chaos/chaos_clock.c
	@mkdir -p $(@D)
	@echo LD $@
	@$(CC) $(CFLAGS_ALL) $(WARN) -fPIC -shared -o $@ $< -ldl

# Preloaded into daemons by integration tests.
$(BUILD)/slow-files.so: tests/integration/lib/slow_files.c
$(BUILD)/no-links.so: tests/integration/lib/no_links.c
$(BUILD)/slow-files.so $(BUILD)/no-links.so:
	@mkdir -p $(@D)
	@echo LD $@
	@$(CC) $(CFLAGS_ALL) $(WARN) -fPIC -shared -o $@ $< -ldl

# --- unit tests: every x_test.c defines `Suite *x_suite(void)`; the list is made from the file names -------------------
# Those that compute longest come first, so that none is left alone at the end (`weir-unit` names those over 10 s).
FIRST_SUITES := cluster raft_sim window_agg delta_freeze dispatcher_adaptive dispatcher_drain link rpc
# These mostly wait for real time-outs. Each is divided among processes of its own, beside the workers.
WAITING_SUITES := jm_cluster kafka_sink kafka_source kafka_txn
SUITES = $(patsubst %_test,%,$(basename $(notdir $(TESTS))))
SIM_SUITES = $(patsubst tests/sim/%_test.c,%,$(filter tests/sim/%,$(TESTS)))
is_in = $(if $(filter $(1),$(2)),true,false)
# Made anew each time, replaced only when it differs: a test that was removed must go from it too.
$(GEN)/suites.c: FORCE
	@mkdir -p $(@D)
	@{ echo '#include <check.h>'; echo '#include "tests/lib/unit.h"'; \
	   for t in $(SUITES); do echo "Suite *$${t}_suite(void);"; done; \
	   echo 'const struct weir_unit_suite weir_unit_suites[] = {'; \
	   $(foreach t,$(filter $(SUITES),$(FIRST_SUITES)) $(filter-out $(FIRST_SUITES),$(SUITES)), \
	       echo '    {"$(t)", $(t)_suite, $(call is_in,$(t),$(SIM_SUITES)), $(call is_in,$(t),$(WAITING_SUITES))},';) echo '    {0}};'; } $(INTO_TARGET)

# tests/sim/cluster stands in the place of threads, clocks, files, streams and Kafka's client: only in weir-sim.
SRC_SIM := $(filter-out tests/sim/main.c tests/sim/cluster/%,$(call sources_in,tests/sim))
UNIT_PARTS := $(OBJ_TESTS) $(BUILD)/obj/gen/suites.o $(call obj,$(call sources_in,tests/lib) $(SRC_SIM) tests/formats/wire.c) $(call obj,$(SRC_TIDY)) \
              $(BUILD)/libclient.a $(BUILD)/libjm.a $(BUILD)/libtm.a $(BUILD)/libproto.a $(BUILD)/libcommon.a
UNIT_WRAPS := _mark_point _tcase_add_test
$(BUILD)/weir-unit: $(UNIT_PARTS)
	@echo LD $@
	@$(CC) $(LDFLAGS_ALL) $(UNIT_WRAPS:%=-Wl,--wrap=%) -o $@ $^ -lcheck -lsubunit -lrt $(LIBS_TM) -lraft

# The timeout of each test only detects a hang. Check's default of 4 s is too short under load.
# Sanitizers get a multiplier, which also applies to the suites that set their own timeout.
TEST_TIMEOUTS := CK_DEFAULT_TIMEOUT=300 $(if $(SANITIZE),CK_TIMEOUT_MULTIPLIER=4)
# `unit` leaves the simulators' suites to `unit-sim`, except under a sanitizer or when T names one.
WITH_SIMULATORS = $(SANITIZE)$(filter $(T),$(SIM_SUITES))
RUN_UNITS = $(TEST_TIMEOUTS) $(if $(T),CK_RUN_SUITE=$(T)) $(BUILD)/weir-unit
unit: $(BUILD)/weir-unit $(if $(WITH_SIMULATORS),$(BUILD)/weir-sim) ## the unit tests; T=gate runs one suite
	$(RUN_UNITS) $(if $(WITH_SIMULATORS),,--no-simulators)

unit-sim: $(BUILD)/weir-unit $(BUILD)/weir-sim ## the simulators' suites, which `unit` leaves out
	$(RUN_UNITS) --simulators

# --- simulations ------------------------------------------------------------------------------------------------------
# The objects of tests/sim/cluster come before the archives, whose members of the same names are then not taken.
SIM_WRAPS := getpid access statvfs weir_rpc_call weir_rpc_client_create weir_rpc_client_destroy weir_raft_log_open weir_raft_log_change weir_ckpt_sweep \
             weir_tm_attempts_create weir_tm_link_snapshot weir_tm_attempts_notify weir_jm_submit weir_job_tell_stuck weir_job_drains_first \
             weir_job_hands_logs_on weir_adaptive_grows weir_dispatcher_create weir_dispatcher_submit weir_task_thread_create \
             weir_disk_spill weir_disk_snapshot weir_disk_restore weir_layer_writer_add weir_layer_writer_end_run weir_owed_queue_load \
             weir_shuffle_is_wide weir_ckpt_inline_bytes_max weir_backup_write weir_shipper_hold weir_restore_inspect \
             weir_restore_take_over weir_log_rebuild_raise_term weir_autoscaler_step weir_rate_meter_update
SIM_PARTS := $(call obj,$(call sources_in,tests/sim/cluster) tests/sim/main.c $(SRC_SIM) tests/lib/plain_store.c tests/lib/plain_sst.c) \
             $(BUILD)/libjm.a $(BUILD)/libtm.a $(BUILD)/libproto.a $(BUILD)/libcommon.a
$(BUILD)/weir-sim: $(SIM_PARTS)
	@echo LD $@
	@$(CC) $(LDFLAGS_ALL) $(SIM_WRAPS:%=-Wl,--wrap=%) -o $@ $^ $(LIBS_TM) -lraft

# `make sim SEEDS=1..2000` runs those seeds of each simulation (T=cluster: of that one), `make sim SEED=7` one with its trace.
SEEDS ?= 1..500
sim: $(BUILD)/weir-sim ## whole clusters simulated with faults: SEEDS=1..2000, or SEED=7 with its trace
	$(BUILD)/weir-sim $(if $(filter command line environment,$(origin SEED)),--seed $(SEED),--seeds $(SEEDS)) $(SIM_FLAGS) $(T)

# The protocols, broken mechanically: the simulations must notice, or the unit tests. `make mutants T="gate."`: those whose names begin so, `make mutants T=--list`.
# In the link commands @ stands for the mutant's object, which comes before the archive that has the right one, and % for what comes out.
link_mutant = $(CC) $(LDFLAGS_ALL) -s $(2) -o % @ $(1) $(LIBS_TM) -lraft
mutants: $(BUILD)/weir-sim $(BUILD)/weir-unit ## breaks the protocols mechanically, which the tests must notice
	@MUTANT_COMPILE='$(CC) $(CFLAGS_ALL)' MUTANT_LINK_SIM='$(call link_mutant,$(SIM_PARTS),$(SIM_WRAPS:%=-Wl,--wrap=%))' \
	        MUTANT_LINK_UNIT='$(call link_mutant,$(UNIT_PARTS),$(UNIT_WRAPS:%=-Wl,--wrap=%)) -lcheck -lsubunit -lrt' nice -n 5 python3 tests/mutants/run.py $(T)

# --- SQL in the harness: `make conformance T=joins`, `make nexmark T="q4 q9"` -----------------------------------------
.PHONY: conformance twins nexmark sqlgen lives harness-lives cluster-lives
SRC_SLT := $(call sources_in,tests/harness) $(wildcard client/embedded/testing/harness_*.c) tests/lib/plain_store.c tests/lib/plain_sst.c
SLT_WRAPS := weir_conn_source weir_conn_sink weir_caller_create $(addprefix weir_task_hosts_,create stop destroy are_canceled traceback)
$(BUILD)/weir-slt: $(call obj,$(SRC_SLT)) $(BUILD)/libjm.a $(BUILD)/libtm.a $(BUILD)/libproto.a $(BUILD)/libcommon.a
	@echo LD $@
	@$(CC) $(LDFLAGS_ALL) $(SLT_WRAPS:%=-Wl,--wrap=%) -o $@ $^ $(LIBS_TM) -lraft

# `make conformance harness-lives nexmark sqlgen chaos WIDE=32` runs their parallel jobs at that parallelism.
export WEIR_SLT_WIDE = $(WIDE)
export WEIR_CHAOS_PARALLELISM = $(WIDE)
conformance: $(BUILD)/weir-slt ## SQL against its cases, with crashes and rescaling
	$< --seed $(SEED) tests/conformance/$(or $(T),*).slt

twins: $(BUILD)/weir-slt ## the same cases, with users' functions in place of built-in ones
	$< --seed $(SEED) --twins sync tests/conformance/$(or $(T),*).slt
	$< --seed $(SEED) --twins async tests/conformance/$(or $(T),*).slt

nexmark: $(BUILD)/weir-slt ## Nexmark's queries against Flink's rows
	python3 tests/nexmark/in_harness.py --runner $< --seed $(SEED) $(T)

# Random queries against DuckDB: `make sqlgen QUERIES=2000 SEED=7`.
QUERIES ?= 120
sqlgen: $(BUILD)/weir-slt ## random queries against DuckDB: QUERIES=2000
	$(if $(T),,@python3 tests/sqlgen/changelog_joins.py --runner $< --seed $(SEED) --files $$(($(QUERIES) / 20)))
	@tests/sqlgen/run.sh --runner $< --seed $(SEED) --queries $(QUERIES) $(T)

# Random lives of jobs: `make lives LIVES=1..500`, `make harness-lives LIVES=1..50000 JOBS=4`.
LIVES ?=
JOBS ?= 1
lives: harness-lives cluster-lives ## both kinds of random lives: LIVES=1..500

cluster-lives: all $(BUILD)/kafka-tool ## jobs and views on real daemons, with edits, scaling and expired input
	python3 tests/sqlgen/cluster_lives.py $(or $(LIVES),1..50)

harness-lives: $(BUILD)/weir-slt ## random jobs with crashes and releases against DuckDB
	@tests/sqlgen/run.sh --lives --runner $< --seeds $(or $(LIVES),1..300) --jobs $(JOBS) $(T)

##@ Style and generated files
# --- tidy: the rules of style that a program can check -----------------------------------------------------------------
$(BUILD)/weir-tidy: $(BUILD)/obj/tests/tidy/main.o $(call obj,$(SRC_TIDY)) $(BUILD)/libcommon.a
	@echo LD $@
	@$(CC) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_COMMON)

# Every header compiles alone. If a program's x.c begins by including x.h, the build checks that already.
HEADERS := $(sort $(shell find common proto jobmanager taskmanager client tests -name '*.h' 2>/dev/null))
INCLUDED_FIRST := $(shell grep -H -m 1 '^#' $(SRC_COMMON) $(SRC_PROTO) $(SRC_JM) $(SRC_TM) $(SRC_CLIENT) | \
                          sed -n 's/^\(.*\)\.c:.include "\1\.h"$$/\1.h/p')
$(BUILD)/headers/%.ok: %.h | $(GEN_HEADERS)
	@mkdir -p $(@D)
	@$(CC) $(CFLAGS_ALL) $(WARN) -Wno-unused -fsyntax-only -include $< -x c /dev/null -MD -MP -MT $@ -MF $(@:.ok=.d)
	@touch $@

headers: $(patsubst %.h,$(BUILD)/headers/%.ok,$(filter-out $(LEFT_OUT) $(INCLUDED_FIRST),$(HEADERS)))

$(BUILD)/connectors-page: $(BUILD)/obj/tests/docs/main.o $(BUILD)/libcommon.a
	@echo LD $@
	@$(CC) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_COMMON)

# Writes the connectors' guarantees and options, and the settings, anew in docs/reference.
.PHONY: connectors
connectors: $(BUILD)/connectors-page ## writes the generated parts of the reference pages anew
	python3 tests/docs/pages.py $<

TIDY_SCRIPTS = tests/tidy/labels.py tests/tidy/links.py tests/tidy/page_names.py tests/tidy/connector_names.py \
               tests/tidy/problems.py tests/tidy/markup.py tests/tidy/routes.py tests/tidy/guarantees.py \
               'tests/mutants/run.py --check' 'tests/limits/make_page.py --check' 'tests/tidy/functions_page.py --check' \
               'tests/tidy/warnings_page.py --check' 'tests/tidy/folders_page.py --check' 'tests/tidy/advice.py $(BUILD)/weir' \
               'tests/docs/pages.py $(BUILD)/connectors-page --check' 'tests/docs/commands_page.py $(BUILD)/weir --check'
tidy: headers $(BUILD)/weir $(BUILD)/weir-tidy $(BUILD)/connectors-page ## checks layers, style, links and the generated pages
	$(BUILD)/weir-tidy
	@grep -v '^#' tests/lint/old_files.txt | xargs ls >/dev/null || { echo 'tests/lint/old_files.txt: change or drop the lines of these files'; exit 1; }
	@printf '%s\n' $(TIDY_SCRIPTS) | xargs -t -L 1 -P $$(nproc) python3

# Writes the tables of functions in docs/reference anew from common/expr/fn.def.
functions: ## writes the tables of SQL functions anew
	python3 tests/tidy/functions_page.py

warnings: ## regenerates the page of warnings and failures
	python3 tests/tidy/warnings_page.py

folders: ## regenerates the table of folders in the checkpoint directory
	python3 tests/tidy/folders_page.py

commands: $(BUILD)/weir ## writes the page of commands anew
	python3 tests/docs/commands_page.py $<

# Writes docs/reference/limits.md anew from tests/limits/rows.txt and the code's constants.
limits: ## writes the page of limits anew
	python3 tests/limits/make_page.py

# The linters of Python, shell scripts, TypeScript and Java, and those of the new C files.
lint: ## the linters of C, Python, shell, TypeScript and Java; installs them
	tests/lint/run.sh

# Formats the new C files, or those in T, and then checks the new files.
format: ## formats and checks the files that are new since 0.5.0
	tests/lint/run.sh --format $(T)

# Every C file of the tree, compiled. A dry run of this tells how each one is.
objects: $(call obj,$(filter-out $(LEFT_OUT),$(sort $(shell find client common jobmanager proto taskmanager tests -name '*.c'))))

# It lacks the options that only gcc knows, since editors and clang-tidy parse with clang.
compile_commands.json: FORCE | $(GEN_HEADERS) ## how each file is compiled, for editors and clang-tidy
	@$(MAKE) --no-print-directory -nB CC=cc objects | \
	    sed -En '/^cc .* -c -o /{s/ (-Werror|-Wlogical-op|-Wa,|-fvect-cost-model=|-fzero-init-padding-bits=|-MD|-MP)[^ ]*//g;p}' | \
	    jq -Rn '[inputs | {directory: "$(CURDIR)", file: (split(" ") | last), command: .}]' >$@

##@ Sanitizers, fuzzing and real daemons
# --- variants --------------------------------------------------------------------------------------------------------
test-asan: ## units and conformance under AddressSanitizer and UBSan
	$(MAKE) BUILD=build-asan OPT=-O1 DEFINES=-DWEIR_DEBUG SANITIZE="-fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer" unit conformance

test-tsan: ## units under ThreadSanitizer
	$(MAKE) BUILD=build-tsan OPT=-O1 DEFINES=-DWEIR_DEBUG SANITIZE="-fsanitize=thread -fno-omit-frame-pointer" unit

# The daemons with named failpoints compiled in (common/base/failpoint.h), for tests/integration/failures/test_failpoints.py.
# Only the files that have failpoints are compiled again. Their objects come before the ordinary
# archives, whose members of the same names are then not taken. So no header may have a failpoint.
FP_USERS := $(shell grep -rlE 'base/failpoint\.h"|WEIR_FAILPOINTS' common proto jobmanager taskmanager)
FP_HEADERS := $(filter-out %.c common/base/failpoint.h,$(filter %.h,$(FP_USERS)))
fp_obj = $(patsubst %.c,$(BUILD)/obj/fp/%.o,$(filter $(FP_USERS),$(SRC_COMMON) $(SRC_PROTO) $(1)))
$(BUILD)/obj/fp/%.o: %.c | $(GEN_HEADERS)
	@mkdir -p $(@D)
	@echo CC $< with failpoints
	@$(CC) $(CFLAGS_ALL) -DWEIR_FAILPOINTS $(WARN) -MD -MP -c -o $@ $<

build-fp/weir: $(BUILD)/weir
	@install -D $< $@

build-fp/weir-jobmanager: $(BUILD)/obj/fp/jobmanager/main.o $(call fp_obj,$(SRC_JM)) $(BUILD)/libjm.a $(BUILD)/libproto.a $(BUILD)/libcommon.a
	@mkdir -p $(@D)
	@echo LD $@
	@$(CC) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_JM)

build-fp/weir-taskmanager: $(BUILD)/obj/fp/taskmanager/main.o $(call fp_obj,$(SRC_TM)) $(BUILD)/libtm.a $(BUILD)/libproto.a $(BUILD)/libcommon.a
	@mkdir -p $(@D)
	@echo LD $@
	@$(CC) $(LDFLAGS_ALL) -o $@ $^ $(LIBS_TM)

failpoints: build-fp/weir build-fp/weir-jobmanager build-fp/weir-taskmanager
	$(if $(FP_HEADERS),$(error $(FP_HEADERS): a header must not use failpoints; move them to a .c file))

# Random input, SECONDS for each target: `make fuzz SECONDS=60 SEED=7 T="json expr"`. What they reach is counted by gcc's calls at each basic
# block; the driver itself has none.
SECONDS ?= 10
SEED ?= 1
$(BUILD)/obj/tests/fuzz/main.o $(BUILD)/obj/tests/fuzz/cover.o $(BUILD)/obj/tests/fuzz/mutate.o: \
        CFLAGS_ALL := $(filter-out -fsanitize-coverage=%,$(CFLAGS_ALL))
# A connector's x_fuzz.c defines the target weir_fuzz_x. The list is made from the file names, as that of the suites is.
CONNECTOR_FUZZERS := $(sort $(wildcard taskmanager/connectors/*/*_fuzz.c taskmanager/functions/*_fuzz.c))
CONNECTOR_TARGETS := $(patsubst %_fuzz.c,weir_fuzz_%,$(notdir $(CONNECTOR_FUZZERS)))
$(GEN)/fuzzers.c: FORCE
	@mkdir -p $(@D)
	@{ echo '#include "tests/fuzz/fuzz.h"'; printf 'extern const struct weir_fuzz_target %s;\n' $(CONNECTOR_TARGETS); \
	   echo 'const struct weir_fuzz_target *const weir_fuzz_connector_targets[] = {'; \
	   printf '    &%s,\n' $(CONNECTOR_TARGETS); echo '    NULL};'; } $(INTO_TARGET)

# Only the files that the targets execute are instrumented. Their objects come before the archives of
# the ordinary build, in PLAIN_BUILD, which supply the rest. WHOLE=1 instruments every file.
PLAIN_BUILD ?= build
DAEMON_ARCHIVES := libjm.a libtm.a libproto.a libcommon.a
SRC_DAEMONS := $(SRC_JM) $(SRC_TM) $(SRC_PROTO) $(SRC_COMMON)
NOT_EXECUTED := $(if $(WHOLE),,$(filter %.c,$(file <tests/fuzz/not_executed.txt)))
OBJ_FUZZED := $(call obj,$(filter-out $(NOT_EXECUTED),$(SRC_DAEMONS)) $(GEN_COMMON) $(GEN_JM) $(PB_C))
$(GEN)/not_executed.txt: FORCE
	@mkdir -p $(@D)
	@echo $(NOT_EXECUTED) $(INTO_TARGET)
$(BUILD)/weir-fuzz: $(call obj,$(call sources_in,tests/fuzz) $(CONNECTOR_FUZZERS) $(GEN)/fuzzers.c) \
                    $(call obj,$(addprefix client/embedded/testing/test_,file.c update.c values.c)) \
                    $(OBJ_FUZZED) $(if $(WHOLE),,$(DAEMON_ARCHIVES:%=$(PLAIN_BUILD)/%)) $(GEN)/not_executed.txt
	@echo LD $@
	@$(CC) $(LDFLAGS_ALL) -o $@ $(filter-out %.txt,$^) $(LIBS_TM) -lraft

FUZZ_VARIANT = BUILD=build-fuzz PLAIN_BUILD=$(BUILD) OPT=-O1 DEFINES=-DWEIR_DEBUG \
               SANITIZE="-fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer -fsanitize-coverage=trace-pc"
fuzz-build: $(if $(WHOLE),,$(DAEMON_ARCHIVES:%=$(BUILD)/%))
	@$(MAKE) $(FUZZ_VARIANT) build-fuzz/weir-fuzz

# A longer run can reach any function of SQL, and any part of the planner, so those are always instrumented.
ALWAYS_FUZZED := $(addsuffix /%,$(addprefix common/,base data expr sql json avro protobuf plan) proto jobmanager/sql jobmanager/plan jobmanager/jobfile)
fuzz-files: ## finds again which files the fuzz targets execute; run it after adding a target
	@$(MAKE) WHOLE=1 fuzz-build
	@tests/fuzz/not_executed.sh build-fuzz/weir-fuzz $(SECONDS) $(filter-out $(ALWAYS_FUZZED),$(SRC_DAEMONS)) >build-fuzz/not_executed.txt
	@mv build-fuzz/not_executed.txt tests/fuzz

fuzz: fuzz-build ## decoders and parsers against mutated input: SECONDS=60
	build-fuzz/weir-fuzz --seconds $(SECONDS) --seed $(SEED) $(T)

# --- the short run under AddressSanitizer and UBSan -------------------------------------------------------------------
# It reuses the fuzzers' objects, and also instruments the module of each suite in TESTS. All other
# code comes from the ordinary build, where only leaks and calls of libc are checked.
.PHONY: asan-turn-build asan-turn-unit asan-turn-conformance
plain = $(patsubst $(BUILD)/%,$(PLAIN_BUILD)/%,$(1))
# Every turn has this suite, since its module makes librdkafka's threads visible to LeakSanitizer.
THREAD_TEST := common/runtime/thread_test.c
ASAN_PARTS := $(OBJ_FUZZED) $(call obj,$(filter $(TESTS:%_test.c=%.c),$(SRC_DAEMONS))) $(BUILD)/obj/gen/no_coverage.o
$(GEN)/no_coverage.c:
	@mkdir -p $(@D)
	@echo 'void __sanitizer_cov_trace_pc(void) {}' >$@
$(BUILD)/obj/gen/no_coverage.o: CFLAGS_ALL := $(filter-out -fsanitize-coverage=%,$(CFLAGS_ALL))

ASAN_UNIT_PARTS := $(BUILD)/obj/gen/suites.o $(call obj,$(THREAD_TEST))
$(BUILD)/asan-unit: $(ASAN_PARTS) $(ASAN_UNIT_PARTS) $(call plain,$(filter-out $(ASAN_UNIT_PARTS),$(UNIT_PARTS)))
	@echo LD $@
	@$(CC) $(LDFLAGS_ALL) $(UNIT_WRAPS:%=-Wl,--wrap=%) -o $@ $^ -lcheck -lsubunit -lrt $(LIBS_TM) -lraft

$(BUILD)/asan-slt: $(ASAN_PARTS) $(call plain,$(call obj,$(SRC_SLT))) $(DAEMON_ARCHIVES:%=$(PLAIN_BUILD)/%)
	@echo LD $@
	@$(CC) $(LDFLAGS_ALL) $(SLT_WRAPS:%=-Wl,--wrap=%) -o $@ $^ $(LIBS_TM) -lraft

# Committed changes add nothing to the turn, since a few large suites would take minutes here.
of_this_turn = $(shell echo $(1) | WEIR_BASE=$$(git rev-parse HEAD 2>/dev/null) python3 tests/integration/runner/turns.py 18)
asan-turn-build: fuzz-build $(BUILD)/weir-unit $(BUILD)/weir-slt
	@$(MAKE) $(FUZZ_VARIANT) TESTS='$(sort $(THREAD_TEST) $(call of_this_turn,$(filter-out tests/sim/%,$(TESTS))))' build-fuzz/asan-unit build-fuzz/asan-slt

asan-turn-unit: asan-turn-build ## this turn's unit suites, linked with the fuzzers' sanitized objects
	$(TEST_TIMEOUTS) CK_TIMEOUT_MULTIPLIER=4 WEIR_UNIT_QUICK=1 build-fuzz/asan-unit

asan-turn-conformance: asan-turn-build ## the same for this turn's conformance cases
	build-fuzz/asan-slt --seed $(SEED) $(sort tests/conformance/found.slt $(call of_this_turn,$(wildcard tests/conformance/*.slt)))

# --- whole runs ------------------------------------------------------------------------------------------------------
# In three lanes (run.py says how); LANES=1: one test after the other.
LANES ?= 3
integration: all failpoints released $(BUILD)/kafka-tool $(BUILD)/store-tool $(BUILD)/sim-taskmanagers ## real daemons, three tests at a time: T=Windows, LANES=1
	python3 tests/integration/run.py --lanes $(LANES) $(T)

test-changed: all failpoints released $(BUILD)/kafka-tool $(BUILD)/store-tool $(BUILD)/sim-taskmanagers ## new and changed integration tests, ten times under load: BASE=main
	python3 tests/integration/changed.py --base $(or $(BASE),main) --lanes $(LANES) $(T)

# The Kafka tests alone: with RDKAFKA, or with the newest librdkafka that a package registry has.
# After the second the programs are those of RDKAFKA again. The integration tests run once with each
# reader, or only with that of WEIR_TEST_KAFKA_CLIENT; T chooses among them.
.PHONY: test-kafka test-kafka-newest
test-kafka: ## the Kafka tests, with each of the two readers
	for suite in $(filter kafka_% %_kafka fetch_%,$(SUITES)); do $(MAKE) unit T=$$suite || exit 1; done
	for client in $${WEIR_TEST_KAFKA_CLIENT:-weir librdkafka}; do \
	    WEIR_TEST_KAFKA_CLIENT=$$client $(MAKE) integration T="--kafka only $(T)" || exit 1; done

test-kafka-newest: ## the same with the newest librdkafka
	deploy/librdkafka.sh build-rdkafka/latest latest
	$(MAKE) RDKAFKA=build-rdkafka/latest/prefix test-kafka; result=$$?; $(MAKE) all && exit $$result

# Earlier releases, from this repository's history: for the rolling upgrade, and what else needs both.
released:
	@python3 tests/integration/lib/release.py

# The same tests with every daemon under a sanitizer, in one lane: `make integration-asan T=Slots`. Failpoints are in a build of their own.
integration-asan: $(BUILD)/kafka-tool $(BUILD)/store-tool ## the same under AddressSanitizer and UBSan
	$(MAKE) BUILD=build-asan OPT=-O1 DEFINES=-DWEIR_DEBUG SANITIZE="-fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer" all build-asan/sim-taskmanagers
	WEIR_TEST_DEADLINE_S=120 WEIR_BIN_DIR=$(CURDIR)/build-asan python3 tests/integration/run.py --lanes 1 $(T)

integration-tsan: $(BUILD)/kafka-tool $(BUILD)/store-tool ## the same under ThreadSanitizer
	$(MAKE) BUILD=build-tsan OPT=-O1 DEFINES=-DWEIR_DEBUG SANITIZE="-fsanitize=thread -fno-omit-frame-pointer" all build-tsan/sim-taskmanagers
	WEIR_TEST_DEADLINE_S=120 WEIR_BIN_DIR=$(CURDIR)/build-tsan python3 tests/integration/run.py --lanes 1 $(T)

# Every line of these files has its reason beside it.
export TSAN_OPTIONS ?= suppressions=$(CURDIR)/tests/suppress/tsan.txt
export LSAN_OPTIONS ?= suppressions=$(CURDIR)/tests/suppress/lsan.txt:print_suppressions=0

# The console in a browser, against a simulated API and real daemons. These need Node and chromium.
.PHONY: console-test console-shots
tests/console/node_modules: tests/console/package-lock.json
	cd tests/console && npm ci --no-audit --no-fund && touch node_modules

console-test: all ## the console in chromium
	tests/console/run.sh $(T)

console-shots: tests/console/node_modules ## takes a picture of every page of the console
	node tests/console/shots.mjs $(BUILD)/shots

# Faults on a whole cluster of real daemons, each in a network of its own, with a real broker: `make chaos MINUTES=20 SEED=7`, and by number
# of docs/internals/failures.md: `make chaos ROWS="7 8 13"` (or ROWS=all). With TLS inside the cluster where the seed is odd; TLS=0|1 decides.
MINUTES ?=
ROWS ?=
TLS ?=
chaos: all failpoints $(BUILD)/kafka-tool chaos-tools ## random faults on a whole cluster, as root: MINUTES=20, or ROWS=all
	python3 tests/chaos/run.py $(if $(MINUTES),--minutes $(MINUTES)) $(if $(ROWS),--rows "$(ROWS)") $(if $(filter command line,$(origin SEED)),--seed $(SEED)) $(if $(TLS),--tls $(TLS))

##@ Demonstrations with real servers
# The scenarios of examples/api-logs and examples/engines, on real servers, under faults, against
# an oracle: `make demo-logs SEED=7 KEEP=1`. RATE=1000 LENGTH=20 is a smaller one.
.PHONY: demo-logs demo-engines demo-code demo-flink demo-ops demo-shop demo-tools
RUN_DEMO = PYTHONPATH=tests/integration/lib:tests/integration/functions:tests/integration/programs WEIR_TEST_DEADLINE_S=300 WEIR_BIN_DIR=$(or $(WEIR_BIN_DIR),$(CURDIR)/$(BUILD)) exec
DEMO_FLAGS = --seed $(SEED) $(RATE:%=--rate %) $(LENGTH:%=--length %) $(KEEP:%=--keep %)
demo-logs: demo-tools ## API logs into PostgreSQL and onto a dashboard, under faults
	@$(RUN_DEMO) python3 tests/demo/api_logs.py $(DEMO_FLAGS)

demo-engines: demo-tools build-demo/installed ## engines' sensors through a model, under faults
	@$(RUN_DEMO) build-demo/bin/python3 tests/demo/engines.py $(DEMO_FLAGS)

demo-code: demo-tools ## the vehicle programs in C and Python, under faults and a rescaling
	@$(RUN_DEMO) python3 tests/demo/own_code.py $(DEMO_FLAGS)

demo-flink: demo-tools ## a job that moves from Flink 1.13 to Weir with its state, under faults, compared with Flink
	@$(RUN_DEMO) python3 tests/demo/flink_program.py $(DEMO_FLAGS)

demo-ops: demo-tools ## a job through a load spike, a rolling restart, bad releases, a poison record and the loss of its cluster
	@$(RUN_DEMO) python3 tests/demo/operations.py $(DEMO_FLAGS)

# Installs the Python that has Iceberg's readers, and gives its path.
READERS_PYTHON = $$(PYTHONPATH=tests/integration/lib python3 -c 'import lake; print(lake.python_process().args[0])')

# DB=mysql or DB=mariadb chooses another database, and ORDERS=2000 RATE=50 LENGTH=20 is a small one.
demo-shop: demo-tools ## a shop's database into Iceberg and ClickHouse, under faults
	@python=$(READERS_PYTHON) && $(RUN_DEMO) "$$python" tests/demo/shop.py $(DEMO_FLAGS) $(DB:%=--db %) $(ORDERS:%=--orders %)

demo-tools:
	deploy/deps.sh --tests
	@$(MAKE) --no-print-directory $(if $(filter -j%,$(MAKEFLAGS)),,-j$$(nproc)) all $(BUILD)/kafka-tool $(BUILD)/demo-load

$(BUILD)/demo-load: $(BUILD)/obj/tests/demo/demo_load.o
	@echo LD $@
	@$(CC) $(LDFLAGS_ALL) -o $@ $^ -lm

build-demo/installed: tests/demo/requirements.txt examples/engines/model/requirements.txt | demo-tools
	python3 -m venv build-demo
	build-demo/bin/pip install --quiet --disable-pip-version-check --no-compile -r $<
	@touch $@
