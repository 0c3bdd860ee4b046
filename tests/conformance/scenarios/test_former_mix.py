"""Files that were stored for the former mix of releases, or for an earlier model, open in today's reference."""

import gzip
import json
from pathlib import Path

import pytest

import kubeproof
from kubeproof.conformance.commands.configuration import read_project, read_release
from kubeproof.conformance.commands.options import list_assignments
from kubeproof.conformance.interactive.runs import open_run
from kubeproof.conformance.operators.plan import read_plan
from kubeproof.conformance.outages.inputs.reading import read_spec
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.scenarios.explore import explore
from kubeproof.conformance.scenarios.replay import replay, restore_path
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.conformance.systems.kubernetes.simulation.simulate import run_into

STORED = Path(__file__).with_name("stored")
"""Counterexamples that earlier versions of kubeproof have written. Never write them anew."""
BUG = "system: control-plane\noptions: {cluster: two-holders}\nbugs: [version_never_required]\nexpected: violated\n"
CONFIGURATION = """
release = "mixed"
manifests = [{files = ["web.yaml"], release = "mixed"}]
simulate = [{system = "cluster", release = "mixed"}]
conform.cluster = [{kubeconfig = "config", release = "mixed"}]
explore = [
    {scenarios = ["failover"], set = ["release=mixed", "fault=pause"]},
    {scenarios = ["failover"], set = {release = "mixed", fault = "pause"}},
]
"""


@pytest.fixture(autouse=True)
def _work_in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


def unpack(name, *, names_mix=True):
    first, *events = gzip.decompress((STORED / f"{name}.ndjson.gz").read_bytes()).decode().splitlines()
    header = json.loads(first)
    if not names_mix:
        assert header["options"].pop("release") == "mixed"
    Path("run.ndjson").write_text("\n".join([json.dumps(header), *events, ""]))
    return "run.ndjson"


@pytest.mark.parametrize("names_mix", [True, False])
@pytest.mark.parametrize(("name", "release"), [("api-lost-update", "1.36"), ("controller-stale-job", "1.34")])
def test_a_run_replays_in_the_first_real_release_that_has_its_steps(name, release, names_mix):
    path = unpack(name, names_mix=names_mix)
    result = replay(path, Limits())
    assert (result.verdict, result.details.release) == ("holds", release)
    assert len(restore_path(path)[1]) == result.details.steps
    assert open_run(path)


def test_a_step_that_no_real_release_has_is_named_with_the_reason():
    result = replay(unpack("controller-unseen-pod"), Limits())
    assert (result.verdict, result.details.line) == ("violated", 5)
    assert result.message.endswith(
        "saved for a former mix of releases, and neither Kubernetes 1.36 nor 1.34 repeats its step"
        ' "all informers have observed all writes"'
    )


def test_the_text_of_a_replay_has_the_step_and_the_reason():
    text = kubeproof.replay(unpack("controller-unseen-pod")).text
    assert 'neither Kubernetes 1.36 nor 1.34 repeats its step "all informers have observed all writes"' in " ".join(text.split())


@pytest.fixture
def short_simulations(monkeypatch):
    monkeypatch.setattr(run_into, "__defaults__", (6,))  # the seconds in which the users work


@pytest.mark.usefixtures("short_simulations")
def test_a_simulation_replays_in_the_second_stand_in_and_its_result_says_that_it_is_fenced():
    options = {"system": "cluster", "nodes": 1, "masters": 1, "release": "1.34", "fenced": True, "out": "run.ndjson"}
    assert "fenced leaders" in kubeproof.simulate(**options).text
    first, _, events = Path("run.ndjson").read_text().partition("\n")
    header = json.loads(first)
    del header["options"]["release"], header["options"]["fenced"]
    Path("run.ndjson").write_text(f"{json.dumps(header)}\n{events}")
    result = replay("run.ndjson", Limits())
    assert (result.verdict, result.details.release) == ("holds", "1.34")


