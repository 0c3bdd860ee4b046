# Every target that needs the virtual environment makes it; a second call costs nothing.
.DEFAULT_GOAL := help
IS_SUPPORTED := -c 'import sys; sys.exit(sys.version_info < (3, 14))' 2> /dev/null
PYTHON ?= $(shell for python in python3 python3.14 python3.15; do $$python $(IS_SUPPORTED) && break; done; echo $$python)
REQUIRE_PYTHON = $(PYTHON) $(IS_SUPPORTED) || { \
	echo 'kubeproof needs Python 3.14 or 3.15, and $(if $(filter file,$(origin PYTHON)),the PATH has neither,$(PYTHON) is neither).'; \
	echo 'Install one, for example with `uv python install 3.14` or from python.org, or name one with `make PYTHON=/path/to/python`.'; \
	exit 1; } >&2
# Programs are run as modules: the first line of a script names the checkout that it was installed for, not a copy of it.
RUN := .venv/bin/python -m
# Tests start many programs, which would compile the same modules again and again.
unexport PYTHONDONTWRITEBYTECODE

.PHONY: ci help setup verify verify-full adapters test-adapters explore-full test test-changed tiers test-long test-slow test-wheel test-fast test-newest test-ray test-electors test-site screens check docs site benchmark mutants corpus plan-choice lock clean

help:  ## list the targets
	@grep -E '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 16

setup: .venv/ready .ns/kubeproof  ## make .venv from the pinned requirements

# The checkout is the package and may have any name. Editors and type checkers look for a folder called kubeproof.
.ns/kubeproof:
	mkdir -p .ns && ln -sfn .. $@

# An environment is made anew if it was copied from another checkout, or if its Python is too old, removed, or upgraded so that it
# no longer finds the packages.
HAS_PACKAGES := -c 'import site, os; os.stat(site.getsitepackages()[0])'
IS_COPY := grep -sqvxF '$(CURDIR)' .venv/program .venv/ready
ifneq ($(shell .venv/bin/python $(IS_SUPPORTED) && .venv/bin/python $(HAS_PACKAGES) 2> /dev/null && ! $(IS_COPY) && echo usable),usable)
.PHONY: .venv/pyvenv.cfg
endif

.venv/pyvenv.cfg:
	@$(REQUIRE_PYTHON)
	rm -rf .venv
	$(PYTHON) -m venv --without-pip .venv

# The files of requirements are complete, so pip has nothing to resolve.
INSTALL_PINNED := --disable-pip-version-check install -q --no-compile --no-deps --require-hashes

# Usage: $(call install,FOLDER,REQUIREMENTS)
# It takes several seconds to give an environment a pip of its own, so it borrows that of its Python if there is one.
define install
	python=$$(realpath $(1)/bin/python); \
	if "$$python" -c 'import pip' 2> /dev/null; \
	then "$$python" -m pip --python $(1)/bin/python $(INSTALL_PINNED) -r $(2); \
	else "$$python" -m venv $(1) && $(1)/bin/python -m pip $(INSTALL_PINNED) -r $(2); fi
	$(1)/bin/python -P tools/link_checkout.py
endef

.venv/program: tools/locks/program.txt pyproject.toml tools/link_checkout.py .venv/pyvenv.cfg
	$(call install,.venv,$<)
	echo '$(CURDIR)' > $@

.venv/ready: requirements.txt pyproject.toml tools/link_checkout.py .venv/pyvenv.cfg
	$(call install,.venv,$<)
	echo '$(CURDIR)' > $@

# The main job installs only what the program needs. An environment that has the rest, too, is kept up to date as a whole.
PROGRAM := $(if $(wildcard .venv/ready)$(filter-out verify,$(MAKECMDGOALS)),setup,.venv/program)
ONLY_PART = $(if $(PART), --part $(PART))

verify: $(PROGRAM)  ## the main job: prove the specifications, and check the reference against them and against real traces (PART=scheduler)
	$(RUN) kubeproof verify --shipped --quick$(ONLY_PART)

verify-full: setup  ## the same with all traces, quick scenarios and simulations, and the sanity checks of the proofs
	$(RUN) kubeproof verify --shipped$(ONLY_PART)

adapters: setup  ## install third-party implementations; one that cannot be installed is left out
	$(RUN) kubeproof adapters

# The nodes that documented bugs and comparisons need. Exit code 2 means that one is left out, and its tests are skipped.
test-adapters: setup
	$(RUN) kubeproof adapters etcd-raft tikv-raft raftos pysyncobj || [ $$? = 2 ]

