"""Scripts that test the event handlers and requeues of controllers, so that a lost wake-up is found.

After each action here, only one watch or one requeue can trigger the next reconcile. If that is missing, the rule
`resync_changes_nothing` (rules/resyncs.py) finds the undone work. It is added to all scripts with controllers, so these list no
rules. A controller's own writes wake it too, and would hide a lost event. Therefore each action is a user's, and comes alone.

Each function in SCRIPTS builds one test case (../script.py).
"""

from collections.abc import Iterator

from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.rules.autoscalers import WEB
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    claim,
    claim_spec,
    managed_node,
    new_image,
    node,
    nth_pod,
    owner,
    pod,
    remove,
    report,
    report_mounts,
    scale,
    taint,
    template,
    uses,
    volume,
    workload,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Action,
    Converge,
    Decide,
    Fail,
    Name,
    Script,
    Send,
    Wait,
    create,
    delete,
    patch,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.scripts.cloud import UNINITIALIZED, cloud_has, make_attachers
from kubeproof.conformance.systems.kubernetes.scripted.scripts.ownership import GADGETS, define_custom_kind
from kubeproof.conformance.systems.kubernetes.scripted.scripts.readiness import ENDPOINT_CONTROLLERS, create_pod_at
from kubeproof.conformance.systems.kubernetes.scripted.walks import report_pod_status
from kubeproof.impl.client import requests
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.reports import EVENTS
from kubeproof.impl.client.requests import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, SERVICES, Resource
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.cloud import Cloud, nodes, volumes
from kubeproof.impl.cloud.provisioner import DRIVER, provisioner
from kubeproof.impl.cloud.resources import Instance
from kubeproof.impl.controllers import all_controllers
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS

LATEST_POD = nth_pod(-1)
BECOMES_READY = Decide(lambda history: report_pod_status(history.objects.all("pods")[-1], history, "True"))
ONCE: fields.Object = {"template": template(restartPolicy="Never") | {"metadata": {}}}


def select_controllers(*names: str) -> list[Controller]:
    """Return the released controllers with these names in `--controllers`."""
    return [controller for controller in all_controllers(OPTIONS) if (controller.flag_name or controller.name) in names]


def name_latest(resource: Resource) -> Name:
    """Return a function that finds the name of the newest object of a kind."""

    def find(objects: Objects) -> str:
        return next(map(fields.name, objects.all(resource.plural)[-1:]), "absent")

    return find


def _fail_during(method: str, subject: str, action: Action) -> tuple[Action, ...]:
    """Return an action whose consequences fail for a while."""
    return Fail(method, subject), action, Wait(3), Converge(15)


def _lose_pods(creation: Send) -> Iterator[Action]:
    """Yield the life of a workload whose pod becomes available and is lost, and whose next pod cannot be created at first."""
    yield from (creation, BECOMES_READY, Wait(11), remove(LATEST_POD))
    yield from _fail_during("POST", "pods", remove(LATEST_POD))


def woken_workloads() -> Script:
    """The pods of each workload become available, fail and are lost. Nodes join, and a revision is deleted or taken."""

    def take_revision(history: History) -> Send:
        name = fields.name(history.objects.all("controllerrevisions")[-1])
        other = create(requests.CONTROLLER_REVISIONS, name, revision=1, data={"spec": {"template": template("other")}})
        return together(delete(requests.CONTROLLER_REVISIONS, name), other)

    fails = report(LATEST_POD, "False", "Failed")
    actions = [
        *_lose_pods(workload(requests.REPLICATION_CONTROLLERS, selector=WEB, minReadySeconds=10)),
        *_lose_pods(workload(requests.REPLICA_SETS, minReadySeconds=10)),
        *_lose_pods(workload(requests.STATEFUL_SETS, minReadySeconds=10)),
        *_lose_pods(workload(requests.DAEMON_SETS, minReadySeconds=10, template=template(nodeName=""))),
        *(fails, fails, Wait(3), node("b")),
        delete(requests.CONTROLLER_REVISIONS, name_latest(requests.CONTROLLER_REVISIONS)),
        *_fail_during("PUT", "daemonsets/status", Decide(take_revision)),
    ]
    names = "replication-controller", "replicaset-controller", "statefulset-controller", "daemon-set-controller"
    return Script((), [ACCOUNT, node("a")], actions, select_controllers(*names))


