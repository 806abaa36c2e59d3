# The benchmarks. The Makefile includes this file.
.PHONY: bench bench-nexmark bench-nexmark-alone bench-tpch bench-tpcds bench-width

##@ Benchmarks; T=... passes options
# Figures in build/bench/*.json, and a table with Flink's beside: `make bench T="file-window start"`.
bench: all $(BUILD)/kafka-tool ## speed, latency, start and memory of the daemons
	WEIR_BIN_DIR=$(or $(WEIR_BIN_DIR),$(CURDIR)/$(BUILD)) python3 tests/bench/run.py $(T)

# Weir beside Flink and DuckDB, for hours. Less: T="q4 q9 -n 1000000 -p 1 --source files -r 1".
bench-nexmark: ## Nexmark's queries beside Flink and DuckDB
	deploy/deps.sh --peers
	@$(MAKE) --no-print-directory all $(BUILD)/kafka-tool
	WEIR_BIN_DIR=$(or $(WEIR_BIN_DIR),$(CURDIR)/$(BUILD)) python3 tests/bench/nexmark_peers_bench.py $(T)

# Takes up to 15 minutes. Less: T="q3 hop -s 0.5 --no-flink". See T=--help.
.PHONY: bench-everyday
bench-everyday: ## everyday jobs with real Kafka and PostgreSQL, beside Flink
	deploy/deps.sh --tests
	$(if $(filter --no-flink,$(T)),,deploy/deps.sh --peers)
	@$(MAKE) --no-print-directory all $(BUILD)/kafka-tool
	WEIR_BIN_DIR=$(or $(WEIR_BIN_DIR),$(CURDIR)/$(BUILD)) python3 tests/bench/everyday_bench.py $(T)

# Takes about half an hour, and six hours with T=--all. Less: T="q4 q9 -p 2 -p 32 -t 1 --source files", or T="--part shuffle -t 4". See T=--help.
bench-width: ## CPU and latency at parallelism 2 to 128, beside Flink
	$(if $(filter --no-flink,$(T)),,deploy/deps.sh --peers)
	@$(MAKE) --no-print-directory all $(BUILD)/kafka-tool
	WEIR_BIN_DIR=$(or $(WEIR_BIN_DIR),$(CURDIR)/$(BUILD)) python3 tests/bench/width_bench.py $(T)

# Less: T="-t 100". See T=--help.
.PHONY: bench-scale
bench-scale: all $(BUILD)/sim-taskmanagers ## the JobManagers with up to 1,000 simulated TaskManagers
	WEIR_TEST_DEADLINE_S=120 WEIR_BIN_DIR=$(CURDIR)/$(BUILD) python3 tests/bench/scale_bench.py $(T)

$(BUILD)/sim-taskmanagers: $(call obj,$(call sources_in,tests/bench/scale)) $(BUILD)/libtm.a $(BUILD)/libproto.a $(BUILD)/libcommon.a
	@echo LD $@
	@$(CC) $(LDFLAGS_ALL) -Wl,--wrap=weir_rpc_call -o $@ $^ $(LIBS_TM)

# Less: T="q1 q6 -s 0.1 -p 1 --no-flink".
bench-tpch: ## TPC-H's queries beside DuckDB and Flink
	deploy/deps.sh --peers
	@$(MAKE) --no-print-directory all
	WEIR_BIN_DIR=$(or $(WEIR_BIN_DIR),$(CURDIR)/$(BUILD)) python3 tests/bench/tpc_bench.py $(T)

# Less: T="q22 q78 -s 0.1 -p 1".
bench-tpcds: all ## TPC-DS's queries beside DuckDB
	WEIR_BIN_DIR=$(or $(WEIR_BIN_DIR),$(CURDIR)/$(BUILD)) python3 tests/bench/tpc_bench.py --suite tpcds --no-flink $(T)

# Events per CPU-second of Nexmark's queries, in about 40 minutes. Less: T="q4 q9 -p 1 --source generator -s 3".
bench-nexmark-alone: all $(BUILD)/kafka-tool ## events per CPU-second of Nexmark's queries, with profiles
	WEIR_BIN_DIR=$(or $(WEIR_BIN_DIR),$(CURDIR)/$(BUILD)) python3 tests/bench/nexmark_bench.py $(T)

# Weir beside Flink and Hazelcast Jet, in turns on the same input: `make bench-peers T="weir jet -r 3"`.
.PHONY: bench-peers
bench-peers: ## Weir beside Flink and Hazelcast Jet
	deploy/deps.sh --peers
	@$(MAKE) --no-print-directory all $(BUILD)/kafka-tool
	WEIR_BIN_DIR=$(or $(WEIR_BIN_DIR),$(CURDIR)/$(BUILD)) python3 tests/bench/peers_bench.py $(T)

