# ESR Bridge. Run `make` to list the targets.
SHELL := /bin/bash
.DEFAULT_GOAL := help
UV := $(shell command -v uv 2>/dev/null || echo .tools/bin/uv)
RUN := .venv/bin
# Always cache bytecode: tests and commands start hundreds of processes.
unexport PYTHONDONTWRITEBYTECODE

# One more worker than cores, up to 4: tests spend much of their time waiting for servers.
WORKERS ?= $(shell cores=$$(getconf _NPROCESSORS_ONLN); echo $$((cores < 4 ? cores + 1 : 4)))
TIERS ?= test test-system
# Chooses the part of each sweep that the system tests run. `all` runs them whole.
SWEEP ?= $(shell git rev-parse --short=8 HEAD 2>/dev/null || echo all)
PYTHON := $(RUN)/python
PYTEST = deploy/local/with-rabbitmq $(PYTHON) -m pytest -n $(WORKERS)
BENCHMARK := deploy/local/with-rabbitmq $(RUN)/python -m
SOAK := $(RUN)/python -m pytest --timeout 0

.PHONY: help install demo demo-night demo-console drill browser test test-system test-release test-rabbitmq-installed coverage .coverage-report test-fast rabbitmq-4 e2e lint types check format docs alerts site screenshots sbom wheel plugins up bench bench-release bench-dialects bench-national bench-nation bench-week bench-search bench-learning bench-reconcile bench-recall bench-plan bench-matching crash-points fuzz histories tenants year surges nights dialects moodle-matrix cluster replicas million big-file faulty-files clean

help: ## list the targets
	@grep -hE '^[a-z0-9-]+:.*## ' $(MAKEFILE_LIST) | awk -F ':.*## ' '{printf "  make %-15s %s\n", $$1, $$2}'

install: .venv/.ready ## install all dependencies into the project folder (.venv, .tools)

.venv/.ready: pyproject.toml uv.lock deploy/local/install
	@deploy/local/install
	@touch $@

demo: .venv/.ready ## run three nights of a fictional trust of 1,000 people, in one process (folder demo/)
	@$(RUN)/esrbridge demo demo
	@echo "To see the console, run make demo-console and open http://127.0.0.1:8106"

demo-night: .venv/.ready ## run one more day and night of the demo
	@$(RUN)/esrbridge demo demo --next-night

demo-console: docs ## serve the demo's console on http://127.0.0.1:8106
	@$(RUN)/python -m esrbridge.console demo

drill: docs ## create five practice incidents and a task sheet for an operator (folder .drill/); see docs/runbook.md
	@$(RUN)/python -m esrbridge.drill .drill

# A program that cannot be installed does not stop the run: pytest lists the skipped tests, or fails them in CI.
test: docs ## run the unit tests, and a few journeys on RabbitMQ, PostgreSQL and Chromium
	@deploy/local/need-browser || true
	@$(PYTEST) -m main $(ARGS) $(ON_FAILURE)

test-system: docs ## run the system tests: services, plugins, stories, kills, restores, upgrades, SFTP, LDAP, every page
	@deploy/local/need-system-tools
	@ESRBRIDGE_TEST_SWEEP=$(SWEEP) $(PYTEST) -m system $(ARGS) $(ON_FAILURE)

test-release: docs ## run what CI leaves out: the system tests with whole sweeps, a broker cluster, large files
	@deploy/local/need-system-tools
	@$(PYTEST) -m "system or release" $(ARGS) $(ON_FAILURE)

test-rabbitmq-installed: .venv/.ready ## run the broker conformance suite on the system's RabbitMQ, which may be version 3
	@deploy/local/need-rabbitmq
	@$(RUN)/python -m pytest tests/integration/messaging/test_conformance.py

