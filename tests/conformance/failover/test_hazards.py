"""The hazards below the table, and in the notes of `manifests`, are those that `kubeproof explore failover` finds."""

import json
import shlex

import pytest

from kubeproof.conformance.failover.result import check_failover
from kubeproof.conformance.run.limits import Limits
from tests import commands
from tests.conformance.failover.search.files import make_workload, write_objects

pytestmark = pytest.mark.long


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