explore-full: setup adapters  ## explore the big scenarios, and find every documented bug (minutes)
	$(RUN) kubeproof explore --group full
	$(RUN) kubeproof bugs

# Each worker of pytest would compile the search, and the bytecode of all tests. Here that is done once for an environment, side by side.
COLLECT := $(RUN) pytest --collect-only -qq -p no:cacheprovider > /dev/null
.PHONY: compiled
compiled: setup .venv/compiled
.venv/compiled: .venv/ready
	rm -f $@
	$(COLLECT) tests/conformance & $(COLLECT) --ignore=tests/conformance & $(RUN) tests.loaded_commands && touch $@; wait
	test -e $@

PYTEST := $(RUN) pytest -q --durations=15 --maxprocesses=8

test: compiled  ## run the quick tests, of every command and engine (tests/README.md)
	$(PYTEST) -n auto --seconds=build/seconds/test.tsv $(TESTS)

test-changed: setup  ## run those of CI's tests that your changes can reach (TESTS=-x stops at a failure)
	$(RUN) tools.selection $(TESTS)

tiers: setup  ## update tests/long.tsv from the seconds that `make ci`, `make test` and `make test-long` have measured
	$(RUN) tools.tiers

# These need none of the programs of .ci/install, so .ci/run makes them meanwhile.
.PHONY: prepared
prepared: test-adapters compiled .venv/ray .venv/electors .venv/site

# They run one after the other, beside pytest. The last one can use all processors, in case pytest ends before it.
SIDE_TARGETS := check test-newest test-ray test-electors test-site verify-full
SKIPPED_TARGET = $(shell command -v $(NEWEST_PYTHON) > /dev/null || echo test-newest)
AVAILABLE_TARGETS = $(if $(SKIPPED_TARGET),$(info no $(NEWEST_PYTHON): test-newest is skipped))$(filter-out $(SKIPPED_TARGET),$(SIDE_TARGETS))
SIDE_BY_SIDE := --no-print-directory --keep-going --assume-old=compiled --assume-old=test-adapters --jobs=2 --output-sync=target
# There is one more worker than processors, since the tests of real servers mostly wait.
LONG_WORKERS = $(shell expr $$(getconf _NPROCESSORS_ONLN) + 1)

test-long: compiled test-adapters  ## run the other tests, with all checks, the newest Python, the main job, and ray
	@$(MAKE) $(SIDE_BY_SIDE) pytest-long $(AVAILABLE_TARGETS)

.PHONY: pytest-long
pytest-long: compiled test-adapters
	$(PYTEST) -n $(LONG_WORKERS) -m 'long and not slow' --seconds=build/seconds/long.tsv

# A test that hangs would otherwise take the results of all others with it. This way it fails, with the stacks of its threads.
NO_HANG := -o faulthandler_timeout=900 -o faulthandler_exit_on_timeout=true

# Both tiers run in one pytest, so each worker collects once, and the tests of a file share their searches and servers.
.PHONY: pytest-ci
pytest-ci: compiled test-adapters
	$(PYTEST) -n $(LONG_WORKERS) -m 'not slow and not verified' $(NO_HANG) --seconds=build/seconds/ci.tsv

ci: prepared  ## run all that continuous integration does
	@$(MAKE) $(SIDE_BY_SIDE) $(addprefix timed-,pytest-ci $(AVAILABLE_TARGETS))

timed-%:
	@.ci/timed $* $(MAKE) --no-print-directory --assume-old=compiled --assume-old=test-adapters $*

SHARD = 1/1

test-slow: compiled adapters  ## run more cases, and the tests that are too costly for CI (hours; SHARD=3/16 runs a part)
	$(PYTEST) -n auto -m slow --shard=$(SHARD)

test-wheel:  ## build the wheel of the last commit, install it in an empty environment, and try it
	@$(REQUIRE_PYTHON)
	PYTHON='$(PYTHON)' .ci/wheel

# Only files that have the marker are collected: others take time to import, or need the extras.
FAST := -m 'fast and not long and not slow' $(shell grep -rlF --include='test_*.py' pytest.mark.fast tests | sort)

test-fast: setup  ## run the quickest tests
	$(RUN) pytest -q $(FAST)

screens: setup  ## rewrite the recorded wording that tests compare with; then read the diff of the *.screens files
	$(RUN) pytest -q -n auto -m screen --rewrite-screens $$(grep -rlF --include='test_*.py' ' screen(' tests | sort)

