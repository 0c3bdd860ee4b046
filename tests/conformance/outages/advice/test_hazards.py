"""The hazards below the table, and in the notes of `manifests`, are those that `kubeproof explore failover` finds."""

import json
import shlex

import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.manifests.planning import failover_hazards
from kubeproof.conformance.outages.advice import hazards as of_table
from kubeproof.conformance.outages.result import check_failover
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.workload_reduction.survey import (
    choose_states_max,
    read_saved,
    search_briefly,
    survey_hazards,
)
from kubeproof.impl.release import DEFAULT_RELEASE, SUPPORTED, Behaviour, Release
from tests import commands
from tests.conformance.failover_search.files import make_workload, write_objects
from tests.sampling import sample
from tests.timing import expire_after
from tools import surveys


def write_cluster(folder, failures, *objects):
    write_objects(folder / "app.yaml", *objects)
    path = folder / "cluster.yaml"
    path.write_text(f"zones: {{a: {{control-plane: 3, workers: 2}}}}\nworkloads: [app.yaml]\nfailures: [{failures}]\n")
    return str(path)


def list_hazards(path):
    return {result.details.failure: result.details.hazards for result in check_failover([path], Limits(), seeds=0)}


def test_each_failure_has_the_hazards_of_its_faults_and_a_command_that_reaches_them(tmp_path):
    rows = list_hazards(write_cluster(tmp_path, "crash", make_workload("StatefulSet", "db", 1)))
    assert {row: [(hazard.id, hazard.workload) for hazard in hazards] for row, hazards in rows.items()} == {
        "etcd crashes on cp-1": [("deleted_replacement", "StatefulSet")],
        "kube-apiserver crashes on cp-1": [("deleted_replacement", "StatefulSet")],
        "kube-controller-manager crashes on cp-1": [],
        "kube-scheduler crashes on cp-1": [],
    }
    [hazard] = rows["etcd crashes on cp-1"]
    done = commands.run([*shlex.split(hazard.command)[1:], "--json", "--out", str(tmp_path)])
    assert [*json.loads(done.stdout)["searches"][0]["hazards"]] == ["deleted_replacement"]


def test_the_hazards_depend_on_the_workload_and_not_only_on_its_kind(tmp_path):
    deployment = make_workload("Deployment", "web", 2, strategy={"type": "Recreate"})

    def find_ids():
        return {hazard.id for hazard in list_hazards(write_cluster(tmp_path, "crash", deployment))["etcd crashes on cp-1"]}

    assert find_ids() == {"more_pods"}
    deployment["spec"]["template"]["spec"]["containers"][0]["ports"] = [{"containerPort": 80, "hostPort": 80}]
    assert find_ids() == {"more_pods", "overcommitted_node"}


def test_manifests_names_the_hazards_under_either_name_of_the_event(tmp_path):
    path = write_objects(tmp_path / "app.yaml", make_workload("StatefulSet", "db", 1))
    result = json.loads(commands.run(["manifests", path, "--event", "crash", "--json"]).stdout)
    assert (result["event"], result["verdict"]) == ("failover", "holds")
    assert any("deleted_replacement (StatefulSet db)" in note for note in result["notes"])
    assert "hazards_incomplete" not in result
    assert result["hazards_states_max"] == 1200


def test_a_result_without_hazards_names_the_states_after_which_their_search_stops(tmp_path):
    cluster = write_cluster(tmp_path, "node", make_workload("Deployment", "web", 1, strategy={"type": "Recreate"}))
    table = CliRunner().invoke(cli, ["failover", cluster, "--seeds", "0", "--jobs", "1", "-v"]).stdout
    assert "a quick search of at most 1,200 states" in table
    assert "a quick search found no hazard for your workloads" in table
    event = CliRunner().invoke(cli, ["manifests", str(tmp_path / "app.yaml"), "--event", "failover", "--jobs", "1"]).stdout
    assert "1,200 states" in event
    assert "--search" in event


