# `make` alone lists the targets: the sentence after ## is what it shows.

.DEFAULT_GOAL := help
.PHONY: help demo setup test test-all test-release test-dotnet build library check generate bench \
	lint deny fuzz fmt install clean \
	docs dist dist-test test-native test-windows test-kubernetes \
	bench-apart bench-calls bench-discovery bench-grid bench-incidents bench-jobs bench-servers plots \
	sim-large soak sim-search sim-coverage mutants model-check

# The bindings, tests and examples look for the library in target/release.
unexport CARGO_TARGET_DIR CARGO_BUILD_TARGET

PREFIX ?= /usr/local

# The file that cargo builds, and the name by which programs load it.
SYSTEM := $(shell uname -s 2>/dev/null)
ifeq ($(SYSTEM),Darwin)
SHARED = libcluster_gossip.dylib
SONAME = libcluster_gossip.1.dylib
else
SHARED = libcluster_gossip.so
SONAME = libcluster_gossip.so.1
endif

# Puts a built library where programs load it, and where `go build` and `go test` link it from.
PUBLISH = ln -sfn $(SHARED) target/release/$(SONAME) && \
	if command -v go >/dev/null; then GOOS= GOARCH= bindings/go/static-lib.sh >/dev/null; fi

help:
	@echo "Cluster Gossip. The targets:"
	@sed -n 's/^\([a-z-]*\):.*## \(.*\)/\1|\2/p' $(MAKEFILE_LIST) | while IFS='|' read -r name text; do printf '  make %-12s %s\n' "$$name" "$$text"; done

demo: ## Sets the machine up, builds, and runs one program per language as a cluster on this machine (DEMO_SECONDS=15).
	@tools/setup.sh build go
	@# The downloads overlap with the build. Without .NET, the demo leaves C# out.
	@$(MAKE) --no-print-directory -j2 library demo-tools
	@python3 examples/demo/run.py

.PHONY: demo-tools
demo-tools:
	@tools/setup.sh demo
	@tools/setup.sh --optional dotnet-sdk

setup: ## Installs and builds what `cargo test`, `pytest`, `go test ./...` and `npm test` need.
	@tools/setup.sh build
	@tools/test.py --prepare

test: ## Sets the machine up, builds, and runs the tests that each change must pass; `tools/test.py NAME...` runs some.
ifeq ($(SYSTEM),Darwin)
	@$(MAKE) --no-print-directory test-native
else
	@tools/setup.sh build
	@tools/test.py
endif

test-all: ## Also runs the slow tests and the seed search. Resumes after an interruption or a change.
	@tools/setup.sh build
	@tools/test.py --all

test-release: ## Also runs the checks for a release: Wine, mutants and the packages.
	@tools/setup.sh build
	@tools/test.py --release

test-windows: ## Builds for Windows, and runs the C, Python, Go and C# suites and the CLI under Wine, with Linux members.
	@tools/setup.sh windows
	@$(MAKE) --no-print-directory build
	@tests/platforms/run.sh wine

test-kubernetes: ## Runs the Kubernetes recipes on a real control plane, with lost hosts and partitions. Needs root.
	@tools/setup.sh kubernetes
	@$(MAKE) --no-print-directory build
	@build/venv/bin/python -m pytest -p no:cacheprovider -rfEsP tests/deployments/test_kubernetes.py

test-native: ## Runs the portable part of these suites on this system. On macOS, `make test` does this.
	@tools/setup.sh native
	@$(MAKE) --no-print-directory build
	@PATH="$$(tools/dotnet.sh --root):$$PATH" build/venv-native/bin/python -m pytest tests/platforms/test_suites.py tests/platforms/test_cli.py

test-dotnet: ## Builds, tests, packs and uses the C# packages with the .NET SDK. Not part of `make test-all`.
	@tools/setup.sh build dotnet pytest namespaces nftables
	@$(MAKE) --no-print-directory library
	@bindings/csharp/test-dotnet.sh

build: ## Builds the libraries and the command in target/release.
	@packaging/check-rust.sh
	cargo build --release --locked --lib --bin cluster-gossip
	@$(PUBLISH)

library: ## Builds the libraries alone, as the tests and the demo use them.
	cargo build --release --locked --lib
	@$(PUBLISH)

check: ## Type-checks the library (TARGETS="aarch64-apple-darwin ...": for these platforms).
ifdef TARGETS
	@tools/setup.sh build zig
	rustup target add $(TARGETS)
	@# ring has C code, which Zig compiles for every platform.
	PATH="$(CURDIR)/build/venv-dist/bin:$$PATH" cargo-zigbuild check --locked --lib --features capi $(TARGETS:%=--target %)
else
	cargo check --locked --lib --features capi
