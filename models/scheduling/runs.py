"""Runs that must be possible, runs that must not be, and a run without each hypothesis."""

from kubeproof.models.hypotheses import (
    KNOWN_OUTCOMES,
    LISTS,
    NAMESPACES_CACHED,
    ONE_WRITER,
)
from kubeproof.models.logic import (
    exists,
    forall,
)
from kubeproof.models.logic.specification import Script, Steps
from kubeproof.models.scheduling.actions import ALL_DELETIONS, CURRENT_STANDBYS
from kubeproof.models.scheduling.safety import may_take
from kubeproof.models.scheduling.state import (
    Node,
    Pod,
    Scheduler,
    Share,
    Unit,
    available,
    bound,
    counts,
    deleted,
    excludes,
    has,
    is_bound,
    is_pending,
    node,
    parked,
    repels,
    scheduling,
    sees_excluded,
    sees_pod,
)

# ---- witnesses

one = {"pod": 2, "node": 1, "unit": 1, "share": 1, "division": 1, "scheduler": 2}
"""One node with one unit, which two pods request."""
full = forall(Share, Unit, has)


def place(s: int, p: int) -> Steps:
    return ("observe_node", {"s": s}), ("assume", {"s": s, "p": p}), ("send_binding", {"s": s, "p": p})


scheduling.sometimes(
    "capacity_is_used_again",
    "A pod takes the resources of a deleted one.",
    Script(("start", *place(0, 0), "bind", "delete", ("observe_deletion", {"p": 0}), *place(0, 1), "bind"), one, full),
    exists(Pod, lambda p: is_bound(p) & ~deleted(p)),
)
scheduling.admits(
    "bound_after_a_crash",
    "A scheduler crashes before it sends a binding, and the next one binds the pod.",
    Script(("add_node", "start", "observe_node", "assume", "stop", "start", *place(1, 0), "bind", "observe_pod"), one, full),
    "a_pod_that_fits_is_bound",
)

# ---- mutants

both_start = (("start", {"s": 0}), ("start", {"s": 1}))

scheduling.never(
    "bound_twice",
    "Two schedulers bind a pod to different nodes, and the API server does not check whether it is bound.",
    breaks="bound_once",
    without=["bind.not_bound"],
    script=Script(
        (*both_start, *place(0, 0), *place(1, 0), ("bind", {"n": 0}), ("bind", {"n": 1})),
        {**one, "node": 2, "share": 2, "division": 2},
    ),
)
scheduling.never(
    "kubernetes_100140",
    "The scheduler forgets a pod when its binding times out, although the binding is applied later.",
    breaks="capacity_is_kept",
    without=["forget.outcome_is_known"],
    script=Script(("start", *place(0, 0), ("forget", {"p": 0}), ("bind", {"p": 0}), *place(0, 1), ("bind", {"p": 1})), one, full),
)
scheduling.mutant(
    "kubernetes_60469",
    "Two schedulers use the same resources.",
    breaks="capacity_is_kept",
    without=["start.no_other_leader"],
    script=Script((*both_start, *place(0, 0), "bind", *place(1, 1), "bind"), one, full),
)
scheduling.never(
    "kubernetes_65257",
    "A former leader binds one more pod, and the new one does not observe it.",
    breaks="anti_affinity_is_kept",
    without=["start.no_other_leader"],
    script=Script(
        (*both_start, *place(0, 0), "bind", *place(1, 1), "bind"),
        {**one, "unit": 2, "share": 2},
        forall(Pod, lambda p, q: (p != q) >> repels(p, q)),
    ),
)
scheduling.mutant(
    "late_binding",
    "A binding of a crashed scheduler is applied after the next one has listed the pods.",
    breaks="capacity_is_kept",
    without=["start.no_late_write"],
    script=Script(
        (("start", {"s": 0}), *place(0, 0), "stop", ("start", {"s": 1}), ("bind", {"p": 0}), *place(1, 1), ("bind", {"p": 1})),
        one,
        full,
    ),
)