# ARGS may select tests of one tier only; pytest's exit code 5 means that a tier had none. A failed test still gives a report.
coverage: .venv/.ready ## measure line and branch coverage of `make test` and `make test-system`; TIERS=test for the first only
	@$(RUN)/coverage erase
	@$(MAKE) --no-print-directory --keep-going $(TIERS) SWEEP=all PYTHON="$(RUN)/coverage run" ON_FAILURE='|| [ $$$$? = 5 ]'; \
		status=$$?; $(MAKE) --no-print-directory .coverage-report && exit $$status

.coverage-report:
	@$(RUN)/coverage combine --quiet
	@$(RUN)/coverage html --directory .cache/coverage/html
	@$(RUN)/coverage json -o - | $(RUN)/python -c 'import json, sys; \
		print("lines {percent_statements_covered:.1f} %, branches {percent_branches_covered:.1f} %".format(**json.load(sys.stdin)["totals"]))'

browser: docs ## test the console in Chromium, including axe and keyboard checks
	@deploy/local/need-browser
	@$(PYTEST) tests/browser $(ARGS)

test-fast: docs ## run the unit tests only
	@$(RUN)/python -m pytest -n $(WORKERS) tests/unit -q $(ARGS)

rabbitmq-4: .venv/.ready ## run the broker tests on RabbitMQ 4 when version 3 is installed (needs micromamba or root)
	@command -v micromamba > /dev/null || deploy/local/need-rabbitmq
	@server=$$(deploy/local/need-rabbitmq-4 .tools/rabbitmq-4) && ESRBRIDGE_RABBITMQ_SERVER=$$server \
		$(PYTEST) tests/integration/messaging tests/e2e/test_loop_processes.py tests/e2e/test_loop_kills.py

e2e: docs ## run the end-to-end tests only, single-process and multi-process
	@$(PYTEST) tests/e2e $(ARGS)

lint: .venv/.ready ## check style and the import contracts
	@$(RUN)/ruff format --check .
	@$(RUN)/ruff check .
	@$(RUN)/lint-imports
	@deploy/local/lint-php

types: .venv/.ready ## run the type checker
	@$(RUN)/mypy

check: lint types site test test-system test-rabbitmq-installed ## run all CI checks

format: .venv/.ready ## format the code
	@$(RUN)/ruff format .
	@$(RUN)/ruff check --fix .

docs: .venv/.ready ## build the reference and the API documents in docs/, if the code has changed
	@$(RUN)/python -m tools.reference

alerts: .venv/.ready ## regenerate the alert rules and docs/runbook.md after changing a kind of issue; commit both
	@$(RUN)/python -m tools.reference.alerts

site: docs ## build the manual as a searchable site, and check its links (folder dist/site/)
	@$(RUN)/python deploy/build_site.py

screenshots: docs ## take the manual's screenshots again, from invented trusts
	@deploy/local/need-browser
	@$(RUN)/python -m tests.screenshots

sbom: .venv/.ready ## write a CycloneDX list of the runtime dependencies and browser assets (folder dist/)
	@$(RUN)/python deploy/build_sbom.py $(UV)

wheel: .venv/.ready ## build the installable package (folder dist/)
	@$(RUN)/python -m hatchling build --target wheel

plugins: ## build installable zip files of the Moodle and Totara plugins (folder dist/)
	@python3 deploy/build_plugins.py

fuzz: .venv/.ready ## run the property tests with 5,000 examples instead of 30 (slow)
	@ESRBRIDGE_TEST_EXAMPLES=5000 $(SOAK) tests/unit/shared/esr tests/unit/shared/lms tests/unit/sandbox/esr -q
	@ESRBRIDGE_TEST_EXAMPLES=5000 $(SOAK) tests/service/confirmations/test_commute.py -q

histories: .venv/.ready ## test a million steps of generated person histories, delivered out of order (slow)
	@ESRBRIDGE_TEST_STEPS=1000000 ESRBRIDGE_TEST_PARTS=2 $(SOAK) tests/service/people/test_histories.py -q -s -n 2 --dist load