endif

generate: ## Writes the header, the bindings' declarations and the docs' tables anew from the source.
	cargo run --locked --quiet -p gossip-generate --features proto
	@tools/setup.sh node
	tools/with-node.sh node bindings/node/build.mjs

bench: ## Sets the machine up, builds, and runs the benchmarks; their figures are also in build/bench/*.json (BENCH=NAME: only these rows of the cluster).
	@tools/setup.sh bench
	@$(MAKE) --no-print-directory library
	@mkdir -p build/bench
ifndef BENCH
	@$(MAKE) --no-print-directory bench-servers
	@$(MAKE) --no-print-directory bench-grid
endif
	benches/run.py $(BENCH)
ifndef BENCH
	benches/saturation/run.py --json build/bench/saturation.json
	@$(MAKE) --no-print-directory bench-calls
	@$(MAKE) --no-print-directory bench-discovery
	bindings/go/repo-go build -C bindings/go/protoactor -o $(CURDIR)/build/protoactor/ ./bench ./example
	build/protoactor/bench build/protoactor/example
	@$(MAKE) --no-print-directory bench-jobs
endif

bench-servers: ## Compares with Redis and NATS, with one process for each member (ROWS=latency: only these rows; OPTIONS=--help).
	@tools/setup.sh bench
	@$(MAKE) --no-print-directory library
	benches/servers/run.py --json build/bench/servers.json $(OPTIONS) $(ROWS)
	$(if $(ROWS)$(OPTIONS),,benches/servers/channel_layers.py)
	$(if $(ROWS)$(OPTIONS),,benches/servers/ordered_channels.py)
	$(if $(ROWS)$(OPTIONS),,benches/servers/socketio_adapters.py)
	$(if $(ROWS)$(OPTIONS),,benches/servers/messages.py)

bench-grid: ## Sweeps write loads, networks and pauses beside Redis and NATS (LOADS="pause 5,5,1000,3000": only these; OPTIONS=--help).
	@tools/setup.sh bench
	@$(MAKE) --no-print-directory library
	benches/servers/grid.py $(OPTIONS) $(LOADS)

ADAPTER_ROWS = $(filter adapter-%,$(ROWS))
SERVER_ROWS = $(filter-out adapter-%,$(ROWS))

bench-incidents: ## Puts Redis, NATS, etcd, this library and its adapters through outages, pauses and restarts (ROWS=outage-3: only these; OPTIONS=--help; ADAPTER_OPTIONS=--help).
	@tools/setup.sh bench
	@$(MAKE) --no-print-directory library
ifneq ($(if $(ROWS)$(ADAPTER_OPTIONS),$(SERVER_ROWS)$(OPTIONS),all),)
	bindings/go/repo-go build -C benches/incidents/worker -o $(CURDIR)/build/bench/incident-worker .
	benches/incidents/run.py $(OPTIONS) $(SERVER_ROWS)
endif
ifneq ($(if $(ROWS)$(OPTIONS),$(ADAPTER_ROWS)$(ADAPTER_OPTIONS),all),)
	bindings/csharp/build.sh signalr
	build/venv-backplanes/bin/python benches/incidents/run_adapters.py $(ADAPTER_OPTIONS) $(ADAPTER_ROWS)
endif

bench-calls: ## Times each feature in each language and the CLI, beside Redis (ROWS=flag: only these rows; OPTIONS=--help).
	@tools/setup.sh bench-calls
	@$(MAKE) --no-print-directory build
	build/venv-calls/bin/python benches/calls/run.py $(OPTIONS) $(ROWS)

bench-discovery: library ## Measures how soon 20 processes meet without a running seed, beside Serf.
	benches/discovery/run.py --json build/bench/discovery.json

bench-jobs: library ## Measures owners, leaders and shared values beside ckit, raft, etcd and dskit (ROWS=leader: only these rows).
	@tools/setup.sh bench
	bindings/go/repo-go build -C benches/jobs -o $(CURDIR)/build/bench/jobs .
	build/bench/jobs --json build/bench/jobs.json $(ROWS)

bench-apart: ## Compares with Proto.Actor and zenoh, with one process for each member (MEMBERS=20).
	@tools/setup.sh bench
	@$(MAKE) --no-print-directory library
	bindings/go/repo-go build -C bindings/go/protoactor -o $(CURDIR)/build/protoactor/ ./bench/member
	CLUSTER_GOSSIP_LIBRARY=target/release/$(SONAME) PYTHONPATH=bindings/python/src \
		unshare --map-root-user --net build/venv-bench/bin/python benches/processes/run.py $(MEMBERS)

ROUNDS ?= 20