scheduling.never(
    "unseen_node",
    "A scheduler chooses a node that is not in its cache.",
    breaks="only_seen_nodes_are_chosen",
    without=["assume.sees_node"],
    script=Script(("start", "assume"), one),
)
scheduling.never(
    "kubernetes_73078",
    "A node appears between the rejection of a pod and its parking, and the pod is never woken up.",
    breaks="a_pod_that_fits_is_bound",
    forgets=["observe_node.moved"],
    script=Script(("start", "reject_pod", "add_node", "observe_node", "park"), {**one, "pod": 1}),
)
scheduling.never(
    "kubernetes_55587",
    "The scheduler keeps counting a deleted pod, so its resources are never used again.",
    breaks="a_pod_that_fits_is_bound",
    forgets=["observe_deletion.counts"],
    script=Script(
        ("add_node", "start", *place(0, 0), "bind", ("delete", {"p": 0}), "observe_deletion"),
        one,
        full,
        cycle=["observe_deletion"],
    ),
)
scheduling.never(
    "two_bindings_for_one_unit",
    "The scheduler sends two bindings for the only unit of a node, and neither is applied yet.",
    breaks="capacity_is_kept",
    without=["start.no_other_leader"],
    script=Script((*both_start, *place(0, 0), *place(1, 1)), one, full),
)
scheduling.never(
    "two_bindings_of_repelling_pods",
    "Two schedulers send bindings of pods that repel each other to one node, and neither is applied yet.",
    breaks="anti_affinity_is_kept",
    without=["start.no_other_leader"],
    script=Script(
        (*both_start, *place(0, 0), *place(1, 1)),
        {**one, "unit": 2, "share": 2},
        forall(Pod, lambda p, q: (p != q) >> repels(p, q)),
    ),
)

lacks_capacity = ~exists(Pod, Node, Share, lambda p, n, h: may_take(p, n) & (node(h) == n))

scheduling.never(
    "binding_to_node_without_capacity",
    "The scheduler sends a binding to a node that has no resources.",
    breaks="capacity_is_kept",
    without=["assume.fits"],
    script=Script(("start", *place(0, 0)), {**one, "node": 2}, ends=lacks_capacity),
)
scheduling.never(
    "pod_on_node_without_capacity",
    "A pod is bound to a node that has no resources.",
    breaks="capacity_is_kept",
    without=["assume.fits"],
    script=Script(("start", *place(0, 0), "bind"), {**one, "node": 2}, ends=lacks_capacity),
)

# ---- without fencing

all_are_bound = forall(Pod, lambda p: is_bound(p) & ~deleted(p))
loses_response: Steps = (*place(0, 0), "bind", ("time_out", {"s": 0, "p": 0}), ("forget", {"s": 0, "p": 0}))

scheduling.sometimes(
    "bound_is_reached",
    "With two schedulers and one lost response, a node with room for one pod gets three.",
    Script((*both_start, *loses_response, *place(0, 1), "bind", *place(1, 2), "bind"), {**one, "pod": 3}, full),
    all_are_bound,
    without=[ONE_WRITER],
)
scheduling.sometimes(
    "bound_after_a_new_taint",
    "A pod is bound to a node that no longer suits it.",
    Script(("start", "relabel", *place(0, 0), "bind"), one),
    exists(Pod, Node, lambda p, n: bound(p, n) & excludes(n, p)),
)
scheduling.admits(
    "bound_after_the_flush",
    "A pod is parked although it fits. The scheduler tries it again, and binds it.",
    Script(("enqueue", "assume", "send_binding", "bind", "observe_pod"), {**one, "pod": 1}, forall(Scheduler, Pod, parked)),
    "scheduling_recovers",
)
other_labels: Steps = (
    ("relabel", {"n": 0, "p": 1, "is_excluded": False}),
    ("relabel", {"n": 1, "p": 0, "is_excluded": False}),
    ("relabel", {"n": 0, "p": 0, "is_excluded": True}),
)
other_timeouts: Steps = (("time_out", {"s": 1, "p": 0}), ("time_out", {"s": 0, "p": 2}))

