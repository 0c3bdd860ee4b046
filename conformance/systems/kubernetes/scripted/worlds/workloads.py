"""Worlds of ReplicaSets, Deployments, StatefulSets, DaemonSets and Jobs: one workload, some edits, and what befalls its pods.

No kubelet runs. The moves of ../walks.py report about pods, and so decide when each becomes ready, fails or vanishes.
"""

from collections.abc import Mapping, Sequence
from random import Random
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, is_deleted, name
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.rules import identities, jobs, replicas
from kubeproof.conformance.systems.kubernetes.rules.autoscalers import WEB
from kubeproof.conformance.systems.kubernetes.rules.conduct import workloads_keep_to_their_pods
from kubeproof.conformance.systems.kubernetes.rules.ownership import deleted_owners_create_nothing
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    HOLD,
    claim_spec,
    namespace,
    new_image,
    node,
    pod,
    report,
    taint,
    template,
    workload,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Action,
    Converge,
    Decide,
    Delay,
    Fail,
    Script,
    Send,
    Wait,
    create,
    delete,
    patch,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.scripts.identities import ORDER
from kubeproof.conformance.systems.kubernetes.scripted.scripts.jobs import COUNTING_RULES, JOB
from kubeproof.conformance.systems.kubernetes.scripted.scripts.workload_walks import FOREIGN_OWNER, bind_daemons
from kubeproof.conformance.systems.kubernetes.scripted.walks import (
    BECOMES_READY,
    BECOMES_UNREADY,
    FAILS,
    IS_DELETED,
    IS_REMOVED,
    POD_MOVES,
    Move,
    act_on_some_pod,
    kubelets_catch_up,
    one_of,
    report_pod_status,
)
from kubeproof.conformance.systems.kubernetes.scripted.worlds.drawing import Draw, Family
from kubeproof.impl.client.requests import DAEMON_SETS, DEPLOYMENTS, JOBS, NODES, PODS, REPLICA_SETS, STATEFUL_SETS, Resource
from kubeproof.impl.controllers.bugs import AS_RELEASED, Bugs
from kubeproof.impl.controllers.daemon_set import DAEMON_SET
from kubeproof.impl.controllers.deployment import DEPLOYMENT
from kubeproof.impl.controllers.replica_set import replica_set
from kubeproof.impl.controllers.stateful_set import stateful_set

SUCCEEDS = act_on_some_pod(
    lambda chosen, history, _: report_pod_status(chosen, history, "False", "Failed" if is_deleted(chosen) else "Succeeded")
)
"""A pod that is being deleted is killed, and so fails."""


def _edit(resource: Resource, values: Mapping[str, Sequence[Any]]) -> Move:
    """Return the move that sets one of these fields of the workload."""

    def move(_history: History, random: Random) -> Send:
        field = random.choice([*values])
        return patch(resource, "web", spec={field: random.choice(values[field])})

    return move


def _draw_replica_set(draw: Draw) -> Sequence[Action]:
    def create_stranger(pod_name: str) -> Send:
        """Return a pod that the ReplicaSet has not created, and may or may not adopt."""
        where = draw.one(pod_name, pod_name, pod_name, f"other/{pod_name}")
        metadata = draw.fields(0.25, ownerReferences=[[FOREIGN_OWNER | {"controller": draw.chance(0.7)}]])
        fates = together(), together(), report(where), report(where, "False", "Succeeded"), delete(PODS, where)
        return together(pod(where, draw.one(WEB, WEB, WEB, {"app": "db"}), metadata, nodeName="a"), draw.choice(fates))

    created = workload(REPLICA_SETS, replicas=draw.randint(1, 3), **draw.fields(0.3, minReadySeconds=[5]))
    resized = _edit(REPLICA_SETS, {"replicas": range(5)})
    released = act_on_some_pod(lambda chosen, *_: patch(PODS, name(chosen), metadata={"labels": {"app": "db"}}))
    held = together(patch(REPLICA_SETS, "web", metadata=HOLD), delete(REPLICA_SETS, "web", propagationPolicy="Background"))
    changes = draw.changes(4, 6, *POD_MOVES, IS_DELETED, SUCCEEDS, *[resized] * 6, released, create_stranger("late"))
    if draw.chance(0.15):
        changes.insert(draw.randrange(len(changes)), held)
    faults = Delay(["pods"]), Delay(["pods"]), Delay(["replicasets"]), Fail("POST", "pods"), Fail("DELETE", "pods")
    return [*map(create_stranger, draw.one("", "p", "pq")), created, *draw.disturb(changes, *faults), Converge(20)]