soak: ## Programs of all languages exit, fail and fork in ROUNDS=20 rounds: 200 exits per language, six at a time.
	@tools/setup.sh build pytest go dotnet node
	@$(MAKE) --no-print-directory library
	$(CC) -std=c23 -D_GNU_SOURCE -O1 -Iinclude tests/c/race.c -o build/race -Ltarget/release \
		-lcluster_gossip -lpthread -Wl,-rpath,$(CURDIR)/target/release
	ROUNDS=$(ROUNDS) build/race
	ROUNDS=$(ROUNDS) build/venv/bin/python -m pytest -q -p no:cacheprovider \
		tests/conformance/test_situations.py

SECONDS ?= 300
MEMBERS ?= 20

SIMULATE = tools/simulate.sh
MINUTES ?= 20

sim-search: ## Searches for bugs with new simulator seeds, and resumes if interrupted (MINUTES=20 of CPU time; JOBS=n threads; SALT=text: other seeds).
	$(SIMULATE) search --minutes $(MINUTES) $(if $(JOBS),--jobs $(JOBS)) $(if $(SALT),--salt '$(SALT)')

model-check: ## Checks the election's state machine exhaustively, and that the check finds its mutants.
	@tests/model/run.sh

plots: export SIM_PROFILE = release
plots: ## Draws the simulated curves of docs/internals/benchmarks.md anew, and prints their figures.
	$(SIMULATE) --scenario regions --members 90 --regions 40,75,60 --svg docs/images/regions.svg
	$(SIMULATE) --scenario load --members 50 --work 100 --svg docs/images/load.svg
	$(SIMULATE) --scenario sizes --members 1000 --begin acquainted --svg docs/images/sizes.svg

# Huge pages, because these runs mostly wait for memory.
sim-large: export GLIBC_TUNABLES = glibc.malloc.hugetlb=1
sim-large: export SIM_PROFILE = release
sim-large: ## Simulates 10,000 members that are split and heal, and that start at once. Needs about 100 GiB.
	$(SIMULATE) --scenario large --begin acquainted --members 10000 --runs 1 --apart 0.5 --apart-for 35 --set departed_grace=20s
	$(SIMULATE) --scenario surge --begin acquainted --members 3 --joining 9997 --dying 0

sim-coverage: ## Prints which part of the lines of the engine and the store the simulator's tests run.
	@tools/sim/coverage.sh

mutants: ## Injects bugs into a copy of the engine, and prints the CPU time until the search finds each.
	@tools/sim/mutants.py

lint: ## Checks format, rustdoc and dependencies, and runs the linter of each language; warnings are errors.
	@tools/setup.sh build
	@tools/test.py --all lint

deny: ## Checks licenses, sources and advisories of all dependencies.
	@tools/setup.sh cargo
	@tools/lint/deny.sh

fuzz: ## Runs all fuzz targets, SECONDS=300 in total (tests/fuzz/README.md).
	@tools/setup.sh cargo
	@tests/fuzz/run.sh $(SECONDS)

fmt: ## Formats the Rust sources.
	cargo fmt --all

BUILT = target/release

install: ## Installs the command, libraries, headers, pkg-config and CMake files under PREFIX (/usr/local); DESTDIR is honoured.
	@# Does not call cargo in a built tree, because root often has none.
	@test -e "$(BUILT)/$(SHARED)" -a -e "$(BUILT)/cluster-gossip" || $(MAKE) --no-print-directory build
	@DESTDIR="$(DESTDIR)" packaging/install.sh "$(abspath $(patsubst ~/%,$(HOME)/%,$(PREFIX)))" "$(BUILT)"

docs: ## Sets the machine up, builds the documentation site in build/docs/site, and checks its links.
	@tools/setup.sh docs
	@$(MAKE) --no-print-directory library
	@tools/docs/build.py

dist: ## Sets the machine up and makes the packages of a release in dist/ (PARTS=python: one, for this machine; PLATFORMS: see docs/internals/releasing.md).
	@needs=$$(python3 packaging/dist.py --needs $(PARTS)) && tools/setup.sh dist $$needs
	@PATH="$(CURDIR)/build/venv-dist/bin:$$PATH" python3 packaging/dist.py $(PARTS)

dist-test: ## Installs in each way of docs/install.md, and runs programs that share a value (WAYS=pip-git: only these).
	@needs=$$(python3 packaging/test.py --needs $(WAYS)) && tools/setup.sh dist-test $$needs
	@python3 packaging/test.py $(WAYS)

clean: ## Removes everything that was built.
	rm -rf target build dist tests/bindgen/target tests/model/target tests/fuzz/target
	rm -rf node_modules tools/setup/*/node_modules bindings/node/native
	find . -name __pycache__ -type d -prune -exec rm -rf {} +
