"""Each failure has one name, which every command takes if it can model that failure, and otherwise refers to one that can."""

import json
from collections import Counter

import pytest
from click.testing import CliRunner

import kubeproof
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.interactive.page.site import list_settings
from kubeproof.conformance.manifests.model.events import EVENTS, name_event, parse_event
from kubeproof.conformance.manifests.reading.accepted import Acceptance
from kubeproof.conformance.outages.inputs import failures as outages
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.failures import (
    FAILURES,
    MANIFESTS,
    OUTAGES,
    SEARCH,
    SIMULATION,
    SWEEP,
    Engine,
    list_failures,
    name_failure,
)
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.conformance.sweep.faults import KINDS as SWEPT
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults as searched
from kubeproof.conformance.systems.kubernetes.simulation.plan import make_cluster_plan
from kubeproof.impl.control_plane.faults import FAULTS as SIMULATED

READERS = {
    MANIFESTS: lambda name, _: parse_event(name)[-1].name,
    OUTAGES: lambda name, argument: outages.read_kind(f"{name} {argument}", ("failures", 0)).name,
    SEARCH: lambda name, _: load("failover", [f"fault={name}"]).options.get("fault", searched.CRASH),
    SIMULATION: lambda name, _: make_cluster_plan(faults=[name]).faults[0],
    SWEEP: lambda name, _: load("sweep", [f"fault={name}"]).options["fault"],
}


@pytest.mark.parametrize(
    ("engine", "ids"), [(OUTAGES, outages.KINDS), (SEARCH, searched.KINDS), (SIMULATION, SIMULATED), (SWEEP, SWEPT)]
)
def test_the_table_has_exactly_the_failures_of_each_engine(engine, ids):
    assert {kind.ids[engine] for kind in list_failures(engine)} == {*ids}


def list_spellings(kind):
    """Return the name of a failure with its aliases. An id that two failures share belongs to the first."""
    ids = [id_ for engine, id_ in kind.ids.items() if name_failure(engine, id_) == kind.name]
    return sorted({kind.name, *ids, *kind.other_aliases})


def test_a_spelling_means_one_failure():
    counts = Counter(spelling for kind in FAILURES for spelling in list_spellings(kind))
    assert [spelling for spelling, count in counts.items() if count > 1] == []


@pytest.mark.parametrize("engine", Engine)
def test_a_command_takes_every_spelling_or_names_the_commands_that_do(engine):
    for kind in FAILURES:
        for spelling in list_spellings(kind):
            if engine in kind.ids:
                assert READERS[engine](spelling, kind.argument) == kind.ids[engine]
            elif not (engine is MANIFESTS and spelling in EVENTS):
                with pytest.raises(InvalidInput, match=f"cannot model {kind.name},") as raised:
                    READERS[engine](spelling, "")
                assert all(line in str(raised.value) for line in kind.list_command_lines())


@pytest.mark.parametrize("engine", Engine)
def test_a_typo_gets_the_name_and_no_alias(engine):
    name = "machine_loss" if engine is SWEEP else "node_loss"
    with pytest.raises(InvalidInput, match=f"did you mean {name}"):
        READERS[engine](name.replace("_", "-"), "")


def test_an_event_is_printed_with_the_names_of_its_failures():
    assert name_event("upgrade+failover,node_loss") == "upgrade+crash,node_loss"


def test_people_read_the_name_and_programs_the_id():
    words = ["simulate", "etcd", "--faults", "machine_loss", "--jobs", "1"]
    assert "machine_loss" in CliRunner().invoke(cli, [*words, "-v"]).stdout
    assert json.loads(CliRunner().invoke(cli, [*words, "--json"]).stdout)["faults"] == ["machine_crash"]


@pytest.mark.parametrize("spelling", ["crash", "failover"])
def test_a_violation_is_accepted_under_each_spelling_of_its_event(spelling):
    acceptance = Acceptance("available", "known", f"drain+{spelling}")
    assert acceptance.covers("available", "drain+failover", [])
    assert not acceptance.covers("available", "drain", [])


def test_a_search_from_the_page_for_stepping_names_its_faults():
    start = kubeproof.step("failover", fault="node")
    assert "fault=node_loss" in start.find("two_leaders", budgets={"faults": 0, "delays": 0, "deletions": 0}).message


def test_the_page_for_stepping_offers_the_names():
    [setting] = [setting for setting in list_settings(load("failover", ["fault=node"])) if setting.name == "fault"]
    assert setting.value == "node_loss"
    assert {*setting.choices} <= {"none", *[kind.name for kind in list_failures(SEARCH)]}
