# Every target that needs the virtual environment makes it; a second call costs nothing.
.DEFAULT_GOAL := help
PYTHON ?= python3
# Programs are run as modules: the first line of a script names the checkout that it was installed for, not a copy of it.
RUN := .venv/bin/python -m
# Tests start many programs, which would compile the same modules again and again.
unexport PYTHONDONTWRITEBYTECODE

.PHONY: ci help setup verify adapters explore-full test test-slow test-others test-fast test-lowest test-ray check benchmark lock clean

help:  ## list the targets
	@grep -E '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 16

setup: .venv/ready .ns/kubeproof  ## make .venv from the pinned requirements

# The checkout is the package and may have any name. Editors and type checkers look for a folder called kubeproof.
.ns/kubeproof:
	mkdir -p .ns && ln -sfn .. $@

# A copied environment imports the checkout that it was made for, so it is made anew.
ifneq ($(shell cat .venv/ready 2> /dev/null),$(CURDIR))
.PHONY: .venv/ready
endif

.venv/ready: requirements.txt pyproject.toml setup.py
	$(PYTHON) -m venv .venv
	$(RUN) pip --disable-pip-version-check install -q --no-compile --require-hashes -r requirements.txt
	$(RUN) pip --disable-pip-version-check install -q --no-deps --no-build-isolation -e .
	echo '$(CURDIR)' > $@

verify: setup  ## the main job: check everything that ships
	$(RUN) kubeproof verify --shipped

adapters: setup  ## install third-party implementations; one that cannot be installed is left out
	$(RUN) kubeproof adapters

explore-full: setup adapters  ## explore the big scenarios, and find every documented bug (minutes)
	$(RUN) kubeproof explore --group full
	$(RUN) kubeproof bugs

# Long tests: each folder has a pytest of its own. Four run at a time, the longest first: some wait for servers.
LONG := tests/test_documentation.py tests/impl $(addprefix tests/conformance/,nodes systems/raft explore record scenarios systems/election \
	systems/etcd systems/store systems/backup systems/lease systems/watch)

FOUR_AT_A_TIME := $(MAKE) --no-print-directory -k -j 4 --output-sync=target

# The parts of a test run begin at the same time, and would each compile the search.
.PHONY: compiled
compiled: setup
	$(RUN) tests.loaded_commands

test: setup  ## run the tests
	@$(FOUR_AT_A_TIME) test-others $(LONG)

ci: setup  ## run all checks and tests, as continuous integration does
	@$(FOUR_AT_A_TIME) test-others test-lowest test-ray check $(LONG) verify

.PHONY: $(LONG)
$(LONG): adapters compiled
	$(RUN) pytest -q $@

test-slow: setup adapters  ## run more cases of what other tests cover (hours)
	$(RUN) pytest -q -m slow

test-others: compiled
	$(RUN) pytest -q tests $(LONG:%=--ignore=%)

# Quick tests of every package. Left out are the search for bugs, refinement, proofs of whole specifications, random walks,
# third-party implementations, real servers, the models of backups and members of etcd, and the examples of the docs.
FAST := tests/test_import_rule.py $(addprefix tests/models/test_,alternation.py initial.py language.py) \
	$(addprefix tests/impl/,raft sim cluster/test_member.py election/test_elector.py etcd/test_server.py store/test_transactions.py client) \
	$(addprefix tests/conformance/,check run explore/test_progress.py nodes/test_protocol.py proofs/test_pages.py serve/test_control_plane.py \
	record/test_output.py refinement/test_judge.py scenarios/test_recorded.py systems/examples systems/store/test_check_answers.py \
	systems/raft/interaction/test_datadriven.py systems/raft/simulation/test_determinism.py) \
	$(foreach name,election lease store watch,tests/conformance/systems/$(name)/test_$(name)_model.py) \
	--deselect=tests/conformance/systems/election/test_election_model.py::test_relative_versions_make_the_same_states_as_real_ones

test-fast: setup  ## run the quick tests of every package
	$(RUN) pytest -q $(FAST)

LOWEST := .venv/lowest

# Left out are tests of code that uses no dependency.
test-lowest: setup  ## run the quick tests with the lowest admitted versions of the dependencies
	$(PYTHON) -m venv $(LOWEST)
	$(PYTHON) -c 'import tomllib; print(*tomllib.load(open("pyproject.toml", "rb"))["project"]["dependencies"], sep="\n")' \
		| sed 's/>=/==/' > $(LOWEST)/requirements.txt
	grep -oE '^(hypothesis|jsonschema|pytest)==[^ ]+' requirements.txt >> $(LOWEST)/requirements.txt
	$(LOWEST)/bin/python -m pip --disable-pip-version-check install -q --no-compile -r $(LOWEST)/requirements.txt
	$(LOWEST)/bin/python -m pip --disable-pip-version-check install -q --no-deps -e .
	$(LOWEST)/bin/python -m pytest -q $(filter-out tests/impl/% tests/test_import_rule.py tests/conformance/systems/raft/% \
		tests/conformance/systems/%_model.py,$(FAST))

.venv/ray: requirements-ray.txt | setup
	rm -rf $@
	$(RUN) pip --disable-pip-version-check install -q --no-compile --require-hashes --target $@ -r requirements-ray.txt

# ray takes 270 MB, and contributors rarely need it.
test-ray: compiled .venv/ray  ## run the tests that need a ray cluster, with one on this machine
	PYTHONPATH=.venv/ray $(RUN) pytest -q tests/conformance/workers/test_cluster.py

check: setup  ## format, lint, types, import rule
	$(RUN) ruff format --check .
	$(RUN) ruff check .
	$(RUN) mypy -p kubeproof.models -p kubeproof.impl -p kubeproof.conformance -p benchmarks
	$(RUN) pytest -q tests/test_import_rule.py

benchmark: setup  ## measure speed and memory (benchmarks/README.md)
	for program in benchmarks/*.py; do echo "$$program"; $(RUN) benchmarks.$$(basename $$program .py) || exit 1; done

LOCK := uv pip compile -q --universal --generate-hashes --no-annotate --no-header --python-version 3.11

lock:  ## pin requirements anew (needs uv)
	$(LOCK) --group dev pyproject.toml -o requirements.txt
	sed -n 's/^scale = \["\(.*\)"\]/\1/p' pyproject.toml | $(LOCK) -c requirements.txt - -o requirements-ray.txt

clean:  ## remove what the other targets made
	rm -rf .venv .ns .mypy_cache .pytest_cache .ruff_cache .hypothesis build *.egg-info