@pytest.mark.usefixtures("short_simulations")
def test_a_difference_has_the_progress_of_the_stand_in_that_got_furthest():
    kubeproof.simulate(system="cluster", nodes=1, masters=1, fenced=True, out="run.ndjson")
    first, *events = Path("run.ndjson").read_text().splitlines()
    header = json.loads(first)
    del header["options"]["release"], header["options"]["fenced"]
    Path("run.ndjson").write_text("\n".join([json.dumps(header), *events[:100], *events[101:], ""]))
    details = replay("run.ndjson", Limits()).details
    assert (details.line, details.events) == (102, 100)


def test_a_step_that_only_an_earlier_model_had_is_a_difference_and_no_invalid_input():
    result = replay(unpack("earlier-failover"), Limits())
    assert result.verdict == "violated"
    assert result.details.line > 1
    assert "mix" not in result.message


def test_a_number_of_a_step_without_an_event_is_not_dropped():
    path = Path(unpack("api-lost-update"))
    first, _, events = path.read_text().partition("\n")
    header = json.loads(first)
    header["options"]["way"].append(999)
    path.write_text(f"{json.dumps(header)}\n{events}")
    assert replay(str(path), Limits()).details.field.startswith("options.way[")


@pytest.mark.parametrize(
    ("text", "count"),
    [
        ("release: mixed\ndistinct: [{size: {}, states: 4}]", 4),
        ("distinct: [{size: {}, states: 4, release: mixed}]", 4),
        ("distinct: [{size: {}, states: 4, release: mixed}, {size: {}, states: 5, since: 1.34}]", 5),
    ],
)
def test_a_scenario_of_the_mix_is_of_the_default_release(text, count):
    Path("own.yaml").write_text(BUG + text)
    scenario = load("own.yaml")
    assert (scenario.find_release(), scenario.get_pinned_count()) == ("1.36", count)


@pytest.mark.parametrize(("states", "warns"), [(171, False), (170, True)])
def test_a_users_count_of_kubernetes_only_warns(states, warns):
    scenario = {"system": "failover", "size": {"deletions": 1}, "distinct": [{"size": {}, "states": states}]}
    Path("own.yaml").write_text(json.dumps(scenario))
    found = kubeproof.explore("own.yaml", jobs=1)
    assert (found.verdict, found.distinct) == ("holds", 171)
    assert ("WARNING  expected 170 states at this size, got 171" in found.text) is warns


def test_a_shipped_count_of_kubernetes_still_fails(monkeypatch):
    monkeypatch.setattr("kubeproof.conformance.scenarios.scenario.Scenario.get_pinned_count", lambda _: 170)
    assert explore("failover", [], Limits()).verdict == "violated"


def test_a_configuration_of_the_mix_names_no_release_and_keeps_its_fencing():
    Path("kubeproof.toml").write_text(CONFIGURATION)
    project = read_project(Path())
    [manifests] = project.manifests
    [simulation] = project.simulate
    assert {entry.release for entry in (project, manifests, simulation, *project.conform.cluster, *project.explore)} == {None}
    assert [list_assignments(entry.settings) for entry in project.explore] == [["fault=pause"]] * 2
    assert simulation.fenced
    assert read_release(Path()) is None


def test_a_plan_and_a_description_of_the_mix_name_no_release():
    Path("plan.yaml").write_text("release: mixed\nsteps: [{create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}}]")
    assert read_plan("plan.yaml").release is None
    machines = "machines: {one: {runs: [etcd, kube-apiserver, kube-controller-manager, kube-scheduler, kubelet]}}"
    Path("own.yaml").write_text(f"release: mixed\n{machines}")
    assert read_spec(["own.yaml"], Limits()).plane.version.choice == choose_release(None)


def test_the_mix_cannot_be_selected():
    with pytest.raises(InvalidInput, match="expected a version of Kubernetes"):
        choose_release("mixed")