scheduling.never(
    "labels_are_not_listed",
    "A new scheduler knows no labels and taints, and binds a pod to a node that has never suited it.",
    breaks="node_has_suited_its_pod",
    forgets=["start.sees_excluded"],
    script=Script((*other_labels, "start", *place(0, 0), ("bind", {"n": 0})), {**one, "node": 2}, forall(Node, Pod, excludes)),
)
scheduling.never(
    "kubernetes_106361",
    "An assumed pod expires although its binding has succeeded, and the same scheduler fills the node again.",
    breaks="overcommitment_is_bounded",
    without=["forget.outcome_is_known"],
    script=Script((*both_start, *other_timeouts, *place(0, 0), "bind", "forget", *place(0, 1), "bind"), {**one, "pod": 3}, full),
)
scheduling.never(
    "more_than_no_capacity",
    "A node without resources gets a pod, although no response is lost.",
    breaks="overcommitment_is_bounded",
    without=["assume.fits"],
    script=Script(("start", *place(0, 0), "bind"), {**one, "node": 2}, ends=lacks_capacity),
)
scheduling.never(
    "standby_binds",
    "A scheduler that has never led binds a pod to the node that the leader has filled.",
    breaks="overcommitment_is_bounded",
    without=["bind.requested"],
    script=Script(("start", *place(0, 0), ("bind", {"s": 0, "p": 0}), ("bind", {"s": 1, "p": 1})), one, full),
)
scheduling.never(
    "pod_stays_on_assumed_node",
    "A scheduler ignores that a pod was bound to another node than it has assumed, and never uses that room.",
    breaks="scheduling_recovers",
    forgets=["observe_pod.counts"],
    script=Script(
        ("observe_pod",),
        {**one, "node": 2, "share": 2, "scheduler": 1},
        full & exists(Pod, is_pending) & forall(Node, available) & ~exists(Node, Pod, excludes),
        ends=exists(Scheduler, Pod, Node, lambda s, p, n: sees_pod(s, p, n) & ~counts(s, p, n)),
        cycle=["reject_pod", "park", "enqueue"],
    ),
)

# ---- whatever has happened before

SUCCESSOR = {"s": 1}
only_pod = {**one, "pod": 1}
tainted: Steps = (
    ("start", {"s": 0}),
    "observe_node",
    ("assume", {"s": 0}),
    ("stop", {"s": 0}),
    ("relabel", {"is_excluded": True}),
)
"""The node suits the pod, and a leader chooses it. That leader crashes, and the node gets a taint."""

scheduling.never(
    "former_labels_excuse_a_choice",
    "A node has once suited a pod. The next leader has observed its taint, and chooses it.",
    breaks="unsuited_node_stays_unused",
    without=["assume.not_excluded"],
    script=Script((*tainted, "start", ("observe_node", SUCCESSOR), ("assume", SUCCESSOR)), only_pod),
)
scheduling.never(
    "former_choice_is_sent",
    "A node has once suited a pod. The next leader sends a binding to it, although it has not chosen it.",
    breaks="unsuited_node_stays_unused",
    without=["send_binding.assumed"],
    script=Script((*tainted, "start", "send_binding"), only_pod),
)
scheduling.never(
    "new_taint_is_not_listed",
    "A node has once suited a pod. The next leader starts without its taint.",
    breaks="unsuited_node_stays_unused",
    forgets=["start.sees_excluded"],
    script=Script((*tainted, "start"), only_pod, ends=~exists(Scheduler, Node, Pod, sees_excluded)),
)

requests_units = forall(Share, lambda h: exists(Unit, lambda x: has(h, x)))
has_one_share_per_node = forall(Share, lambda h, k: (node(h) == node(k)) >> (h == k))


def choose(s: int, p: int) -> Steps:
    return ("observe_node", {"s": s, "n": 0}), ("assume", {"s": s, "p": p, "n": 0})


