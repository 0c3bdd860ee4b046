"""Cases on real programs: the release agrees, a fork with a bug does not, and a run that was too late is not recorded."""

import shutil
import sys
from functools import partial
from pathlib import Path

import pytest

from kubeproof.conformance.conform.campaign import ComponentUnderTest
from kubeproof.conformance.conform.components import COMPONENTS
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.corpus.case import Case, Delete, Recording, Refuse
from kubeproof.conformance.systems.kubernetes.corpus.comparing import compare_with_reference
from kubeproof.conformance.systems.kubernetes.corpus.files import encode_recordings
from kubeproof.conformance.systems.kubernetes.corpus.reference import USUAL_CLOCK, play
from tests.conformance.conform.corpus.cases import CONTAINERS, create, create_workload, make_case

result = pytest.importorskip("kubeproof.conformance.conform.corpus.result", exc_type=ImportError)
recorder = pytest.importorskip("kubeproof.conformance.conform.corpus.recorder", exc_type=ImportError)
stage = pytest.importorskip("kubeproof.conformance.conform.corpus.stage", exc_type=ImportError)

MISSING = [name for name in ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler") if not shutil.which(name)]
pytestmark = [
    pytest.mark.long,
    pytest.mark.xdist_group("processes"),
    pytest.mark.skipif(bool(MISSING), reason=f"no {MISSING}: install kubernetes-server and etcd from conda-forge"),
]
FORK = Path(__file__).parents[1] / "fork.py"
ON_REFERENCE = recorder.Programs(reference=result.RECORDED)
SIZE = {"cpu": "2", "memory": "1Gi", "pods": "10"}
NODE = create("Node", "zzns-n1", status={"allocatable": SIZE, "capacity": SIZE})
CLAIM = {"accessModes": ["ReadWriteOnce"], "storageClassName": "zzns-class"}


def record(cases, programs, step_s):
    """Return a recording of each case. A busy machine may spoil a run, which the recorder then says."""
    recordings = {}
    for _ in range(5):
        lacking = [case for case in cases if case.name not in recordings]
        found = [*recorder.record_cases(lacking, programs, Limits(), step_s=step_s)]
        recordings |= {run.name: run for run in found if isinstance(run, Recording)}
    assert len(recordings) == len(cases), found
    return recordings


def test_the_real_control_plane_agrees_on_refusals_events_and_metrics():
    running = {"phase": "Running", "startTime": "{seconds ago 900}"}
    running["conditions"] = [{"type": "Ready", "status": "True", "lastTransitionTime": "{seconds ago 800}"}]
    busy = {"labels": {"app": "web"}, "annotations": {"kubeproof.io/usage": "cpu=1500m"}}
    target = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web"}
    scaling = [
        create_workload("ReplicaSet", 1),
        create("Pod", "a", busy, spec={"containers": CONTAINERS}, status=running),
        create("HorizontalPodAutoscaler", "web", spec={"maxReplicas": 2, "scaleTargetRef": target}),
    ]
    workload = create_workload("StatefulSet", 1)
    cases = [
        Case("scaled", "autoscalers", [scaling]),
        Case("refused", "statefulset", [[workload, Refuse("CREATE.pods", lasts=True)]]),
        Case("free", "statefulset", [[workload], [Delete("Pod", "web-0")]]),
    ]
    recordings = record(cases, recorder.Programs(), 8)
    first = {name: recording.observations[0] for name, recording in recordings.items()}
    assert first["scaled"].changes["ReplicaSet/web"]["spec"]["replicas"] == 2
    assert first["refused"].events == ["StatefulSet Warning FailedCreate"]
    assert [observation.created["Pod"] for observation in recordings["free"].observations] == [1, 1]
    assert [compare_with_reference(recordings[name], result.RECORDED) for name in ("refused", "free")] == [[], []]


def test_a_scheduler_gets_the_binder_of_the_reference():
    actions = [
        NODE,
        create("StorageClass", "zzns-class", provisioner="example.com/disk", volumeBindingMode="WaitForFirstConsumer"),
        create("PersistentVolume", "zzns-v1", spec=CLAIM | {"capacity": {"storage": "1Gi"}, "hostPath": {"path": "/data"}}),
        create("PersistentVolumeClaim", "data", spec=CLAIM | {"resources": {"requests": {"storage": "1Gi"}}}),
        create(
            "Pod",
            "a",
            spec={"containers": CONTAINERS, "volumes": [{"name": "a", "persistentVolumeClaim": {"claimName": "data"}}]},
        ),
    ]
    recording = record([Case("bound", "scheduler-volumes", [actions])], ON_REFERENCE._replace(controller_manager=()), 8)["bound"]
    assert recording.observations[0].changes["Pod/a"]["spec"]["nodeName"] == "zzns-n1"
    assert compare_with_reference(recording, result.RECORDED) == []


@pytest.mark.parametrize(("bug", "verdict"), [("Release", Verdict.HOLDS), ("LostFinalizer", Verdict.VIOLATED)])
def test_a_fork_with_a_bug_is_violated_and_the_release_holds(bug, verdict, monkeypatch, tmp_path):
    monkeypatch.setattr(result, "record_cases", partial(recorder.record_cases, step_s=4))
    actions = [
        create("ConfigMap", "a", {"finalizers": ["example.com/keep"]}),
        Delete("ConfigMap", "a", {"propagationPolicy": "Orphan"}),
    ]
    case = Case("orphaning", "collector", [actions])
    recording = Recording(case.name, case.family, case.steps, "zzns", [USUAL_CLOCK[0]], [*play(case, result.RECORDED)])
    (tmp_path / "case.jsonl").write_bytes(encode_recordings([recording], "v1.34.3"))
    subject = ComponentUnderTest(
        COMPONENTS["controller-manager"], (sys.executable, "-IS", str(FORK), bug, "kube-controller-manager")
    )
    options = Options(release="1.34", out=str(tmp_path))
    found = result.check_cases(result.Selection(str(tmp_path / "case.jsonl")), subject, options, Limits())
    assert found.verdict is verdict, found.message
    assert ("case orphaning: step 0: ConfigMap/a" in found.message) is (verdict is Verdict.VIOLATED)


def test_a_case_is_not_recorded_if_its_writes_were_delayed(monkeypatch):
    monkeypatch.setattr(stage, "DELAY_MAX_S", 0)
    [found] = recorder.record_cases([make_case("late")], ON_REFERENCE, Limits(), step_s=1)
    assert isinstance(found, recorder.Unrecorded)  # A busy machine may give another reason first.


def test_the_cases_of_a_program_that_exits_are_not_recorded():
    [found] = recorder.record_cases([make_case("lost")], ON_REFERENCE._replace(controller_manager=("false",)), Limits())
    assert "has exited with code 1" in found.reason
    assert found.loss is recorder.Loss.NO_START