NEWEST := .venv/newest
NEWEST_PYTHON ?= python3.15

test-newest: setup  ## run the quick tests on the newest supported Python (NEWEST_PYTHON=path)
	rm -rf $(NEWEST)
	$(NEWEST_PYTHON) -m venv --without-pip $(NEWEST)
	$(call install,$(NEWEST),requirements.txt)
	$(NEWEST)/bin/python -m pytest -q $(FAST)

.venv/ray .venv/electors .venv/site: .venv/%: tools/locks/%.txt .venv/pyvenv.cfg | setup
	rm -rf $@
	$(RUN) pip $(INSTALL_PINNED) --target $@ -r $<

# ray takes 270 MB, and contributors rarely need it.
test-ray: compiled .venv/ray  ## run the tests that need a ray cluster, with one on this machine
	PYTHONPATH=.venv/ray $(RUN) pytest -q -m 'not slow' tests/conformance/workers/test_cluster.py

# The client is kept apart, since kopf would use it in the tests of operators.
test-electors: .venv/electors  ## test the elector of the official Python client
	PYTHONPATH='$(CURDIR)/.venv/electors' $(RUN) pytest -q -m '' \
		tests/conformance/conform/elector/test_official_client.py tests/guides/test_official_client.py

check: setup  ## format, lint, types
	$(RUN) ruff format --check .
	$(RUN) ruff check .
	$(RUN) mypy -p kubeproof.models -p kubeproof.impl -p kubeproof.conformance -m kubeproof.testing -p benchmarks -p tools

docs: setup  ## generate the reference pages of the manual
	$(RUN) tools.manual

site: .venv/site  ## build the manual as a web site with search, in build/site
	PYTHONPATH=.venv/site $(RUN) tools.site

test-site: .venv/site  ## build the site, follow its links, and search it in Chromium
	PYTHONPATH=.venv/site $(RUN) pytest -q -m 'not slow' tests/tools/test_site.py

benchmark: setup  ## measure speed and memory (benchmarks/README.md)
	sed -n 's/.*| nothing | `python \(.*\)` |$$/\1/p' benchmarks/README.md | xargs -t -L 1 .venv/bin/python

mutants: setup  ## plant mistakes in impl/, and count those that the shipped checks find (MUTANTS='--count 5 --package raft')
	$(RUN) benchmarks.mutants.coverage
	$(RUN) benchmarks.mutants $(MUTANTS)
ifndef MUTANTS
	for table in benchmarks/mutants/*wakeups.tsv; do $(RUN) benchmarks.mutants --table $$table || exit 1; done
endif

CORPUS_OPTIONS = $(if $(STEP),--step $(STEP)) $(if $(SEED),--seed $(SEED)) $(if $(CASES),--cases $(CASES)) $(if $(CANDIDATES),--candidates $(CANDIDATES)) $(if $(EXTEND),--extend)

corpus: setup  ## generate the cases of a family, record them on the real programs, and compare (FAMILY=job SEED=2; CONTRIBUTING.md)
	$(RUN) tools.corpus $(FAMILY) $(strip $(CORPUS_OPTIONS))

plan-choice: setup  ## choose the default plans of `kubeproof conform` anew, by what they cover of the reference and the rules
	$(RUN) benchmarks.plan_choice

LOCK := uv pip compile -q $(if $(UPGRADE),--upgrade) --universal --generate-hashes --no-annotate --no-header --python-version $(shell cat .python-version)

lock:  ## pin requirements anew (needs uv; UPGRADE=1 takes the latest releases)
	$(LOCK) --group dev pyproject.toml -o requirements.txt
	$(LOCK) pyproject.toml -c requirements.txt -o tools/locks/program.txt
	sed -n 's/^scale = \["\(.*\)"\]/\1/p' pyproject.toml | $(LOCK) -c requirements.txt - -o tools/locks/ray.txt
	sed -n 's/^requires = \["\(.*\)"\]/\1/p' pyproject.toml | tr -s '", ' '\n' | $(LOCK) -c requirements.txt - -o tools/locks/build.txt
	$(LOCK) --group electors -c requirements.txt -o tools/locks/electors.txt
	$(LOCK) --group site -c requirements.txt -o tools/locks/site.txt

clean:  ## remove what the other targets made
	rm -rf .venv .ns .mypy_cache .pytest_cache .ruff_cache .hypothesis build
