"""Scripts that test the workload controllers with long seeded random walks (../walks.py).

Users change templates, sizes and strategies in the middle of rollouts, while pods fail and nodes get taints. That reaches
combinations that the short scripts lack. The script itself plays kubelets, scheduler and garbage collector. A move that is
listed several times is drawn more often. Each function in SCRIPTS builds one test case for the rules of rules/replicas.py or
rules/identities.py.
"""

from collections.abc import Sequence
from random import Random
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, is_deleted, name, node_of, owners
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.rules import identities, replicas
from kubeproof.conformance.systems.kubernetes.rules.autoscalers import WEB
from kubeproof.conformance.systems.kubernetes.rules.conduct import (
    BYSTANDER,
    caches_equal_the_store,
    what_is_foreign_stays,
    workloads_keep_to_their_pods,
)
from kubeproof.conformance.systems.kubernetes.rules.rule import Rule
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    bind,
    claim_spec,
    namespace,
    new_image,
    node,
    nth_pod,
    pod,
    report,
    scale,
    taint,
    template,
    workload,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Converge,
    Decide,
    Delay,
    Fail,
    Script,
    Send,
    delete,
    patch,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.walks import (
    BECOMES_READY,
    BECOMES_UNREADY,
    IS_DELETED,
    POD_MOVES,
    Move,
    act_on_some_pod,
    kubelets_catch_up,
    list_walk_pods,
    one_of,
    walk,
)
from kubeproof.conformance.systems.kubernetes.scripted.watches import DISCONNECT, EXPIRE
from kubeproof.impl.client.requests import (
    DAEMON_SETS,
    DEPLOYMENTS,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PODS,
    REPLICA_SETS,
    STATEFUL_SETS,
    Resource,
)
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.daemon_set import DAEMON_SET
from kubeproof.impl.controllers.deployment import DEPLOYMENT
from kubeproof.impl.controllers.fixes import Fixes
from kubeproof.impl.controllers.replica_set import replica_set
from kubeproof.impl.controllers.stateful_set import stateful_set
from kubeproof.impl.controllers.volume_protection import CLAIM_PROTECTION

RULES = what_is_foreign_stays, workloads_keep_to_their_pods
"""The controllers of workloads delete by name, so they do not keep writes_are_conditional."""
KUBELETS_CATCH_UP = Decide(lambda history: kubelets_catch_up(history, Random(0)))
FOREIGN_OWNER = {"apiVersion": "example.com/v1", "kind": "Widget", "name": "web", "uid": "widget"}
SETUP = (
    *(ACCOUNT, namespace("other"), pod("other/web-0", WEB, BYSTANDER), pod("web-8", {"app": "db"}, BYSTANDER)),
    pod("web-9", WEB, BYSTANDER | {"ownerReferences": [FOREIGN_OWNER | {"controller": True}]}),
    *(pod("web-7", WEB, BYSTANDER, nodeName="a"), delete(PODS, "web-7")),
)
"""No workload may adopt these pods: they are in another namespace, have other labels or a controller, or are terminating."""


def _change_image(resource: Resource) -> Move:
    return one_of(*[new_image(resource, f"app:{number}") for number in range(4)])


def _change_spec(resource: Resource, *specs: Object) -> Move:
    return one_of(*[patch(resource, "web", spec=spec) for spec in specs])


def informer_walk() -> Script:
    """The pods of a ReplicaSet come, go, return under their names and change their owners, while watches lag and break."""
    named = [pod(f"own-{number}", WEB, {"ownerReferences": [FOREIGN_OWNER]}, nodeName="b") for number in range(2)]
    replaced = [together(delete(PODS, f"own-{number}", gracePeriodSeconds=0), new) for number, new in enumerate(named)]
    released = act_on_some_pod(lambda chosen, *_: patch(PODS, name(chosen), metadata={"labels": {"app": "db"}}))
    moves = (
        *POD_MOVES,
        kubelets_catch_up,
        released,
        one_of(*replaced),
        one_of(*[scale(REPLICA_SETS, count) for count in range(5)]),
    )
    faults = Delay(["pods"], EXPIRE), Delay(["pods"], DISCONNECT), Delay(["pods"]), Delay(["replicasets"], EXPIRE)
    # The cache of pods lacks nothing but the controller's own creation, which is the very next version.
    just_behind = Delay(["replicasets"]), scale(REPLICA_SETS, 1), pod("db"), Delay(["pods"]), Converge(1)
    rules = *RULES, caches_equal_the_store, replicas.replicas_not_exceeded, replicas.replicas_are_reached
    actions = *just_behind, *walk(24, moves, faults)
    return Script(rules, [*SETUP, workload(REPLICA_SETS, replicas=0)], actions, [replica_set(AS_RELEASED)])