def fill(pods: int) -> Steps:
    """Return that the first scheduler binds so many pods to the first node."""
    return [step for p in range(pods) for step in (*choose(0, p), ("send_binding", {"p": p, "n": 0}), "bind")]


for room, given in ((1, requests_units & has_one_share_per_node), (2, requests_units)):
    sizes = {"pod": room + 1, "node": 3 - room, "unit": 2, "share": 2, "division": 2, "scheduler": 2}
    scheduling.never(
        f"former_leader_excuses_pod_{room + 1}",
        "A former leader has filled a node. The next one has listed the pods, and chooses that node for another.",
        breaks="overcommitment_needs_missed_pods",
        without=["assume.fits"],
        script=Script((("start", {"s": 0}), *fill(room), ("stop", {"s": 0}), "start", *choose(1, room)), sizes, given),
    )
    scheduling.never(
        f"lagging_watch_excuses_pod_{room + 1}",
        "A leader has filled a node, and chooses it for another pod before it has observed its bindings.",
        breaks="overcommitment_needs_missed_pods",
        without=["assume.fits"],
        script=Script((("start", {"s": 0}), *fill(room), *choose(0, room)), sizes, given),
    )
scheduling.never(
    "missed_deletion_excuses_all_pods",
    "A leader has missed some deletion. The periodic retry no longer queues a parked pod, although that fits on an empty node.",
    breaks="only_missed_pods_block",
    forgets=["enqueue.queued", "enqueue.parked"],
    script=Script(("miss_deletion",), {**only_pod, "scheduler": 1}, forall(Scheduler, Pod, parked), cycle=["enqueue"]),
)

# ---- why each hypothesis is needed

APART = ("capacity_is_kept", "anti_affinity_is_kept")
lists_stale: Steps = (("start", {"s": 0}), *place(0, 0), "bind", "stop", ("start", {"s": 1}), "observe_pod")

scheduling.needs(
    LISTS,
    "A new scheduler does not observe the pods that the former one has bound.",
    breaks=APART,
    script=Script((*lists_stale, *place(1, 1)), one, full),
    name="stale_list",
)
scheduling.needs(
    CURRENT_STANDBYS,
    "A standby takes over before its watch has delivered the last binding.",
    breaks=APART,
    script=Script((*lists_stale, *place(1, 1)), one, full),
)
scheduling.needs(
    KNOWN_OUTCOMES,
    "The response to a binding is lost, and the scheduler gives the pod's place to another.",
    breaks=APART,
    script=Script(("start", *loses_response, *place(0, 1)), one, full),
)
scheduling.needs(
    NAMESPACES_CACHED,
    "The scheduler lacks the labels of a namespace, so a namespaceSelector does not match its pod.",
    breaks="anti_affinity_is_kept",
    script=Script(("start", *place(0, 0), *place(0, 1)), one),
)
scheduling.needs(
    ALL_DELETIONS,
    "An assumed pod is replaced by one of the same name while the watch is broken, and its room is never used again.",
    breaks="a_pod_that_fits_is_bound",
    script=Script(("add_node", "start", *place(0, 0), "bind", ("delete", {"p": 0}), "miss_deletion"), one, full),
)

misplaces: Steps = ("observe_node", ("assume", {"p": 0}), ("reject_pod", {"p": 1}), "park", "observe_pod")
for hypothesis, cause, steps in (
    (ONE_WRITER, "A former leader binds a pod", (*both_start, *place(0, 0), "bind", "stop")),
    (KNOWN_OUTCOMES, "The response to a pod's binding is lost", ("start", *loses_response)),
    (LISTS, "A stale list lacks the binding of a pod", lists_stale),
    (CURRENT_STANDBYS, "A standby takes over without the binding of a pod", lists_stale),
):
    scheduling.needs(
        hypothesis,
        f"{cause}. The scheduler assumes it on another node and parks a second pod, which nothing wakes.",
        breaks="a_pod_that_fits_is_bound",
        script=Script(("add_node", *steps, *misplaces), {**one, "node": 2, "share": 2, "division": 2}, full),
    )