def woken_rollouts() -> Script:
    """A Deployment loses its ReplicaSet, and passes its deadline. Its last old pod is removed, which no status tells."""
    actions = [
        workload(requests.DEPLOYMENTS, strategy={"type": "Recreate"}, progressDeadlineSeconds=30),
        *(Wait(35), BECOMES_READY, scale(requests.DEPLOYMENTS, 0)),
        *(remove(LATEST_POD), delete(requests.REPLICA_SETS, name_latest(requests.REPLICA_SETS))),
        *(scale(requests.DEPLOYMENTS, 1), new_image(requests.DEPLOYMENTS, "app:2")),
        *_fail_during("PUT", "replicasets/status", remove(LATEST_POD)),
    ]
    return Script((), [ACCOUNT], actions, select_controllers("deployment-controller", "replicaset-controller"))


def woken_jobs() -> Script:
    """With batched events, a Job backs off, passes its deadline and expires. The Jobs of a CronJob are deleted or rejected."""
    limited = create(requests.JOBS, "web", spec=ONCE | {"activeDeadlineSeconds": 60, "ttlSecondsAfterFinished": 30})
    unlimited = create(requests.JOBS, "other", spec=ONCE)
    actions = [
        *(limited, Wait(3), report(LATEST_POD, "False", "Failed"), Wait(3), Wait(60), remove(LATEST_POD), Wait(40)),
        *_fail_during("POST", "pods", unlimited),
        *(delete(requests.JOBS, "other", propagationPolicy="Background"), Wait(3)),
        create(requests.CRON_JOBS, "web", spec={"schedule": "* * * * *", "jobTemplate": {"spec": ONCE}}),
        *(Wait(60), delete(requests.JOBS, name_latest(requests.JOBS), propagationPolicy="Background")),
        *_fail_during("POST", "jobs", Wait(60)),
    ]
    return Script(
        (), [ACCOUNT], actions, select_controllers("job-controller", "ttl-after-finished-controller", "cronjob-controller")
    )


def woken_endpoints() -> Script:
    """Endpoints and slices are deleted, a pod precedes its node, and a Service without a selector comes and goes."""
    ports = [{"port": 80}]
    deleted_slice = delete(requests.ENDPOINT_SLICES, name_latest(requests.ENDPOINT_SLICES))
    actions = [
        create(SERVICES, "web", spec={"selector": WEB, "ports": ports}),
        *(create_pod_at("p", WEB, "10.0.0.1"), Wait(3), node("a"), Converge(15), report("p", "False")),
        *(deleted_slice, delete(requests.ENDPOINTS, "web"), patch(SERVICES, "web", spec={"ports": [{"port": 81}]})),
        create(requests.ENDPOINTS, "manual", subsets=[{"addresses": [{"ip": "10.1.0.1"}], "ports": ports}]),
        *(create(SERVICES, "manual", spec={"ports": ports}), deleted_slice),
        patch(requests.ENDPOINTS, "manual", subsets=[{"addresses": [{"ip": "10.1.0.2"}], "ports": ports}]),
    ]
    return Script((), [ACCOUNT], actions, ENDPOINT_CONTROLLERS)


def woken_namespaces() -> Script:
    """A namespace loses what controllers have put into it, and objects that a quota counts or that own others."""
    ephemeral = [{"name": "tmp", "ephemeral": {"volumeClaimTemplate": {"spec": claim_spec()}}}]
    token = {"annotations": {"kubernetes.io/service-account.name": "bot"}}
    unprotected = patch(PERSISTENT_VOLUME_CLAIMS, "own-tmp", metadata={"finalizers": None})
    # The garbage collector does not watch Events.
    event = create(EVENTS, "owner", involvedObject={"namespace": "default"})
    reference = owner(EVENTS, "Event", "owner") | {"apiVersion": "events.k8s.io/v1"}
    dependent = create(requests.CONFIG_MAPS, "dependent", metadata={"ownerReferences": [reference]})
    actions = [
        create(requests.NAMESPACES, "new"),
        *(delete(requests.SERVICE_ACCOUNTS, "new/default"), delete(requests.CONFIG_MAPS, "new/kube-root-ca.crt")),
        create(requests.SERVICE_ACCOUNTS, "bot"),
        create(requests.SECRETS, "token", metadata=token, type="kubernetes.io/service-account-token"),
        delete(requests.SERVICE_ACCOUNTS, "bot"),
        *_fail_during("POST", "persistentvolumeclaims", pod("own", volumes=ephemeral)),
        together(unprotected, delete(PERSISTENT_VOLUME_CLAIMS, "own-tmp")),
        *(create(GADGETS, "counted", apiVersion="example.org/v1", kind="Gadget"), pod("counted")),
        create(requests.RESOURCE_QUOTAS, "all", spec={"hard": {"pods": "9", "count/gadgets.example.org": "9"}}),
        *(delete(GADGETS, "counted"), report("counted", "False", "Succeeded")),
        *(event, dependent, delete(EVENTS, "owner"), Converge(35)),
    ]
    names = "service-account-controller", "root-ca-cert-publisher", "tokens-controller", "ephemeral-volume-controller"
    return Script(
        (),
        [define_custom_kind("Gadget")],
        actions,
        select_controllers(*names, "resourcequota-controller", "generic-garbage-collector"),
    )


