"""Kept proofs: a run with the cache says what one without it says, and proves only what rests on a change."""

import json
import shutil
import subprocess
import sys
from dataclasses import replace
from math import inf
from random import Random

import pytest

from kubeproof.conformance.commands.table import present
from kubeproof.conformance.explore.dependencies import find_direct_imports
from kubeproof.conformance.proofs import kept, work
from kubeproof.conformance.proofs.prove import load_hints, prove
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.disk.kept import SWITCH
from kubeproof.conformance.run.disk.unfinished import PACKAGE
from kubeproof.conformance.run.limits import Limits
from kubeproof.models import catalogue
from kubeproof.models.logic.prover import Prover
from kubeproof.models.logic.unbounded import Status
from tests.commands import run
from tests.sampling import sample

SMALL = "conditional_binding"
OTHER = "coordinated_election"


@pytest.fixture(autouse=True)
def cache(tmp_path, monkeypatch):
    monkeypatch.delenv(SWITCH)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setattr("kubeproof.IMPORTED_AT", inf)
    return tmp_path / "cache/kubeproof/searches"


def prove_small(limits=None, **options):
    how = work.ProofOptions(hints=load_hints([SMALL]), keeps=True, has_all_controls=False)
    return [*prove([SMALL], None, replace(how, **options), limits or Limits())]


def are_kept(results):
    return {"kept" in result.details for result in results}


def omit_times(rows):
    return [{key: value for key, value in row.items() if key not in ("seconds", "kept")} for row in rows]


def test_a_second_run_loads_no_specification_and_says_so(monkeypatch):
    first = prove_small()
    monkeypatch.delattr(catalogue, "load")
    second = prove_small()
    assert (are_kept(first), are_kept(second)) == ({False}, {True})
    assert omit_times(each.as_json() for each in second) == omit_times(each.as_json() for each in first)
    assert "cached result of" in format_plain_text([present(second[0])])


def test_a_quick_run_neither_claims_nor_keeps_a_control():
    quick = {result.subject for result in prove_small()}
    full = prove_small(has_all_controls=True)
    controls = {f"{SMALL} {control.name}" for control in work.list_controls(catalogue.load(SMALL))}
    assert {result.subject for result in full if not result.details.kept} == controls
    assert {result.subject for result in full if result.details.kept} == quick


def test_hints_options_the_solver_and_the_switch_count(monkeypatch):
    prove_small()
    assert are_kept(prove_small(hints={SMALL: work.Hints()})) == {False}
    monkeypatch.setattr("kubeproof.conformance.proofs.prove.refute_unproven", lambda *_: None)
    assert not any(prove_small(opinion=lambda *_: None))
    assert are_kept(prove_small(opinion=lambda *_: False)) == {False}
    monkeypatch.setattr(kept, "SOLVER", "z3 99")
    assert are_kept(prove_small()) == {False}
    monkeypatch.setenv(SWITCH, "1")
    assert are_kept(prove_small()) == {False}


def test_a_run_that_a_limit_has_cut_keeps_nothing(cache):
    done = []
    limits = Limits(500, clock=lambda: 100 * len(done))
    assert not any(prove_small(limits, progress=lambda count, _: done.append(count)))
    assert done
    assert not cache.exists()


def test_an_undecided_obligation_is_tried_again(monkeypatch):
    solve = Prover.__call__
    with monkeypatch.context() as patch:
        patch.setattr(Prover, "__call__", lambda *arguments: replace(solve(*arguments), status=Status.UNKNOWN))
        patch.setattr("kubeproof.conformance.proofs.prove.refute_unproven", lambda *_: None)
        assert not any(prove_small())
    assert all(prove_small())


def test_nothing_is_kept_if_a_file_has_changed_since_its_import(cache, monkeypatch):
    monkeypatch.setattr("kubeproof.IMPORTED_AT", -inf)
    assert all(prove_small())
    assert not cache.exists()


def test_a_damaged_or_unwritable_cache_is_a_miss(cache):
    prove_small()
    for path in cache.iterdir():
        path.write_bytes(path.read_bytes()[:-1])
    assert are_kept(prove_small()) == {False}
    shutil.rmtree(cache)
    cache.touch()
    assert all(prove_small())


