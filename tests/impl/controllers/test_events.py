"""The Events that `kubectl describe` shows for workloads and claims."""

import pytest

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.reports import BURST
from kubeproof.impl.controllers import all_controllers
from kubeproof.impl.controllers.events import with_events
from kubeproof.impl.controllers.job import JOB
from kubeproof.impl.controllers.job_pods import FINALIZER
from tests.impl.controllers.bench import PATHS, Bench, names, new_image, template, workload
from tests.impl.syncs import SELECTOR, TEMPLATE, make, make_pod, sync

CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}


@pytest.fixture
def bench() -> Bench:
    return Bench(*all_controllers())


def test_rollout(bench: Bench) -> None:
    bench.create("Deployment", "web", spec=workload(replicas=1))
    (old,), (pod,) = names(bench.all("ReplicaSet")), names(bench.all("Pod"))
    bench.patch("Deployment", "web", new_image("app:2"))
    (new,) = {*names(bench.all("ReplicaSet"))} - {old}
    steps = [f"up replica set {old} from 0 to 1", f"up replica set {new} from 0 to 1", f"down replica set {old} from 1 to 0"]
    assert bench.events("Deployment") == [f"ScalingReplicaSet: Scaled {each}" for each in steps]
    assert {f"SuccessfulCreate: Created pod: {pod}", f"SuccessfulDelete: Deleted pod: {pod}"} < {*bench.events("ReplicaSet")}


@pytest.mark.parametrize("kind", ["ReplicaSet", "StatefulSet"])
def test_a_repeated_failure_is_counted(bench: Bench, kind: str) -> None:
    bench.create(kind, "web", spec=workload(template=template(priorityClassName="missing")))
    (event,) = bench.all("Event")
    assert (event["type"], event["reason"], event["involvedObject"]["kind"]) == ("Warning", "FailedCreate", kind)
    assert "no PriorityClass with name missing" in event["message"]
    assert event["count"] > 1


def test_a_pod_that_exists_already_is_no_failure(bench: Bench) -> None:
    bench.create("Pod", "web-0", spec=template()["spec"])
    bench.create("StatefulSet", "web", spec=workload())
    assert bench.events("StatefulSet") == []


def test_a_terminating_claim_fails_the_creation_of_its_pod(bench: Bench) -> None:
    claim = {"metadata": {"name": "data-web-0", "finalizers": ["example.com/hold"]}, "spec": CLAIM}
    bench.send("POST", PATHS["PersistentVolumeClaim"], claim)
    bench.delete("PersistentVolumeClaim", "data-web-0")
    bench.create("StatefulSet", "web", spec=workload(volumeClaimTemplates=[{"metadata": {"name": "data"}, "spec": CLAIM}]))
    failure = "FailedCreate: Create Pod web-0 in StatefulSet web failed error: the claim data-web-0 is being deleted"
    assert bench.events("StatefulSet") == [failure]


def test_a_flood_is_dropped(bench: Bench) -> None:
    bench.create("ReplicaSet", "web", spec=workload(replicas=BURST + 5))
    assert len(bench.events("ReplicaSet")) == BURST


@pytest.mark.parametrize(("image", "end"), [("done", "Completed"), ("fails", "BackoffLimitExceeded")])
def test_job(bench: Bench, image: str, end: str) -> None:
    bench.create("Job", "once", spec={"template": template(image, restartPolicy="Never"), "backoffLimit": 0, "suspend": True})
    bench.patch("Job", "once", {"spec": {"suspend": False}})
    assert [each.partition(":")[0] for each in bench.events("Job")] == ["Suspended", "SuccessfulCreate", "Resumed", end]
    assert {each["count"] for each in bench.all("Event")} == {1}


def test_a_job_is_resumed_even_if_its_new_start_time_is_rejected(bench: Bench) -> None:
    bench.create("Job", "once", spec={"template": template(restartPolicy="Never")})
    status = {"status": {"conditions": [{"type": "Suspended", "status": "False"}]}}
    bench.patch("Job", "once", status, "/status")
    assert "Resumed: Job resumed" in bench.events("Job")


@pytest.mark.parametrize("accepted", [0, 1])
def test_a_suspension_is_reported_once_whichever_write_fails(accepted: int) -> None:
    spec = {"suspend": True, "parallelism": 1, "backoffLimit": 6, "selector": SELECTOR, "template": TEMPLATE}
    job = make("Job", spec=spec | {"completions": 2})
    pod = make_pod(state="succeeded", owner=job, metadata={"finalizers": [FINALIZER]})
    first = Response(200, sync(JOB, job, pod).select("PUT")[0])
    done = sync(with_events(JOB), job, pod, fails={"PUT": [*[first] * accepted, 403]})
    assert (len(done.select("PUT")), done.reasons) == (accepted + 1, ["Suspended"])


@pytest.mark.parametrize(("name", "reason"), [("", "FailedBinding"), ("fast", "ProvisioningFailed")])
def test_a_claim_says_what_it_waits_for(bench: Bench, name: str, reason: str) -> None:
    bench.create("PersistentVolumeClaim", "data", spec=CLAIM | {"storageClassName": name})
    assert [each["reason"] for each in bench.all("Event")] == [reason]


def test_objects_of_one_name_have_events_of_their_own(bench: Bench) -> None:
    bench.send("POST", PATHS["ReplicaSet"], {"metadata": {"name": "web"}, "spec": workload()})
    bench.create("StatefulSet", "web", spec=workload())
    assert len(bench.events("ReplicaSet")) == len(bench.events("StatefulSet")) == 1