def _make_deployment_walk(rules: Sequence[Rule], rounds: int, moves: Sequence[Move], **spec: Any) -> Script:
    setup = *SETUP, workload(DEPLOYMENTS, revisionHistoryLimit=1, **spec), KUBELETS_CATCH_UP
    images = _change_image(DEPLOYMENTS)
    actions = walk(rounds, [*moves, images, images, kubelets_catch_up, BECOMES_READY, BECOMES_UNREADY])
    return Script(
        [*RULES, *rules, replicas.history_is_cleaned_up_safely], setup, [*actions], [DEPLOYMENT, replica_set(AS_RELEASED)]
    )


def rolling_walk() -> Script:
    """A Deployment gets new templates, limits and sizes before its rollouts are complete, while pods come and go."""
    pairs = (1, 0), (0, 1), ("30%", "30%"), (2, 2), (0, "10%")
    limits = _change_spec(
        DEPLOYMENTS,
        *[{"strategy": {"rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}}} for surge, unavailable in pairs],
    )
    others = _change_spec(
        DEPLOYMENTS, {"replicas": 4}, {"replicas": 5}, {"replicas": 6}, {"minReadySeconds": 2}, {"minReadySeconds": 0}
    )
    rules = replicas.surge_is_kept, replicas.old_pods_go_when_spare, replicas.new_pods_wait_as_specified
    moves = limits, others, kubelets_catch_up, BECOMES_READY
    return _make_deployment_walk([*rules, replicas.available_pods_are_counted], 18, moves, replicas=5)


def recreating_walk() -> Script:
    """A Deployment with the strategy Recreate gets new templates and sizes, while its pods terminate and fail."""
    sizes = _change_spec(DEPLOYMENTS, {"replicas": 1}, {"replicas": 2})
    rules = replicas.surge_is_kept, replicas.recreated_after_the_end
    return _make_deployment_walk(rules, 12, [sizes, kubelets_catch_up, *POD_MOVES[2:]], replicas=2, strategy={"type": "Recreate"})


def _collect_claims(history: History, _random: Random) -> Send:
    """Delete the claims whose pods are deleted, as the garbage collector does."""
    objects = history.objects
    owned = [
        (claim, owner) for claim in objects.all("persistentvolumeclaims") for owner in owners(claim) if owner["kind"] == "Pod"
    ]
    return together(
        *[delete(PERSISTENT_VOLUME_CLAIMS, name(claim)) for claim, owner in owned if not objects.get_by_uid("pods", owner["uid"])]
    )


def _make_stateful_walk(rounds: int, **spec: Any) -> Script:
    def rolling(partition: int, unavailable: int | str | None) -> Object:
        return {
            "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"partition": partition, "maxUnavailable": unavailable}}
        }

    strategies = rolling(0, None), rolling(0, None), rolling(2, None), rolling(1, 2), rolling(0, "60%")
    choices = "Retain", "Delete"
    policies = [{identities.POLICY: {"whenScaled": scaled, "whenDeleted": deleted}} for scaled in choices for deleted in choices]
    moves = [
        *(*POD_MOVES, IS_DELETED, *[kubelets_catch_up] * 10, _collect_claims, *[_change_image(STATEFUL_SETS)] * 2),
        *[_change_spec(STATEFUL_SETS, *[{"replicas": count} for count in (1, 2, 3, 4, 4)], {"ordinals": {"start": 2}})] * 2,
        *[_change_spec(STATEFUL_SETS, *policies)] * 2,
        _change_spec(STATEFUL_SETS, *strategies, {"updateStrategy": {"type": "OnDelete", "rollingUpdate": None}}),
    ]
    claims = [{"metadata": {"name": "data"}, "spec": claim_spec()}]
    created = workload(
        STATEFUL_SETS, replicas=3, ordinals={"start": 1}, volumeClaimTemplates=claims, revisionHistoryLimit=0, **spec
    )
    rules = (
        *(*RULES, identities.ordinals_start_in_order, identities.ordinals_end_in_order, identities.ordinals_keep_their_identity),
        *(identities.claims_are_retained, identities.claims_follow_the_policy, identities.ordinals_are_complete),
        *(identities.used_revisions_stay, identities.revisions_become_current_at_the_end),
    )
    setup = *SETUP, pod("db-1", WEB, BYSTANDER), created
    return Script(rules, setup, [*walk(rounds, moves)], [stateful_set(AS_RELEASED), CLAIM_PROTECTION])


def ordered_walk() -> Script:
    """An ordered StatefulSet gets new templates, sizes, strategies and policies, while its pods terminate and fail."""
    released = _make_stateful_walk(70)
    fixed = released._replace(controllers=[stateful_set(AS_RELEASED, Fixes(retries_stale_claims=True)), CLAIM_PROTECTION])
    return fixed.as_released([identities.ordinals_are_complete], controllers=released.controllers)


def parallel_walk() -> Script:
    """A StatefulSet with parallel pods gets new templates, sizes, strategies and policies, while its pods terminate and fail."""
    return _make_stateful_walk(40, podManagementPolicy="Parallel", minReadySeconds=1)


def bind_daemons(history: History) -> Send:
    """Bind each pod of a DaemonSet to the node that it requires, as the scheduler does."""
    pending = [daemon for daemon in list_walk_pods(history) if not node_of(daemon) and not is_deleted(daemon)]
    return together(*[bind(name(daemon), identities.get_target_node(daemon)) for daemon in pending])


def _make_daemon_walk(rounds: int, ready_s: int, last: Send, **limits: int | str) -> Script:
    agents = {"agent": "yes"}
    tolerated = [{"key": "y", "operator": "Exists"}]
    pods = template(nodeName="", nodeSelector=agents, tolerations=tolerated)
    created = workload(
        DAEMON_SETS, template=pods, updateStrategy={"rollingUpdate": limits}, minReadySeconds=ready_s, revisionHistoryLimit=0
    )
    taints = [[{"key": key, "effect": effect}] for key, effect in (("x", "NoSchedule"), ("x", "NoExecute"), ("y", "NoExecute"))]
    nodes = one_of(*[patch(NODES, "a", spec={"taints": some}) for some in (*taints, None)])
    moves = *POD_MOVES, BECOMES_UNREADY, nodes, *[_change_image(DAEMON_SETS)] * 2, *[kubelets_catch_up] * 5
    faults = None, None, None, None, Fail("POST", "pods")
    steps = *walk(rounds, moves, faults), *[KUBELETS_CATCH_UP, Converge(ready_s + 1)] * 3, Decide(lambda _: last)
    actions = [action for step in steps for action in (step, Decide(bind_daemons))]
    rules = (
        *(*RULES, identities.one_daemon_per_node, identities.daemons_stay_available, identities.used_revisions_stay),
        *(identities.new_daemons_stay, identities.suited_nodes_have_daemons),
    )
    return Script(
        rules, [*SETUP, *[node(node_name, agents) for node_name in "abcd"], node("plain"), created], actions, [DAEMON_SET]
    )


def daemon_walk() -> Script:
    """A DaemonSet may have two of four pods unavailable. It gets new templates, while pods fail and a node is tainted."""
    on_delete = patch(DAEMON_SETS, "web", spec={"updateStrategy": {"type": "OnDelete"}})
    return _make_daemon_walk(22, 0, together(on_delete, new_image(DAEMON_SETS, "last")), maxUnavailable="30%")


def surging_walk() -> Script:
    """A DaemonSet may have one pod more. It gets new templates, while pods fail and a node is tainted."""
    closed = taint("b", "NoSchedule", "x")
    return _make_daemon_walk(
        22, 2, together(closed, report(nth_pod(-1), "False"), new_image(DAEMON_SETS, "last")), maxUnavailable=0, maxSurge="10%"
    )


SCRIPTS = informer_walk, rolling_walk, recreating_walk, ordered_walk, parallel_walk, daemon_walk, surging_walk