# `make bench-python T="windows --records 200000"` runs one part at another size.
.PHONY: bench-python
bench-python: all $(BUILD)/kafka-tool ## the Python library, also beside Bytewax and Quix Streams
	python3 tests/bench/python_bench.py $(T)

# Users' code beside Flink and PyFlink: `make bench-peers-code T="c java -r 5"`. T=programs runs only Flink programs.
.PHONY: bench-peers-code
bench-peers-code: ## jobs with users' code beside Flink and PyFlink
	deploy/deps.sh --peers
	@$(MAKE) --no-print-directory all $(BUILD)/kafka-tool
	WEIR_BIN_DIR=$(or $(WEIR_BIN_DIR),$(CURDIR)/$(BUILD)) python3 tests/bench/peers_code_bench.py $(T)

# A database's table and log. Less: T="postgres -n 100000 -c 100000 -r 1".
.PHONY: bench-cdc bench-peers-lake
bench-cdc: all ## the CPU of postgres-cdc and mysql-cdc, and the delay of Iceberg's commits
	deploy/deps.sh --tests
	WEIR_TEST_DEADLINE_S=300 WEIR_BIN_DIR=$(or $(WEIR_BIN_DIR),$(CURDIR)/$(BUILD)) python3 tests/bench/cdc_bench.py $(T)

# From PostgreSQL into Iceberg. Less: T="-n 100000 -c 100000 -r 1 --seconds 10".
bench-peers-lake: all ## Weir beside Flink CDC with Flink's Iceberg sink
	deploy/deps.sh --tests
	deploy/deps.sh --peers
	python=$(READERS_PYTHON) && \
	    WEIR_TEST_DEADLINE_S=300 WEIR_BIN_DIR=$(or $(WEIR_BIN_DIR),$(CURDIR)/$(BUILD)) "$$python" tests/bench/peers_lake_bench.py $(T)

# Queries of a job's state: `make bench-queries T="-n 1e7 --memory 128"`.
.PHONY: bench-queries
bench-queries: all ## queries of a job's state
	WEIR_BIN_DIR=$(or $(WEIR_BIN_DIR),$(CURDIR)/$(BUILD)) python3 tests/bench/query_bench.py $(T)

.PHONY: bench-views
bench-views: all ## reads of a materialized view with ten million keys
	WEIR_BIN_DIR=$(or $(WEIR_BIN_DIR),$(CURDIR)/$(BUILD)) python3 tests/bench/view_bench.py $(T)

# Keyed state beyond memory, beside Flink's RocksDB, and its checkpoints: `make bench-state T="keys -n 1e7 --memory 100"`.
.PHONY: bench-state
bench-state: all $(BUILD)/state-oracle $(BUILD)/no-links.so ## keyed state beyond memory, and its checkpoints
	$(if $(filter flink,$(T)),deploy/deps.sh --peers)
	WEIR_TEST_DEADLINE_S=300 WEIR_BIN_DIR=$(or $(WEIR_BIN_DIR),$(CURDIR)/$(BUILD)) python3 tests/bench/state_bench.py --oracle $(BUILD)/state-oracle $(T)

# Needs 20 GB of disk. Less: T="--size 500 --query join".
.PHONY: bench-recovery
bench-recovery: all ## the time to the first row after a machine is lost
	WEIR_TEST_DEADLINE_S=300 WEIR_BIN_DIR=$(or $(WEIR_BIN_DIR),$(CURDIR)/$(BUILD)) python3 tests/bench/recovery_bench.py $(T)

$(BUILD)/state-oracle: $(call obj,tests/bench/state/state_oracle.c)
	@echo LD $@
	@$(CC) $(LDFLAGS_ALL) -o $@ $^

# The CPU a row of each sink beside a bare client's, against real servers: `make bench-sinks T=redis`.
.PHONY: bench-sinks
bench-sinks: ## the CPU a row of each sink, beside a bare client's
	deploy/deps.sh --soak
	@$(MAKE) --no-print-directory all $(BUILD)/bare-client
	WEIR_TEST_DEADLINE_S=300 WEIR_BIN_DIR=$(or $(WEIR_BIN_DIR),$(CURDIR)/$(BUILD)) python3 tests/bench/sinks_bench.py $(T)

# What the undo log of a table by key costs in CPU and latency: `make bench-repair T=postgres`.
.PHONY: bench-repair
bench-repair: all ## what the undo log of a table by key costs
	deploy/deps.sh --tests
	WEIR_TEST_DEADLINE_S=300 WEIR_BIN_DIR=$(or $(WEIR_BIN_DIR),$(CURDIR)/$(BUILD)) python3 tests/bench/repair_bench.py $(T)

$(BUILD)/bare-client: $(call obj,$(call sources_in,tests/bench/bare))
	@echo LD $@
	@$(CC) $(LDFLAGS_ALL) -o $@ $^ -lpq -lmariadb -lhiredis -lmosquitto -lrabbitmq -lcurl -lmbedcrypto $(LIB_CARQUET)
