"""Scripts that give the same unusual input to each controller that it concerns.

These inputs are dependents of another kind of controller, counts of zero, edits of what a controller has derived, and a full
quota. Each function in SCRIPTS builds one test case (../script.py).
"""

from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.rules import identities, jobs
from kubeproof.conformance.systems.kubernetes.rules.autoscalers import WEB
from kubeproof.conformance.systems.kubernetes.rules.conduct import BYSTANDER, what_is_foreign_stays
from kubeproof.conformance.systems.kubernetes.rules.readiness import endpoints_are_ready_pods
from kubeproof.conformance.systems.kubernetes.rules.replicas import replicas_are_reached, rollouts_complete
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    CLUSTER_ROLES,
    HOLD,
    claim_spec,
    new_image,
    node,
    pod,
    report,
    template,
    workload,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import Converge, Script, Send, Wait, create, delete, patch, together
from kubeproof.conformance.systems.kubernetes.scripted.scripts.readiness import ENDPOINT_CONTROLLERS, create_pod_at
from kubeproof.conformance.systems.kubernetes.scripted.scripts.wakeups import LATEST_POD, ONCE, name_latest, select_controllers
from kubeproof.impl.client import requests
from kubeproof.impl.client.requests import (
    CRON_JOBS,
    DAEMON_SETS,
    DEPLOYMENTS,
    ENDPOINT_SLICES,
    ENDPOINTS,
    JOBS,
    PERSISTENT_VOLUME_CLAIMS,
    PODS,
    REPLICA_SETS,
    REPLICATION_CONTROLLERS,
    RESOURCE_QUOTAS,
    SERVICES,
    STATEFUL_SETS,
    Resource,
)

WORKLOAD_CONTROLLERS = (
    *("deployment-controller", "replicaset-controller", "replication-controller", "statefulset-controller"),
    *("daemon-set-controller", "job-controller", "cronjob-controller"),
)
WORKLOAD_RULES = replicas_are_reached, identities.suited_nodes_have_daemons
PORTS = [{"port": 80}]


def _create_workloads() -> dict[Resource, Send]:
    """Return the creation of a workload `web` of each kind that controls pods."""
    return {
        **{resource: workload(resource) for resource in (REPLICA_SETS, STATEFUL_SETS, DAEMON_SETS)},
        REPLICATION_CONTROLLERS: workload(REPLICATION_CONTROLLERS, selector=WEB),
        JOBS: create(JOBS, "web", spec=ONCE),
    }


def _create_cron_job(**spec: object) -> Send:
    return create(CRON_JOBS, "web", spec={"schedule": "* * * * *", "jobTemplate": {"spec": ONCE}} | spec)


def foreign_dependents() -> Script:
    """Another kind of controller owns objects with the labels and finalizers of the workloads' own. They end and are deleted."""

    def mark(owner: str, **metadata: object) -> Object:
        reference = {"apiVersion": "example.com/v1", "kind": "Widget", "name": owner, "uid": owner, "controller": True}
        return {"labels": WEB, "ownerReferences": [reference]} | BYSTANDER | HOLD | metadata

    tracked = ["batch.kubernetes.io/job-tracking"]
    pods = {"web-7": "web", "stranger": "other"}
    replicas = {"replicas": 0, "selector": {"matchLabels": WEB}, "template": template("old")}
    slice_labels = {"kubernetes.io/service-name": "web", "endpointslice.kubernetes.io/managed-by": "example.com"}
    others: dict[Resource, Object] = {
        REPLICA_SETS: {"metadata": mark("web"), "spec": replicas},
        requests.CONTROLLER_REVISIONS: {"metadata": mark("web"), "revision": 1, "data": {}},
        ENDPOINT_SLICES: {"metadata": mark("web", labels=slice_labels), "addressType": "IPv4"},
    }
    # The ReplicaSet controller writes the status of any ReplicaSet, so only the owner of that one is marked.
    del others[REPLICA_SETS]["metadata"]["annotations"]
    workloads = _create_workloads()
    actions = [
        *[pod(name, metadata=mark(owner, finalizers=tracked), nodeName="a") for name, owner in pods.items()],
        together(*[create(resource, "foreign", **fields) for resource, fields in others.items()]),
        together(*workloads.values(), workload(DEPLOYMENTS, revisionHistoryLimit=0)),
        *(create(SERVICES, "web", spec={"selector": WEB, "ports": PORTS}), Wait(2)),
        *(report("web-7", "False", "Succeeded"), together(*[delete(PODS, name) for name in pods]), Wait(2)),
        together(*[delete(resource, "web", propagationPolicy="Background") for resource in (*workloads, DEPLOYMENTS, SERVICES)]),
        Converge(2),
    ]
    controllers = *select_controllers(*WORKLOAD_CONTROLLERS), *ENDPOINT_CONTROLLERS
    return Script([what_is_foreign_stays], [ACCOUNT, node("a")], actions, controllers)


def empty_workloads() -> Script:
    """Workloads ask for no pods from the start, whether they run, are paused or are suspended. Their templates change."""
    empty_jobs = [
        create(JOBS, f"{mode}-{parallelism}-{suspend}".lower(), spec=ONCE | spec)
        for mode in ("NonIndexed", "Indexed")
        for parallelism in (0, 1)
        for suspend in (False, True)
        for spec in [{"completions": 0, "completionMode": mode, "parallelism": parallelism, "suspend": suspend}]
    ]
    actions = [
        together(*empty_jobs),
        together(*[workload(resource, replicas=0, revisionHistoryLimit=0) for resource in (DEPLOYMENTS, STATEFUL_SETS)]),
        together(workload(DEPLOYMENTS, "paused", replicas=0, paused=True), workload(DAEMON_SETS, revisionHistoryLimit=0)),
        together(workload(REPLICA_SETS, replicas=0), workload(REPLICATION_CONTROLLERS, selector=WEB, replicas=0)),
        together(*[new_image(resource, "app:2") for resource in (DEPLOYMENTS, STATEFUL_SETS, DAEMON_SETS)]),
        Converge(2),
    ]
    rules = *WORKLOAD_RULES, rollouts_complete, identities.ordinals_are_complete, jobs.jobs_end
    return Script(rules, [ACCOUNT], actions, select_controllers(*WORKLOAD_CONTROLLERS))