def test_the_table_names_a_limit_that_has_stopped_the_search_and_keeps_the_saved_hazards(tmp_path, monkeypatch):
    def survey_without_time(owners, faults, release, _limits, **options):
        return survey_hazards(owners, faults, release, expire_after(checks=0), **options)

    monkeypatch.setattr(of_table, "survey_hazards", survey_without_time)
    unusual = make_workload("Deployment", "a", 1, strategy={"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}})
    cluster = write_cluster(tmp_path, "crash", unusual, make_workload("StatefulSet", "db", 1))
    page = tmp_path / "page.html"
    text = CliRunner().invoke(cli, ["failover", cluster, "--seeds", "0", "--report", str(page)]).stdout
    for output in (text, page.read_text()):
        assert "the search for hazards has stopped, so some may be missing: time limit of 0 s reached" in output
        assert "deleted_replacement" in output
    assert {result.details.hazards_incomplete for result in check_failover([cluster], Limits(), seeds=0)} == {
        "time limit of 0 s reached"
    }


@pytest.mark.parametrize("usual", [[], [make_workload("StatefulSet", "db", 1)]], ids=["none found", "some found"])
def test_manifests_says_that_a_limit_has_stopped_the_search_for_hazards(usual, tmp_path, monkeypatch):
    def survey_without_time(owners, faults, release, _limits):
        return survey_hazards(sorted(owners, key=lambda owner: owner.ref.name), faults, release, expire_after(checks=0))

    monkeypatch.setattr(failover_hazards, "survey_hazards", survey_without_time)
    unusual = make_workload("Deployment", "web", 1, strategy={"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}})
    path = write_objects(tmp_path / "app.yaml", *usual, unusual)
    page = tmp_path / "page.html"
    arguments = ["manifests", path, "--event", "failover", "--jobs", "1"]
    text = CliRunner().invoke(cli, [*arguments, "--report", str(page)]).stdout
    assert text.startswith("HAZARD" if usual else "HOLDS")
    for output in (text, page.read_text()):
        assert "the search for the hazards of a failover has stopped: time limit of 0 s reached" in " ".join(output.split())
    result = json.loads(CliRunner().invoke(cli, [*arguments, "--json"]).stdout)
    assert (result["verdict"], result["hazards_incomplete"]) == ("holds", "time limit of 0 s reached")


def test_the_usual_workloads_are_saved():
    assert surveys.list_usual_models() == [*read_saved()]


SAVED = [
    f"{number} {release} {fault}"
    for number, releases in enumerate(read_saved().values())
    for release, faults in releases.items()
    for fault in faults
]


@pytest.mark.parametrize("cell", sample(SAVED, ["0 1.36 partition", "2 1.34 crash"]))
def test_saved_hazards_are_those_of_the_search(cell):
    number, release, fault = cell.split()
    model, hazards = [*read_saved().items()][int(number)]
    assert [*search_briefly(model, fault, Release(release), choose_states_max(model))] == hazards[release][fault]


LATE_WRITES = {"partition", "apiserver", "etcd-leader"}
ALL = {"crash", *LATE_WRITES, "node"}


@pytest.mark.parametrize("release", SUPPORTED)
def test_the_usual_workloads_have_the_hazards_of_the_built_in_ones(release):
    """These are in the table of the manual. A node is overcommitted only if it is full, and an anti-affinity broken instead."""
    found = {}
    for model, hazards in read_saved().items():
        given = json.loads(model)["given"]
        for fault, ids in hazards[release].items():
            for id_ in ids:
                found.setdefault((given["kind"], id_), set()).add(fault)
    awaits_writes = release.has(Behaviour.OWN_WRITES_AWAITED)
    expected = {
        ("Deployment", "more_pods"): LATE_WRITES,
        ("Deployment", "broken_anti_affinity"): LATE_WRITES | ({"crash"} if release is Release.V1_34 else set()),
        ("Deployment", "exceeded_budget"): {"node"},
        ("StatefulSet", "deleted_replacement"): LATE_WRITES | {"node"},
        ("Job", "more_pods"): LATE_WRITES,
        ("Job", "repeated_work"): LATE_WRITES if awaits_writes else ALL,
        ("CronJob", "more_pods"): LATE_WRITES,
        ("CronJob", "unexpected_job"): None if release.has(Behaviour.EXISTING_JOBS_ADOPTED) else ALL,
        ("CronJob", "concurrent_jobs"): LATE_WRITES | {"crash"},
        ("CronJob", "repeated_work"): LATE_WRITES if awaits_writes else LATE_WRITES | {"node"},
    }
    if release is DEFAULT_RELEASE:  # `manifests` also asks about a paused leader, which leads to each of them.
        expected = {key: faults and faults | {"pause"} for key, faults in expected.items()}
    assert {key: found.get(key) for key in expected} == expected


def test_a_stateful_set_that_deletes_claims_has_the_hazards_of_the_built_in_one(tmp_path):
    claim = {
        "metadata": {"name": "data"},
        "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1"}}},
    }
    policy = {"whenScaled": "Delete"}
    db = make_workload("StatefulSet", "db", 1, volumeClaimTemplates=[claim], persistentVolumeClaimRetentionPolicy=policy)
    rows = list_hazards(write_cluster(tmp_path, "crash, node", db))
    assert all("missing_pod" in {hazard.id for hazard in hazards} for hazards in rows.values())


@pytest.mark.long
@pytest.mark.parametrize("release", ["1.33", "1.36"])
def test_the_command_repeats_the_named_release(tmp_path, release):
    path = write_cluster(tmp_path, "crash", make_workload("StatefulSet", "db", 1))
    results = check_failover([path], Limits(), seeds=0, release=release)
    hazard = next(hazard for result in results for hazard in result.details.hazards)
    assert f"--release {release}" in hazard.command