tenants: .venv/.ready ## test trust isolation with 100,000 attempts to access another trust's data (slow)
	@ESRBRIDGE_TEST_ATTEMPTS=100000 $(SOAK) tests/e2e/test_tenants.py -q -s

year: .venv/.ready ## run three trusts unattended for a year, or with STAFF=600 NIGHTS=45 SEED=2 (slow)
	@ESRBRIDGE_TEST_REGION_STAFF=$(or $(STAFF),100) ESRBRIDGE_TEST_REGION_NIGHTS=$(or $(NIGHTS),365) \
		ESRBRIDGE_TEST_REGION_SEED=$(or $(SEED),1) $(SOAK) tests/region -q -s --tb line

surges: .venv/.ready ## simulate a year of a small and a large trust, and count the questions about surges (slow)
	@$(SOAK) tests/service/outbound/surge_year -m release -q

nights: .venv/.ready ## check outbound's promises over 5,000 nights of seeded histories, or those of SEEDS=7,20-29 (slow)
	@ESRBRIDGE_TEST_NIGHT_SEEDS=$(or $(SEEDS),0-249) $(RUN)/python -m pytest tests/service/outbound/nights/test_nights.py \
		-k random -q --tb short -n $(WORKERS) --dist load --maxschedchunk 1

dialects: .venv/.ready ## run one story against 500 generated dialects of ESR, or those of SEEDS=7,20-29 (slow)
	@ESRBRIDGE_TEST_DIALECTS=$(or $(SEEDS),0-499) $(SOAK) tests/dialects/test_dialects.py -q -n $(WORKERS) --dist load --maxschedchunk 1

moodle-matrix: .venv/.ready ## renew every shape of course on a real Moodle site, or SHAPES='quiz/*' or SAMPLE=25 (slow)
	@ESRBRIDGE_TEST_MATRIX_SHAPES='$(SHAPES)' ESRBRIDGE_TEST_MATRIX_RESETTERS=$(RESETTERS) ESRBRIDGE_TEST_MATRIX_KEEP=$(KEEP) \
		ESRBRIDGE_TEST_MATRIX_SAMPLE=$(SAMPLE) ESRBRIDGE_TEST_MATRIX_SEED=$(SEED) \
		$(SOAK) tests/acceptance/moodle/matrix -q -rs --tb short

crash-points: .venv/.ready ## crash the process before each commit, publish and acknowledgement in the sample scenario (slow)
	@ESRBRIDGE_TEST_CRASH_POINTS=0 $(SOAK) tests/e2e/test_crash_points.py -q -n $(WORKERS) --dist load --maxschedchunk 1

cluster: .venv/.ready ## run 10 trusts on three RabbitMQ nodes while one node is killed and another is partitioned (slow)
	@ESRBRIDGE_TEST_CLUSTER_TRUSTS=$${ESRBRIDGE_TEST_CLUSTER_TRUSTS:-10} \
		deploy/local/with-rabbitmq $(SOAK) tests/e2e/scale/test_broker_cluster.py -q

replicas: .venv/.ready ## apply 300 files while replicas hang and crash, and check that no account is built from partial data (slow)
	@ESRBRIDGE_TEST_REPLICA_FILES=300 deploy/local/with-rabbitmq $(SOAK) tests/e2e/test_replicas.py -q

million: .venv/.ready ## apply a file of a million records that includes one poison record (slow)
	@ESRBRIDGE_TEST_RECORDS=1000000 $(SOAK) tests/e2e/scale/test_million.py

big-file: .venv/.ready ## split a 1 GB file in 150 MiB of memory, and split another with 40 process kills (slow)
	@ESRBRIDGE_TEST_MEGABYTES=1000 ESRBRIDGE_TEST_KILLS=40 \
		deploy/local/with-rabbitmq $(SOAK) tests/e2e/scale/test_memory.py tests/e2e/scale/test_kill.py

faulty-files: .venv/.ready ## check that 10,000 files with every kind of error are accounted for (slow)
	@ESRBRIDGE_TEST_FAULTY_FILES=10000 $(SOAK) tests/e2e/scale/test_faulty_files.py