def _draw_deployment(draw: Draw) -> Sequence[Action]:
    limits = (1, 0), (0, 1), (1, 1), (2, 0), (2, 1), (0, 2), ("30%", "30%"), ("50%", "10%"), (0, "10%"), ("10%", "60%")
    strategies = [{"rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}} for surge, unavailable in limits]
    edits: dict[str, Sequence[Any]] = {"replicas": range(5), "paused": (True, False), "minReadySeconds": (0, 5)}
    is_rolling = draw.chance(0.75)
    if is_rolling:
        edits["strategy"] = strategies
    spec: Object = {"replicas": draw.randint(2, 4), "strategy": draw.choice(strategies)} if is_rolling else {}
    spec = spec or {"replicas": draw.randint(1, 2), "strategy": {"type": "Recreate"}}
    spec |= draw.fields(0.15, minReadySeconds=[5], revisionHistoryLimit=[0])
    actions: list[Action] = [workload(DEPLOYMENTS, **spec), draw.action(kubelets_catch_up), Wait(6)]
    progress = (BECOMES_READY,) * 4 if is_rolling else (IS_REMOVED, FAILS, kubelets_catch_up, kubelets_catch_up)
    # The second rollout starts before the first is complete, so there are several old ReplicaSets with pods.
    for image in "app:2", draw.one("app:3", "app:3", "app:3", "app"):
        edited = _edit(DEPLOYMENTS, edits)
        changes = draw.changes(1, 3, *progress, _new_pod_becomes_ready, _new_pod_becomes_ready, BECOMES_UNREADY, edited, edited)
        actions += [new_image(DEPLOYMENTS, image), *changes]
    return actions


def _new_pod_becomes_ready(history: History, _random: Random) -> Send:
    newest = [each for each in history.objects.all("pods") if not is_deleted(each) and each["status"]["phase"] == "Pending"][-1:]
    return together(*[report_pod_status(each, history, "True") for each in newest])


def _draw_stateful_set(draw: Draw) -> Sequence[Action]:
    def draw_strategy() -> Object:
        limits = {"partition": draw.one(0, 1, 1, 2)} | draw.fields(0.3, maxUnavailable=(1, 2, "60%"))
        return (
            {"type": "RollingUpdate", "rollingUpdate": limits}
            if draw.chance(0.7)
            else {"type": "OnDelete", "rollingUpdate": None}
        )

    edits: dict[str, Sequence[Any]] = {
        "ordinals": [{"start": start} for start in (0, 1, 1, 2)],
        "updateStrategy": [draw_strategy(), draw_strategy()],
        "minReadySeconds": (0, 0, 5),
        identities.POLICY: [{"whenScaled": policy} for policy in ("Delete", "Delete", "Retain")],
    }
    claims = [{"metadata": {"name": "data"}, "spec": claim_spec()}]
    spec = draw.fields(0.6, **edits, volumeClaimTemplates=[claims]) | draw.fields(0.4, podManagementPolicy=["Parallel"])
    spec |= draw.fields(0.6, updateStrategy=[draw_strategy()])
    size = draw.randint(1, 3)
    waits = [Wait(6)] if spec.get("minReadySeconds") else []
    rounds = 1 if "podManagementPolicy" in spec else draw.one(size, size, size - 1)
    started = [action for _ in range(rounds) for action in (draw.action(kubelets_catch_up), *waits)]
    resized = _edit(STATEFUL_SETS, {"replicas": range(4)})
    updated = one_of(*[new_image(STATEFUL_SETS, image) for image in ("app", "app:2", "app:2", "app:3")])
    of_user: list[Action | Move] = [*[_edit(STATEFUL_SETS, edits), resized, updated] * 2, Wait(6)]
    changes = [
        *draw.changes(1, 1, updated, updated, resized),
        *draw.changes(2, 5, *of_user, *POD_MOVES, *[kubelets_catch_up] * 4),
    ]
    return [workload(STATEFUL_SETS, serviceName="web", replicas=size, **spec), *started, *changes]


def _draw_daemon_set(draw: Draw) -> Sequence[Action]:
    def draw_template() -> Object:
        tolerations = [[{"key": "x", "operator": "Exists", "effect": effect}] for effect in ("NoSchedule", "NoExecute")]
        placement = draw.fields(0.5, nodeSelector=[{"agent": "yes"}], tolerations=tolerations)
        return template(draw.one("app", "app:2"), nodeName=draw.one("", "", "", "a"), **placement)

    closed = [[{"key": "x", "effect": "NoSchedule"}]]
    nodes = [node(node_name, {"agent": draw.one("yes", "yes", "no")}, **draw.fields(0.2, taints=closed)) for node_name in "ab"]
    strategy = draw.fields(0.2, updateStrategy=[{"type": "OnDelete"}])
    created = workload(DAEMON_SETS, template=draw_template(), **strategy)
    relabelled = one_of(*[patch(NODES, "a", metadata={"labels": {"agent": value}}) for value in ("yes", "no")])
    tainted = one_of(taint("a", "NoSchedule", "x"), taint("a", "NoExecute", "x"), taint("b", "NoExecute", "x"))
    of_users = relabelled, tainted, tainted, _edit(DAEMON_SETS, {"template": [draw_template()]}), delete(NODES, "b")
    changes = draw.changes(2, 4, *of_users, FAILS, IS_DELETED, IS_REMOVED, kubelets_catch_up)
    faults = Delay(["pods"]), Fail("POST", "pods"), Fail("DELETE", "pods")
    bound = [action for change in draw.disturb(changes, *faults) for action in (Decide(bind_daemons), change)]
    return [*nodes, created, *bound, Converge(20)]


def _draw_job(draw: Draw) -> Sequence[Action]:
    spec: Object = {"parallelism": draw.randint(1, 3)} | draw.fields(0.9, completions=range(1, 5))
    spec |= draw.fields(0.2, backoffLimit=(0, 1), podReplacementPolicy=["Failed"])
    if "completions" in spec:
        spec |= draw.fields(0.15, completionMode=["Indexed"])
    edited = _edit(JOBS, {"parallelism": range(4), "suspend": (True, False)})
    vanishes = act_on_some_pod(
        lambda chosen, history, _: (
            together(report_pod_status(chosen, history, "False", "Succeeded"), delete(PODS, name(chosen)))
            if not is_deleted(chosen)
            else together()
        )
    )
    of_pods: list[Action | Move] = [*[SUCCEEDS] * 5, vanishes, FAILS, IS_DELETED, BECOMES_READY, Wait(11)]
    edits = [edited] * draw.one(0, 0, 0, 4)
    changes = draw.changes(3, 6, *of_pods, *edits)
    # As in Kubernetes, a Job that shrinks loses the success of a pod that it dismisses by a stale cache.
    lag = Fail("DELETE", "pods") if edits else Delay(["pods"])
    faults = *[Fail("PATCH", "pods")] * 3, Fail("PUT", "jobs/status"), Fail("POST", "pods"), lag
    created = create(JOBS, "web", spec={"template": template(restartPolicy="Never")} | spec)
    return [created, *draw.disturb([*changes, Wait(2)], *faults), Converge(60)]


_OF_REPLICA_SETS = (
    *(replicas.replicas_not_exceeded, replicas.only_surplus_is_deleted, replicas.replicas_are_reached),
    *(replicas.only_orphans_are_adopted, replicas.available_pods_are_counted),
    *(workloads_keep_to_their_pods, deleted_owners_create_nothing),
)
_OF_DEPLOYMENTS = (
    *(replicas.surge_is_kept, replicas.old_pods_go_when_spare, replicas.recreated_after_the_end),
    *(replicas.new_pods_wait_as_specified, replicas.available_pods_are_counted),
)
_OF_STATEFUL_SETS = (
    *(*ORDER, identities.ordinals_keep_their_identity, identities.claims_are_retained),
    identities.revisions_become_current_at_the_end,
)
_OF_DAEMON_SETS = identities.one_daemon_per_node, identities.new_daemons_stay, identities.suited_nodes_have_daemons
_OF_JOBS = *COUNTING_RULES[:-1], jobs.backoff_limit_is_kept, jobs.decided_jobs_start_nothing, jobs.running_pods_of_jobs_stay
FAMILIES = {
    "replica-set": Family(Script(_OF_REPLICA_SETS, [ACCOUNT, namespace("other")], (), [replica_set(Bugs())]), _draw_replica_set),
    "deployment": Family(Script(_OF_DEPLOYMENTS, [ACCOUNT], (), [DEPLOYMENT, replica_set(AS_RELEASED)]), _draw_deployment),
    "stateful-set": Family(Script(_OF_STATEFUL_SETS, [ACCOUNT], (), [stateful_set(Bugs())]), _draw_stateful_set),
    "daemon-set": Family(Script(_OF_DAEMON_SETS, [ACCOUNT], (), [DAEMON_SET]), _draw_daemon_set),
    "job": Family(Script(_OF_JOBS, [ACCOUNT], (), [JOB]), _draw_job),
}
