"""The witnesses and the counterexamples of the specification of load balancers."""

from collections.abc import Callable
from typing import Any

from kubeproof.models.hypotheses import ONE_WRITER
from kubeproof.models.load_balancers.safety import (
    is_at_rest,
)
from kubeproof.models.load_balancers.state import (
    HANDLED,
    KEPT,
    RESYNCED,
    Call,
    Controller,
    Service,
    backends,
    balancer,
    eligible,
    in_flight,
    is_right,
    lapses,
    leads,
    node_cache,
    one,
    queued,
    sees_wanted,
    service_cache,
    spec,
    wants,
    were_eligible,
)
from kubeproof.models.logic import (
    Formula,
    Script,
    View,
    exists,
    forall,
)
from kubeproof.models.logic.formulas import conjunction
from kubeproof.models.logic.specification import Steps

# ---- pictures


@spec.picture(Service)
def draw(view: View, s: object) -> str:
    """`wants one, queued by c1, load balancer with n1`."""
    words = ["wants one"] if view.holds(wants, s) else []
    words += [f"queued by {c}" for c in view.all(Controller) if view.holds(queued, c, s)]
    words += [f"{k} in flight" for k in view.all(Call) if view.holds(in_flight, k, s)]
    return ", ".join([*words, f"load balancer with {view.value(backends, s)}" if view.holds(balancer, s) else "no load balancer"])


# ---- witnesses and mutants

changed: Steps = ("change_service", "observe_service")
called: Steps = ("change_service", "restart", "start_ensure")
ensured: Steps = ("start_ensure", "complete_ensure")
created: Steps = (*called, "complete_ensure")
deleted: Steps = ("delete_balancer", "complete_deletion")
joined: Steps = ("change_nodes", "observe_nodes")
updated: Steps = ("update_backends", "complete_update")
overtaken: Steps = (*called, "change_nodes", "restart", *ensured, "complete_ensure", "stop")
"""A leader is paused in a call. A node joins, the next leader creates the load balancer, and the first call is applied."""
INITIAL = conjunction(*spec.initially.values())
HAS_CAUGHT_UP = exists(
    Controller, Service, lambda c, s: leads(c) & service_cache.is_current(c, s) & node_cache.is_current(c) & ~queued(c, s)
)

spec.sometimes(
    "bound_is_reached",
    "One call of a former leader leaves one load balancer wrong.",
    Script(overtaken, one),
    exists(Controller, lambda c: is_at_rest(c) & (lapses(c) == 1)) & ~forall(Service, is_right),
    without=[ONE_WRITER],
)
spec.admits(
    "retry_after_failed_update",
    "A node joins, the update of the backends fails, and the first worker repairs them.",
    Script((*created, *joined, "update_backends", "fail", *ensured), one),
    "balancers_converge",
)
spec.admits(
    "annotation_repairs_backends",
    "A former leader leaves wrong backends, and a new annotation repairs them.",
    Script((*overtaken, "enqueue", *ensured), one, given=INITIAL),
    "balancers_recover",
)
spec.never(
    "internal_service_is_exposed",
    "A Service that has always had the type ClusterIP gets a load balancer.",
    breaks="balancers_were_wanted",
    without=["start_ensure.is_wanted"],
    script=Script(("restart", ("change_service", {"s": 0}), ("start_ensure", {"s": 1}), "complete_ensure"), one | {"service": 2}),
)
spec.never(
    "excluded_node_is_backend",
    "A node that has always been excluded becomes a backend.",
    breaks="balancers_were_wanted",
    without=["update_backends.cached_nodes"],
    script=Script(
        (("change_nodes", {"nodes": 0}), *created, *updated),
        one | {"nodes": 3},
        ends=exists(Service, lambda s: ~were_eligible(backends(s))),
    ),
)
spec.never(
    "new_leader_trusts_the_cloud",
    "A new leader does not sync a Service that was created before its start.",
    breaks="wrong_balancers_are_bounded",
    forgets=["restart.queued"],
    script=Script(("change_service", "restart"), one, ends=~exists(Controller, Service, queued)),
)
spec.never(
    "deletion_is_ignored",
    "A Service is deleted but not queued, and the sync for a new node skips it.",
    breaks="wrong_balancers_are_bounded",
    forgets=["observe_service.queued"],
    script=Script((*created, *changed, *joined), one, ends=HAS_CAUGHT_UP & forall(Service, lambda s: backends(s) != eligible())),
)
spec.never(
    "failed_creation_is_forgotten",
    "The creation of a load balancer fails and is not retried. A sync of the nodes finds no change.",
    breaks="wrong_balancers_are_bounded",
    forgets=["fail.queued"],
    script=Script((*called, "fail", "observe_nodes"), one, ends=HAS_CAUGHT_UP),
)
spec.never(
    "wrong_backends_stay",
    "As released: a former leader's call restores old backends, and nothing queues the Service again.",
    breaks="balancers_recover",
    without=[RESYNCED],
    script=Script(overtaken, one, given=INITIAL),
)
spec.never(
    "annotation_is_ignored",
    "A load balancer has wrong backends, and a new annotation does not queue its Service.",
    breaks="balancers_recover",
    forgets=["enqueue.queued"],
    script=Script(overtaken, one, given=INITIAL, cycle=("enqueue",)),
)
spec.never(
    "missing_backend",
    "As released: a node joins while the load balancer is created, and never becomes a backend.",
    breaks="balancers_converge",
    without=["update_backends.no_call_in_flight"],
    script=Script((*called, *joined, *updated, "complete_ensure"), one),
)
spec.never(
    "leaked_balancer",
    "As released: a call times out, and the cloud applies it after the Service is deleted.",
    breaks="balancers_converge",
    without=["complete_ensure.is_awaited"],
    script=Script((*called, "time_out", *changed, *deleted, "complete_ensure"), one),
)
spec.never(
    "node_change_without_sync",
    "As released: a node gets the autoscaler's taint, which starts no sync.",
    breaks="balancers_converge",
    without=[HANDLED],
    script=Script((*created, *joined, "overlook_nodes"), one),
)
spec.never(
    "failure_is_not_retried",
    "The update of the backends fails, and the Service is not queued.",
    breaks="balancers_converge",
    forgets=["fail.queued"],
    script=Script((*created, *joined, "update_backends", "fail"), one),
)
spec.needs(
    ONE_WRITER, "A former leader's call restores old backends.", breaks="balancers_converge", script=Script(overtaken, one)
)
spec.needs(
    KEPT,
    "A Service without its finalizer is deleted, and its load balancer stays.",
    breaks="balancers_converge",
    script=Script((*created, *changed, "overlook_service"), one),
)

