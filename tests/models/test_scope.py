"""Each field of the API and each guard that reads the store is accounted for (models/scope)."""

from collections import Counter
from collections.abc import Collection, Iterator
from dataclasses import replace
from pathlib import Path
from zlib import crc32

import pytest

from kubeproof.conformance.proofs.chain import list_hypotheses
from kubeproof.impl.apiserver.schema.types import Field, Type, type_named
from kubeproof.models import catalogue
from kubeproof.models.logic import Action, Formula, Hypothesis, Specification
from kubeproof.models.logic.formulas import Variable, conjunction
from kubeproof.models.logic.prover import Prover, Task
from kubeproof.models.logic.rewriting import substitute, symbols_of
from kubeproof.models.logic.specification import Kind, Property
from kubeproof.models.logic.unbounded import Status
from kubeproof.models.scope.defaults import PLACEMENT
from kubeproof.models.scope.fields import TABLES, list_entries
from kubeproof.models.scope.reads import READS, Reason, explain_read, list_reads, list_stored, list_unexplained_reads
from kubeproof.models.scope.rows import MODELLED, Irrelevant, list_paths

OF_ETCD = {"raft", "membership", "reads", "lease_reads", "mvcc", "watch", "lease", "backup"}
REVIEWED = Path(__file__).with_name("reviewed.tsv")
WITHOUT_CONTROLLER = {"api", "end_to_end", "election"}
"""Their actions read only the object that they write."""


def list_assumed(spec: Specification) -> set[Hypothesis]:
    return {*list_hypotheses(spec), *spec.list_own_hypotheses()}


@pytest.mark.parametrize("name", TABLES)
def test_what_a_specification_omits_was_read_again_since_it_changed(name: str) -> None:
    """No program can tell whether these sentences are true, and a new symbol or guard is what makes them false."""
    spec = catalogue.load(name)
    guards = [f"{action.name}.{guard}" for action in spec.actions.values() for guard in action.guards]
    digest = f"{crc32(' '.join(sorted([*guards, *(symbol.name for symbol in spec.symbols)])).encode()):08x}"
    assert f"{name}\t{digest}" in REVIEWED.read_text().splitlines(), (
        f"the symbols or guards of {name} have changed. Correct what its docstring, models/scope/, models/coverage.toml and"
        f" conformance/systems/refinements.toml say that it omits. Then set its digest in {REVIEWED} to {digest}"
    )


# ---- fields


def get_struct(type_: Type) -> Type:
    return type_ if type_.element is None else get_struct(type_.element)


def list_undecided(type_: Type, paths: Collection[str], prefix: str = "") -> Iterator[str]:
    for name, field in type_.fields.items():
        path = prefix + name
        if path in paths:
            continue
        if any(other.startswith(f"{path}.") for other in paths):
            yield from list_undecided(get_struct(field.type), paths, f"{path}.")
        else:
            yield path


def has_field(type_: Type, path: str) -> bool:
    name, _, rest = path.partition(".")
    return name in type_.fields and (not rest or has_field(get_struct(type_.fields[name].type), rest))


def list_decided(name: str, type_: str) -> set[str]:
    return {path for entry in list_entries(name) if entry.type == type_ for path in entry.paths}


def test_each_specification_of_kubernetes_has_tables() -> None:
    assert TABLES.keys() == {*catalogue.NAMES} - OF_ETCD
    assert READS.keys() == {*catalogue.NAMES} - OF_ETCD - WITHOUT_CONTROLLER


@pytest.mark.parametrize("name", TABLES)
def test_each_field_has_an_entry(name: str) -> None:
    missing = {type_: [*list_undecided(type_named(type_), list_decided(name, type_))] for type_ in TABLES[name]}
    assert {type_: paths for type_, paths in missing.items() if paths} == {}


@pytest.mark.parametrize("name", TABLES)
def test_each_entry_is_a_field_with_one_meaning(name: str) -> None:
    entries = [*list_entries(name)]
    fields = [(entry.type, path) for entry in entries for path in entry.paths]
    assert [(type_, path) for type_, path in fields if not has_field(type_named(type_), path)] == []
    assert [path for _, path in fields if path in ("metadata", "spec", "status")] == []
    modelled = {(entry.type, path) for entry in entries if entry.row is MODELLED for path in entry.paths}
    assert modelled
    irrelevant = [entry for entry in entries if isinstance(entry.row, Irrelevant)]
    assert modelled & {(entry.type, path) for entry in irrelevant for path in entry.paths} == set()