def test_a_command_that_runs_a_users_file_keeps_nothing(cache, tmp_path):
    (tmp_path / "mine.py").write_text(f"from kubeproof.models.{SMALL} import {SMALL}\n")
    assert f" {SMALL} capacity_is_kept" in run(["prove", "mine.py", SMALL, "--property", "capacity_is_kept"], tmp_path).stdout
    assert not cache.exists()


def test_an_edit_reaches_what_imports_the_file_directly_or_not():
    def list_dependents(file):
        return {name for name in (*catalogue.NAMES, *catalogue.LINKS) if kept.MODELS / file in kept.list_sources(name)}

    assert list_dependents("job/state.py") == {"job", "job_on_api"}
    assert list_dependents("replica_set/state.py") == {"replica_set", "replica_set_on_api", "surge", "surge_on_api"}
    assert "job_on_api" in list_dependents("links/versions.py")


def test_the_keys_have_all_that_the_prover_imports():
    for module in (PACKAGE / "models/logic").rglob("*.py"):
        assert {path for path in find_direct_imports(module) if path.parent == kept.MODELS} <= {kept.MODELS / "__init__.py"}
    for name in ("prove", "work", "attempt", "chain", "describe", "notation", "second_opinion"):
        for path in find_direct_imports(PACKAGE / f"conformance/proofs/{name}.py"):
            if path.name != "__init__.py":
                assert str(path.relative_to(PACKAGE)).startswith((*work.PROVER, "models"))


IMPORT_ALL = """
from importlib.machinery import SourceFileLoader
from kubeproof.models import catalogue

def list_parts(spec):
    tables = [spec.axioms, spec.initially, spec.actions, spec.properties, spec.lemmas, spec.theorems, spec.witnesses, spec.sizes]
    tables += [table for action in spec.actions.values() for table in (action.guards, action.updates)]
    return [id(part) for table in tables for part in table.values()], [*spec.universes], [*spec.finite_sorts]

def execute(loader, module, execute=SourceFileLoader.exec_module):
    execute(loader, module)
    name = module.__name__.removeprefix("kubeproof.models.")
    if name in catalogue.NAMES:
        defined[name] = list_parts(getattr(module, name))

defined = {}
SourceFileLoader.exec_module = execute
specs = {name: catalogue.load(name) for name in (*catalogue.NAMES, *catalogue.LINKS)}
print([name for name in catalogue.NAMES if list_parts(specs[name]) != defined[name]])
"""


def test_no_module_changes_the_specification_of_another():
    """The key of a specification lacks the modules that import it."""
    assert subprocess.check_output([sys.executable, "-c", IMPORT_ALL], text=True) == "[]\n"


def prove_in_copy(package):
    command = [sys.executable, "-m", "kubeproof", "prove", SMALL, OTHER, "--json", "--jobs", "1"]
    done = subprocess.run(command, cwd=package.parent, capture_output=True, text=True, check=False)
    assert done.returncode in (0, 1, 2), done.stderr
    return [*map(json.loads, done.stdout.splitlines())]


@pytest.mark.parametrize("seed", sample(range(4), [0]))
def test_no_edit_gets_a_stale_result(seed, tmp_path):
    random = Random(seed)
    package = tmp_path / "kubeproof"
    for part in ("models", "impl", "conformance"):
        shutil.copytree(PACKAGE / part, package / part)
    for path in PACKAGE.glob("*.py"):
        shutil.copy(path, package)

    def prove_after_edit(pattern, text):
        with open(random.choice(sorted(package.glob(pattern))), "a") as file:
            file.write(f"{text}\n")
        rows = prove_in_copy(package)
        return rows, {row["spec"] for row in rows if "kept" not in row}

    first = prove_in_copy(package)
    rows, proven = prove_after_edit("impl/**/*.py", "# edited")
    assert (omit_times(rows), proven) == (omit_times(first), set())

    _, proven = prove_after_edit(f"{random.choice(work.PROVER)}/*.py", "# edited")
    assert proven == {SMALL, OTHER}

    action, guard = random.choice(sorted(load_hints([SMALL])[SMALL].breaks)).split(".")
    rows, proven = prove_after_edit(f"models/{SMALL}.py", f"del {SMALL}.actions[{action!r}].guards[{guard!r}]")
    assert proven == {SMALL}
    assert {row["spec"] for row in rows if row["verdict"] != "holds"} == {SMALL}
