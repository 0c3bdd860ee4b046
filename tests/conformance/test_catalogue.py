"""Every row of the catalogue names code that is there, and no two rows use a name twice."""

from collections import Counter
from importlib import import_module

import pytest

from kubeproof.conformance.catalogue import (
    MAPS,
    MODELS,
    SIMULATIONS,
    SUBJECTS,
    load_formats,
    load_known_bugs,
    load_mappings,
    load_model_factory,
    load_simulation,
)
from kubeproof.conformance.run.reading.format import Format
from kubeproof.models.catalogue import NAMES


@pytest.mark.parametrize("name", MODELS)
def test_models_can_be_made(name: str) -> None:
    assert callable(load_model_factory(name))


@pytest.mark.parametrize("name", MAPS)
def test_maps_are_of_the_specification_that_they_are_listed_under(name: str) -> None:
    assert name in NAMES
    assert {mapping.specification.name for mapping in load_mappings(name)} == {name}


def test_formats_are_recognised_by_one_row_each() -> None:
    assert {row.name for row in load_formats()} >= {"run", "etcd-raft", "etcd-answers"}
    header = b'{"kubeproof":"run","version":1,"system":"raft"}'
    rows = [row for row in load_formats() if isinstance(row, Format) and row.recognises(header)]
    assert [(row.name, row.system) for row in rows] == [("run", "raft")]


@pytest.mark.parametrize("name", SIMULATIONS)
def test_simulations_can_be_run_and_repeated(name: str) -> None:
    simulation = load_simulation(name)
    assert callable(simulation.simulate)
    assert simulation.remake({}) is None


def test_names_are_unique() -> None:
    modules = [import_module(f"kubeproof.{module}") for subject in SUBJECTS for module in subject.bugs]
    bugs = [name for module in modules for name in module.KNOWN_BUGS]
    models = [subject.name for subject in SUBJECTS if subject.model]
    simulations = [subject.name for subject in SUBJECTS if subject.simulation]
    for names in (bugs, models, simulations):
        assert [name for name, times in Counter(names).items() if times > 1] == []
    assert load_known_bugs().keys() == {*bugs}