@pytest.mark.parametrize("name", TABLES)
def test_a_hypothesis_that_excludes_a_field_is_assumed(name: str) -> None:
    rows = {entry.row for entry in list_entries(name) if isinstance(entry.row, Hypothesis)}
    assert rows <= list_assumed(catalogue.load(name))


@pytest.mark.parametrize("name", ["scheduling", "filters", "conditional_binding", "control_plane"])
def test_the_scheduler_dismisses_no_field_as_a_matter_of_placement(name: str) -> None:
    assert [entry for entry in list_entries(name) if entry.row is PLACEMENT] == []


def test_a_new_field_is_noticed() -> None:
    job = type_named("batch.v1.Job")
    spec = job.fields["spec"].type
    newer = replace(spec, fields={**spec.fields, "gang": Field("gang", type_named("bool"))})
    job = replace(job, fields={**job.fields, "spec": Field("spec", newer)})
    assert [*list_undecided(job, list_decided("job", "batch.v1.Job"))] == ["spec.gang"]


# ---- guards


@pytest.mark.parametrize("name", READS)
def test_each_guard_that_reads_the_store_has_a_cache_or_a_hypothesis(name: str) -> None:
    spec = catalogue.load(name)
    assert list_stored(name) <= {symbol.name for symbol in spec.symbols}
    assert list_unexplained_reads(spec) == []
    listed = Counter(guard for words in READS[name].values() for guard in list_paths(words))
    assert listed == Counter(guard for guard in list_reads(spec) if spec.find_hypothesis(guard) is None)
    assert {row for row in READS[name] if isinstance(row, Hypothesis)} <= list_assumed(spec)


@pytest.mark.parametrize("name", READS)
def test_an_observation_writes_nothing(name: str) -> None:
    for guard in list_paths(READS[name].get(Reason.OBSERVATION, "")):
        action = catalogue.load(name).actions[guard.partition(".")[0]]
        assert list_stored(name).isdisjoint(symbol.name for symbol in action.updates)


def list_undoing_actions(spec: Specification, guard: str) -> list[str]:
    """Return the actions that can make a true guard false, unless the API server rejects the write from then on."""
    action = spec.actions[guard.partition(".")[0]]
    accepts = conjunction(*(formula for label, formula in action.guards.items() if f"{action.name}.{label}" in spec.assumed))
    return list_falsifying(spec, action, spec.guard(guard)) and list_falsifying(spec, action, accepts >> spec.guard(guard))


def list_falsifying(spec: Specification, action: Action, formula: Formula) -> list[str]:
    """Return the actions of which Z3 does not prove that they keep a formula about the parameters of one action true."""
    variables = {parameter: Variable(f"its_{parameter.name}", parameter.sort) for parameter in action.parameters}

    def stays(*arguments):
        *values, after = arguments
        instance = substitute(formula, dict(zip(variables, values, strict=True)))
        return instance >> after(instance)

    claim = Property("stays", Kind.STEP, "", tuple(variables.values()), stays)
    prover = Prover({spec.name: replace(spec, properties={**spec.properties, "stays": claim})})
    changing = [name for name, other in spec.actions.items() if not other.updates.keys().isdisjoint(symbols_of(formula))]
    return [name for name in changing if prover(Task(spec.name, f"{name}: stays")).status is not Status.PROVED]


@pytest.mark.parametrize("name", [name for name, rows in READS.items() if Reason.FINAL in rows])
def test_what_is_called_final_is_never_undone(name: str) -> None:
    undone = {guard: list_undoing_actions(catalogue.load(name), guard) for guard in list_paths(READS[name][Reason.FINAL])}
    assert {guard: actions for guard, actions in undone.items() if actions} == {}


def test_a_guard_that_can_be_undone_is_not_final() -> None:
    removals = ["remove_unbound", "confirm", "force_delete", "remove_misreported", "remove_late"]
    assert list_undoing_actions(catalogue.load("kubelets"), "observe.exists") == removals


def test_a_guard_without_its_hypothesis_is_noticed() -> None:
    spec = catalogue.load("ownership")
    assert explain_read(spec, "end_orphaning.graph_is_current").name == "dependents_observed"
    action = spec.actions["end_orphaning"].copy()
    action.assumes.clear()
    unexplained = list_unexplained_reads(replace(spec, actions=spec.actions | {action.name: action}))
    assert unexplained == ["ownership.end_orphaning.graph_is_current"]


def test_a_guard_that_is_no_longer_assumed_is_noticed() -> None:
    spec = catalogue.load("kubelets")
    assumed = [guard for guard in spec.assumed if guard != "create.name_is_free"]
    assert list_unexplained_reads(replace(spec, assumed=assumed)) == ["kubelets.create.name_is_free"]