bench: .venv/.ready ## run the benchmarks and print ratios (not part of the tests)
	@$(RUN)/python -m bench.reader
	@$(BENCHMARK) bench.publish
	@$(RUN)/python -m bench.commands
	@$(RUN)/python -m bench.loop
	@$(BENCHMARK) bench.first_night moodle --people 1000
	@$(BENCHMARK) bench.idle
	@$(BENCHMARK) bench.tracing
	@$(MAKE) --no-print-directory bench-national

bench-release: .venv/.bench ## compare the working tree with an earlier release in alternating runs (5 to 15 minutes)
	@$(BENCHMARK) bench.release $(BENCH)

bench-dialects: .venv/.ready ## compare a full file of the built-in and the example profile with release 0.3.0 (20 minutes)
	@$(BENCHMARK) bench.dialects $(BENCH)

bench-national: .venv/.bench ## benchmark a national-scale night against other tools and limits, and write docs/reference/performance.md (15 minutes)
	@$(BENCHMARK) bench.national $(BENCH)

bench-nation: .venv/.bench ## run bench-national at the full target sizes (overnight)
	@ESRBRIDGE_BENCH_RECORDS=10000,100000,1000000,5000000 ESRBRIDGE_BENCH_FULL_BESIDE=1000000 \
		ESRBRIDGE_BENCH_CHANGES_QUIET=1000 ESRBRIDGE_BENCH_CHANGES_BESIDE=1000 ESRBRIDGE_BENCH_LETTERS=100000 \
		ESRBRIDGE_BENCH_OUTAGE_SECONDS=3600 ESRBRIDGE_BENCH_OUTAGE_RECORDS=100000 ESRBRIDGE_BENCH_REPLICA_RECORDS=200000 \
		$(BENCHMARK) bench.national $(BENCH)

bench-week: .venv/.ready ## check whether idle services grow: seven nights of 300 trusts, then a week's worth of polling (hours)
	@ESRBRIDGE_BENCH_NIGHTS=7 ESRBRIDGE_BENCH_NIGHTS_TRUSTS=300 ESRBRIDGE_BENCH_WEEK_SECONDS=$${ESRBRIDGE_BENCH_WEEK_SECONDS:-inf} \
		$(BENCHMARK) bench.national --only nights,week --results bench/results/week $(BENCH)

bench-search: .venv/.ready ## time lists and searches of a million dead letters and five million lines, and write docs/reference/performance.md
	@$(RUN)/python -m bench.search $(BENCH)

bench-learning: .venv/.ready ## time search, the person page, starters and the matrices for a trust of 20,000 people
	@$(RUN)/python -m bench.learning $(BENCH)

bench-reconcile: .venv/.ready ## compare reconciling 18,750 accounts and 150,000 training records with loading them
	@$(BENCHMARK) bench.reconcile $(BENCH)

bench-recall: .venv/.ready ## compare recalling 5,000 training records with sending them, in each direction
	@$(RUN)/python -m bench.recall $(BENCH)

bench-plan: .venv/.ready ## compare making a go-live plan for 18,000 people with loading their full file
	@$(BENCHMARK) bench.plan $(BENCH)

bench-matching: .venv/.ready ## match 18,000 invented staff to untidy accounts, beside Splink (5 minutes)
	@$(UV) sync --locked --quiet --inexact --group bench-matching
	@$(RUN)/python -m bench.matching $(BENCH)

.venv/.bench: .venv/.ready
	@$(UV) sync --locked --quiet --inexact --group bench
	@touch $@

up: .venv/.ready ## start PostgreSQL and RabbitMQ for development, in the foreground (folder .local/)
	@$(RUN)/python -m tools.servers --dir .local

clean: ## remove installed tools, caches and generated folders, including demo/
	rm -rf .cache .venv .tools .local .drill demo .mypy_cache .pytest_cache .ruff_cache .hypothesis .import_linter_cache