def edited_copies() -> Script:
    """A user edits what controllers derive: both kinds of slices, a certificate, a role, a size and statuses."""
    edited_slice = patch(ENDPOINT_SLICES, name_latest(ENDPOINT_SLICES), endpoints=[{"addresses": ["10.9.9.9"]}])
    rule = {"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}
    setup = [
        *(ACCOUNT, node("a"), create_pod_at("p", {"app": "db"}, "10.0.0.1"), *_create_workloads().values()),
        workload(DEPLOYMENTS),
        create(requests.POD_DISRUPTION_BUDGETS, "db", spec={"selector": {"matchLabels": {"app": "db"}}, "minAvailable": 1}),
        create(CLUSTER_ROLES, "part", metadata={"labels": WEB}, rules=[rule]),
        *(create(CLUSTER_ROLES, "all", aggregationRule={"clusterRoleSelectors": [{"matchLabels": WEB}]}), Wait(2)),
    ]
    actions = [
        *(create(SERVICES, "db", spec={"selector": {"app": "db"}, "ports": PORTS}), Wait(2), edited_slice, Converge(2)),
        create(ENDPOINTS, "manual", subsets=[{"addresses": [{"ip": "10.1.0.1"}], "ports": PORTS}]),
        *(create(SERVICES, "manual", spec={"ports": PORTS}), Wait(2), edited_slice, Converge(2)),
        patch(requests.CONFIG_MAPS, "kube-root-ca.crt", data={"ca.crt": "other"}),
        patch(CLUSTER_ROLES, "all", rules=[rule | {"verbs": ["list"]}]),
        patch(REPLICA_SETS, name_latest(REPLICA_SETS), spec={"replicas": 0}),
        *[patch(kind, "web", status={"replicas": 9}) for kind in (DEPLOYMENTS, REPLICA_SETS, REPLICATION_CONTROLLERS)],
        *(patch(STATEFUL_SETS, "web", status={"replicas": 9}), patch(DAEMON_SETS, "web", status={"numberReady": 9})),
        *(patch(requests.POD_DISRUPTION_BUDGETS, "db", status={"currentHealthy": 9}), patch(JOBS, "web", status={"active": 9})),
        Converge(2),
    ]
    others = "root-ca-cert-publisher", "clusterrole-aggregation-controller", "disruption-controller"
    controllers = *select_controllers(*WORKLOAD_CONTROLLERS, *others), *ENDPOINT_CONTROLLERS
    return Script([endpoints_are_ready_pods, *WORKLOAD_RULES], setup, actions, controllers)


def lost_claims() -> Script:
    """Pending pods lose the claims that controllers have created from templates, and the scheduler reports that."""

    def lose(claim: str) -> tuple[Send, ...]:
        message = f'persistentvolumeclaim "{claim}" not found'
        unschedulable = {"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": message}
        unprotected = patch(PERSISTENT_VOLUME_CLAIMS, claim, metadata={"finalizers": None})
        lost = together(unprotected, delete(PERSISTENT_VOLUME_CLAIMS, claim))
        return lost, patch(PODS, LATEST_POD, status={"conditions": [unschedulable]})

    ephemeral = [{"name": "tmp", "ephemeral": {"volumeClaimTemplate": {"spec": claim_spec()}}}]
    claims = [{"metadata": {"name": name}, "spec": claim_spec()} for name in ("data", "logs")]
    spec: Object = {"template": template(nodeName=""), "volumeClaimTemplates": claims}
    actions = [
        *(pod("own", volumes=ephemeral), *lose("own-tmp")),
        *(workload(STATEFUL_SETS, "ordered", **spec), *lose("data-ordered-0"), Converge(1)),
        *(workload(STATEFUL_SETS, "parallel", podManagementPolicy="Parallel", **spec), *lose("logs-parallel-0"), Converge(1)),
    ]
    controllers = select_controllers("statefulset-controller", "ephemeral-volume-controller")
    return Script([identities.broken_ordinals_are_repaired], [ACCOUNT], actions, controllers)


def refused_creations() -> Script:
    """A quota keeps rejecting what each workload creates. A CronJob must make room by itself, and the others are given room."""
    quota = create(RESOURCE_QUOTAS, "all", spec={"hard": {"pods": "1", "count/jobs.batch": "2"}})
    actions = [
        *(_create_cron_job(), Wait(62), report(LATEST_POD, "False", "Succeeded"), Wait(2), pod("filler")),
        *(together(*_create_workloads().values()), Wait(62), patch(CRON_JOBS, "web", spec={"successfulJobsHistoryLimit": 0})),
        *(patch(RESOURCE_QUOTAS, "all", spec={"hard": {"pods": "9"}}), Converge(90)),
    ]
    rules = *WORKLOAD_RULES, jobs.cron_jobs_forget_ended_jobs, jobs.cron_jobs_start_on_time
    controllers = select_controllers(*WORKLOAD_CONTROLLERS, "resourcequota-controller")
    return Script(rules, [ACCOUNT, node("a"), quota], actions, controllers)


SCRIPTS = foreign_dependents, empty_workloads, edited_copies, lost_claims, refused_creations