# ---- whatever has happened before

FORMER = {"c": 0}
SUCCESSOR = {"c": 1}
served: Steps = ("change_service", ("restart", FORMER), ("observe_service", {"is_wanted": True}), *ensured, ("stop", FORMER))
"""A leader creates the load balancer, and crashes."""
cleaned_up: Steps = (*served, "change_service", ("restart", SUCCESSOR), *deleted)


def is_cached_by_a_leader(condition: Callable[[Any, Any], Formula]) -> Formula:
    return exists(Controller, Service, lambda c, s: leads(c) & condition(c, s))


spec.never(
    "former_wish_excuses_a_balancer",
    "A Service has once wanted a load balancer. The leader has observed that it wants none, and creates one.",
    breaks="deleted_balancers_stay_deleted",
    without=["start_ensure.is_wanted"],
    script=Script((*cleaned_up, "delete_balancer", "start_ensure"), one),
)
spec.never(
    "deleted_balancer_returns",
    "A Service that has once wanted a load balancer gets one without a call.",
    breaks="deleted_balancers_stay_deleted",
    without=["complete_ensure.requested"],
    script=Script(("change_service", "change_service", "restart", "complete_ensure"), one),
)
spec.never(
    "former_wish_is_remembered",
    "A process leads again, and still has the Service that wanted a load balancer.",
    breaks="deleted_balancers_stay_deleted",
    without=["restart.new_process"],
    forgets=["restart.sees_wanted"],
    script=Script((*cleaned_up, ("restart", FORMER)), one, ends=is_cached_by_a_leader(sees_wanted)),
)
spec.never(
    "wanted_balancer_is_deleted",
    "Some calls of the leader are late. It deletes the load balancer of a Service that it has observed to want one.",
    breaks="wanted_balancers_stay",
    without=["delete_balancer.is_unwanted"],
    script=Script((*created, "start_ensure", "time_out", "update_backends", "delete_balancer"), one),
)
spec.never(
    "wanted_balancer_disappears",
    "A load balancer is deleted without a call.",
    breaks="wanted_balancers_stay",
    without=["complete_deletion.requested"],
    script=Script((*created, "complete_deletion"), one),
)
spec.never(
    "wish_is_not_listed",
    "The next leader starts without the Service that wants the load balancer.",
    breaks="wanted_balancers_stay",
    forgets=["restart.sees_wanted"],
    script=Script((*served, "restart"), one, ends=is_cached_by_a_leader(lambda c, s: ~sees_wanted(c, s))),
)

FORMER_NODES = {"nodes": 0}
PRESENT_NODES = {"nodes": 1}
renewed: Steps = (
    *("change_service", ("change_nodes", FORMER_NODES), ("restart", FORMER), ("observe_nodes", FORMER_NODES)),
    *(*ensured, ("stop", FORMER), ("change_nodes", PRESENT_NODES), ("restart", SUCCESSOR), ("observe_nodes", PRESENT_NODES)),
    *(("update_backends", {**PRESENT_NODES, "k": 0}), ("complete_update", {"k": 0})),
)
"""The nodes change after a leader has crashed, and the next one updates the backends."""
spec.never(
    "former_nodes_excuse_backends",
    "The leader has observed the eligible nodes, and requests those that were eligible long ago.",
    breaks="right_backends_stay",
    without=["update_backends.cached_nodes"],
    script=Script(
        (*renewed, *changed, "delete_balancer", ("update_backends", PRESENT_NODES), ("update_backends", FORMER_NODES)), one
    ),
)
spec.never(
    "former_nodes_are_ensured",
    "The leader has observed the eligible nodes, and syncs a Service with those that were eligible long ago.",
    breaks="right_backends_stay",
    without=["start_ensure.cached_nodes"],
    script=Script((*renewed, ("start_ensure", PRESENT_NODES), ("start_ensure", FORMER_NODES)), one),
)
spec.never(
    "former_backends_return",
    "A load balancer gets its former backends without a call.",
    breaks="right_backends_stay",
    without=["complete_update.requested"],
    script=Script((*renewed, "complete_update"), one, ends=exists(Service, lambda s: backends(s) != eligible())),
)
spec.never(
    "former_nodes_are_remembered",
    "A process leads again, and still has the nodes that were eligible in its first term.",
    breaks="right_backends_stay",
    without=["restart.new_process"],
    forgets=["restart.cached_nodes"],
    script=Script((*renewed, ("restart", FORMER)), one, ends=is_cached_by_a_leader(lambda c, _: ~node_cache.is_current(c))),
)