def woken_evictions() -> Script:
    """An eviction and a preemption are announced, but do not happen. Pods meet taints that they tolerate for a while."""

    def announce(history: History) -> Send:
        now = timestamp(history.now)
        target = {"type": "DisruptionTarget", "status": "True", "lastTransitionTime": now}
        evicted = patch(requests.POD_DISRUPTION_BUDGETS, "web", status={"disruptedPods": {"evicted": now}})
        return together(evicted, patch(PODS, "preempted", status={"conditions": [target]}))

    patient = [{"key": "x", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 10}]
    actions = [
        *(pod("evicted", WEB), pod("preempted")),
        create(requests.POD_DISRUPTION_BUDGETS, "web", spec={"selector": {"matchLabels": WEB}, "minAvailable": 1}),
        *(report("evicted"), Decide(announce), Wait(125)),
        *(pod("early", nodeName="a", tolerations=patient), taint("a", "NoExecute", "x"), Wait(15)),
        *(pod("late", nodeName="a", tolerations=patient), Converge(15)),
    ]
    return Script((), [ACCOUNT, node("a")], actions, select_controllers("disruption-controller", "taint-eviction-controller"))


def woken_disks() -> Script:
    """A claim precedes its volume, an attachment is deleted, and a disk waits for its node to unmount it."""
    actions = [
        *(claim("data"), pod("old", nodeName="a", volumes=uses("data")), volume("disk"), Wait(16)),
        *(delete(volumes.ATTACHMENTS, name_latest(volumes.ATTACHMENTS)), Wait(50), report_mounts("a", "disk")),
        *(pod("new", nodeName="b", volumes=uses("data")), remove("old"), Wait(3)),
        *(report_mounts("a"), Wait(3), delete(PERSISTENT_VOLUME_CLAIMS, "data"), remove("new")),
        *(volume("spare", "2Gi"), delete(PERSISTENT_VOLUMES, "spare"), Converge(3)),
    ]
    controllers = select_controllers("persistent-volume-binder", "pvc-protection-controller", "pv-protection-controller")
    return Script((), [ACCOUNT, managed_node("a"), managed_node("b")], actions, controllers, make_attachers)


def woken_drivers() -> Script:
    """Claims precede their nodes or their class. One grows, and is deleted while attached. An instance changes its address."""

    def controllers(cloud: Cloud) -> list[Controller]:
        return [*provisioner(cloud), *nodes.controllers(cloud, 30)]

    def instances(address: str) -> Action:
        return cloud_has(f"an instance has the address {address}", instances=(Instance("a", "demo://a", address=address),))

    def class_(name: str) -> Send:
        return create(requests.STORAGE_CLASSES, name, provisioner=DRIVER, allowVolumeExpansion=True)

    handed_over = {"annotations": {"volume.kubernetes.io/storage-provisioner": DRIVER}}
    attachment = {"attacher": DRIVER, "nodeName": "a", "source": {"persistentVolumeName": name_latest(PERSISTENT_VOLUMES)}}
    actions = [
        *(class_("slow"), claim("early", storageClassName="slow"), Wait(3)),
        *(instances("10.1.0.1"), node("a", taints=[UNINITIALIZED]), Converge(15)),
        create(PERSISTENT_VOLUME_CLAIMS, "data", metadata=handed_over, spec=claim_spec(storageClassName="fast")),
        *(Wait(3), class_("fast"), Converge(15)),
        patch(PERSISTENT_VOLUME_CLAIMS, "data", spec={"resources": {"requests": {"storage": "2Gi"}}}),
        *(create(volumes.ATTACHMENTS, "data", spec=attachment), delete(PERSISTENT_VOLUME_CLAIMS, "data")),
        *(delete(volumes.ATTACHMENTS, "data"), instances("10.1.0.2"), Converge(35)),
    ]
    of_claims = select_controllers("persistent-volume-binder", "pvc-protection-controller", "pv-protection-controller")
    return Script((), [], actions, of_claims, controllers)


SCRIPTS = (
    *(woken_workloads, woken_rollouts, woken_jobs, woken_endpoints),
    *(woken_namespaces, woken_evictions, woken_disks, woken_drivers),
)
