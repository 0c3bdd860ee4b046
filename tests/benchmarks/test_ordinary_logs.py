"""The figures of benchmarks/ordinary_logs, on a small recording of the reference in the place of a real one."""

import gc
import json
import re

import pytest

from benchmarks.ordinary_logs.__main__ import main
from benchmarks.ordinary_logs.applications import load_applications
from benchmarks.real_logs.recording import SNAPSHOTS, SUMMARY, require_releases
from benchmarks.wrong_writes.mutations import ACCOUNT, list_mutants
from kubeproof.conformance.conform.generated.grammar import build_strategy
from kubeproof.conformance.run.results.result import InvalidInput
from tests.conformance.systems.kubernetes.logs.audited import AuditedCluster, list_objects, write_log


@pytest.fixture
def run(tmp_path, monkeypatch):
    monkeypatch.setattr(gc, "freeze", lambda: None)

    def run_with(*options):
        monkeypatch.setattr("sys.argv", ["ordinary_logs", str(tmp_path), *options])
        return main()

    return run_with


@pytest.fixture
def cluster():
    cluster = AuditedCluster()
    cluster.roll_out("web")
    for event in cluster.events:
        event["user"] = {"username": ACCOUNT + event["userAgent"].rpartition("/")[2]}
    return cluster


def save_recording(cluster, parent):
    folder = parent / "ordinary-1"
    folder.mkdir()
    write_log(folder / "audit.log", cluster.events)
    lease = {
        "apiVersion": "coordination.k8s.io/v1",
        "kind": "Lease",
        "metadata": {"namespace": "kube-system", "name": "kube-scheduler", "uid": "1", "resourceVersion": "1"},
        "spec": {"renewTime": cluster.events[0]["stageTimestamp"]},
    }
    for name in SNAPSHOTS:
        (folder / name).write_text(json.dumps({"kind": "List", "items": [lease, *list_objects(cluster)]}))
    (folder / SUMMARY).write_text('{"version": "v1.36.3"}')


def test_a_right_log_is_reproduced_and_its_wrong_pieces_are_counted(cluster, run, tmp_path, capsys):
    save_recording(cluster, tmp_path)
    assert run("--wrong", "3") == 0
    printed = capsys.readouterr().out
    writes = sum(event["userAgent"] != "kubectl" for event in cluster.events)
    assert printed.splitlines()[0].endswith(", on Kubernetes 1.36.3")
    assert f"The reference reproduces {writes} of {writes} writes." in printed
    for form in "with a snapshot", "without a snapshot":
        found = printed.count(f"\t{form}: violated\t")
        assert re.search(f"^wrong pieces {form}: .*{found} of 3 violated", printed, re.MULTILINE), printed


def test_a_wrong_write_lowers_the_figure_and_is_named(cluster, run, tmp_path, capsys):
    position, mutant = max(list_mutants(cluster.events)["image of a ReplicaSet's pod"].items())
    cluster.events[position:] = [mutant.event]
    save_recording(cluster, tmp_path)
    assert run() == 1
    printed = capsys.readouterr().out
    reproduced, compared = map(int, re.search(r"reproduces (\d+) of (\d+)", printed).groups())
    assert reproduced == compared - 1
    assert f"audit.log:{position + 1}: unexplained: " in printed


def test_a_folder_of_binaries_must_have_all_components(run, tmp_path):
    (tmp_path / "kube-apiserver").touch()
    with pytest.raises(InvalidInput, match="expected a folder that contains kube-controller-manager"):
        run("--kubernetes", str(tmp_path))


def test_a_component_must_name_its_release(tmp_path):
    log = tmp_path / "audit.log"
    log.write_text('{"userAgent":"kube-scheduler/v1.36.3 (linux/amd64)"}')
    require_releases(log)
    log.write_text('{"userAgent":"kube-scheduler/v0.0.0 (linux/amd64)"}')
    with pytest.raises(InvalidInput, match="expected its release in its user agent"):
        require_releases(log)


def test_all_moves_have_their_parts():
    for family in load_applications():
        for move in *family.first, *family.moves:
            build_strategy(family, move).validate()
