"""Runs that test the specification: what must be possible, what must not, and what each hypothesis prevents."""

from collections.abc import Callable
from typing import Any

from kubeproof.models.daemon_set.state import (
    Controller,
    Node,
    Pod,
    Profile,
    Template,
    are_twins,
    daemon_set,
    dismissed,
    is_present,
    is_running,
    is_used,
    leads,
    lost,
    maker,
    profile,
    sees,
    sees_profile,
    sees_removed,
    sees_template,
    suits,
    target,
    template,
    template_of,
    tolerates,
)
from kubeproof.models.expectations import LASTING
from kubeproof.models.hypotheses import KNOWN_OUTCOMES, LISTS, ONE_WRITER
from kubeproof.models.logic import TRUE, Formula, Script, exists, forall
from kubeproof.models.logic.specification import Steps


def _is_suited(n: Any) -> Formula:
    return suits(template(), profile(n))


all_suit = forall(Template, Profile, suits)
some_suit = forall(Node, _is_suited) & exists(Profile, lambda f: ~tolerates(template(), f))
"""The nodes suit the DaemonSet, but could be edited so that they do not."""
has_outdated_pod = exists(Pod, lambda p: is_used(p) & (template_of(p) != template()))


def _script(*steps: Any, given: Formula = all_suit, ends: Formula = TRUE, cycle: Steps = (), **sizes: int) -> Script:
    """Return a run that begins with the start of process 0. By default there is one node, which suits the one template."""
    default = {"pod": 2, "node": 1, "profile": 1, "template": 1, "controller": 2}
    return Script((("start", {"c": 0}), *steps), default | sizes, given=given, ends=ends, cycle=cycle)


def _step(action: str, c: int, p: int, **others: int) -> tuple[str, dict[str, int]]:
    return action, {"c": c, "p": p, **others}


def _make_pod(c: int, p: int, n: int = 0) -> Steps:
    return _step("create", c, p, n=n), ("apply_creation", {"p": p})


crash = "stop", {"c": 0}
takeover = "start", {"c": 1}
request = _step("create", 0, 0)
first_pod = _make_pod(0, 0)
observed_pod = *first_pod, _step("observe", 0, 0)
replaced_pod = *observed_pod, "remove", "observe", *_make_pod(0, 1), _step("observe", 0, 1)
resyncs = "observe_template", "observe_node"
twins = takeover, *first_pod, *_make_pod(1, 1)

# ---- what must be possible

daemon_set.sometimes(
    "failed_pod_is_replaced",
    "After a crash the next leader deletes a pod that has failed, and replaces it.",
    _script(*first_pod, crash, "end", takeover, "delete", "apply_deletion", "remove", "observe", *_make_pod(1, 1)),
    exists(Pod, is_running),
)
daemon_set.sometimes(
    "outdated_pod_is_deleted",
    "The DaemonSet gets another template, and its pod is deleted.",
    _script(*observed_pod, "edit_template", "observe_template", "delete", "apply_deletion", template=2),
    exists(Pod, lambda p: dismissed(p) & (template_of(p) != template())),
)
daemon_set.sometimes(
    "misplaced_pod_is_deleted",
    "A node no longer suits the DaemonSet, and its pod is deleted.",
    _script(*observed_pod, "edit_node", "observe_node", "delete", "apply_deletion", given=some_suit, profile=2),
    exists(Pod, dismissed),
)
daemon_set.sometimes(
    "bound_is_reached",
    "Two leaders each create a pod for one node. One of them gets no response, and creates a third pod.",
    _script(*twins, _step("time_out", 0, 0), *_make_pod(0, 2), pod=3),
    forall(Pod, is_present) & forall(Pod, lambda p, q: (lost(p) & lost(q)) >> (p == q)),
    without=[ONE_WRITER],
)
daemon_set.sometimes(
    "other_pod_meets_expectation",
    "A former leader takes its successor's pod on one node for its own pod on another, and creates that one again.",
    _script(takeover, *_make_pod(1, 0, n=1), *_make_pod(0, 1), _step("mistake", 0, 1), *_make_pod(0, 2), pod=3, node=2),
    exists(Pod, lambda p, q: are_twins(p, q) & (maker(p) == maker(q))),
    without=[ONE_WRITER],
)
daemon_set.admits(
    "one_pod_after_two_leaders",
    "Two leaders have each created a pod for one node. The one that remains deletes one of them.",
    _script(*twins, crash, "observe", "observe", "delete", "apply_deletion", "remove", "observe", pod=3, cycle=resyncs),
    "daemons_recover",
)

# ---- what must be impossible


def _forbid_start_without(symbol: str, lack: str, before: Steps, is_misled: Callable[[Any], Formula]) -> None:
    harm = ~has_outdated_pod & forall(Controller, lambda c: leads(c) >> is_misled(c))
    daemon_set.never(
        f"start_without_{symbol}",
        f"A node has its pod. A new leader acts before it has listed the objects, and its cache {lack}.",
        breaks="settled_pods_stay",
        forgets=[f"start.{symbol}"],
        script=_script(*before, crash, takeover, given=some_suit, ends=harm, profile=2, template=2),
    )


daemon_set.never(
    "pod_for_unsuited_node",
    "A pod is requested for a node that has never suited the DaemonSet.",
    breaks="pods_suit_their_nodes",
    without=["create.node_is_suited"],
    script=_script(request, given=~exists(Template, Profile, suits)),
)
daemon_set.never(
    "other_node_excuses_a_pod",
    "One node begins to suit the DaemonSet. A pod is created for another, which is edited too but has never suited it.",
    breaks="pods_suit_their_nodes",
    without=["create.node_is_suited"],
    script=_script(
        ("edit_node", {"n": 0, "f": 0}),
        ("edit_node", {"n": 1, "f": 1}),
        *_make_pod(0, 0, n=1),
        given=~exists(Node, _is_suited),
        ends=exists(Node, _is_suited) & ~exists(Pod, lambda p: is_used(p) & _is_suited(target(p))),
        node=2,
        profile=2,
    ),
)
daemon_set.never(
    "pod_of_unknown_template",
    "A pod is requested with a template that the DaemonSet has never had.",
    breaks="pods_suit_their_nodes",
    forgets=["create.template_of"],
    script=_script(
        request, given=all_suit & forall(Pod, lambda p: template_of(p) != template()), ends=has_outdated_pod, template=2
    ),
)
daemon_set.never(
    "needed_pod_is_deleted",
    "A new leader deletes the only pod that a node has ever had, although nothing has changed.",
    breaks="no_deletion_without_cause",
    without=["delete.has_cause"],
    script=_script(*first_pod, takeover, _step("delete", 1, 0), given=some_suit, profile=2, template=2),
)
daemon_set.never(
    "pod_of_other_node_is_a_twin",
    "Two nodes have one pod each. The controller deletes one of them as a duplicate.",
    breaks="no_deletion_without_cause",
    without=["delete.has_cause"],
    script=_script(*observed_pod, *_make_pod(0, 1, n=1), _step("delete", 0, 0), "apply_deletion", node=2),
)
daemon_set.never(
    "former_pod_excuses_a_deletion",
    "The pod of a node was replaced long ago. The leader has observed that, and deletes the replacement.",
    breaks="settled_pods_stay",
    without=["delete.has_cause"],
    script=_script(*replaced_pod, _step("delete", 0, 1)),
)
daemon_set.never(
    "busy_nodes_excuse_a_second_pod",
    "A node has its pod. While the leader waits for the pods of two other nodes, it requests a second one for this node.",
    breaks="settled_pods_stay",
    without=["create.node_has_no_pod"],
    script=_script(*observed_pod, *_make_pod(0, 1, n=1), _step("create", 0, 2, n=2), _step("create", 0, 3, n=0), pod=4, node=3),
)
_forbid_start_without("sees", "lacks that pod", first_pod, lambda c: ~exists(Pod, lambda p: sees(c, p)))
_forbid_start_without("sees_removed", "has a former pod", replaced_pod, lambda c: ~exists(Pod, lambda p: sees_removed(c, p)))
_forbid_start_without("sees_template", "has another template", first_pod, lambda c: sees_template(c) != template())
_forbid_start_without(
    "sees_profile",
    "has labels of the node that the pod does not tolerate",
    first_pod,
    lambda c: ~exists(Node, lambda n: tolerates(template(), sees_profile(c, n))),
)
daemon_set.never(
    "no_expectations",
    "Without any fault, a leader requests a second pod for a node while the first one is in flight.",
    breaks="one_pod_per_leader",
    without=["create.expects_no_pod"],
    script=_script(request, _step("observe_past", 0, 0), _step("create", 0, 1)),
)
daemon_set.never(
    "cached_pod_is_ignored",
    "Each list contains the leader's pod, and it creates a second one for that node.",
    breaks="one_pod_per_leader",
    without=["create.node_has_no_pod"],
    script=_script(*observed_pod, _step("observe_past", 0, 0, is_created=True), *_make_pod(0, 1)),
)
daemon_set.never(
    "creation_is_repeated",
    "The only leader requests two pods for one node.",
    breaks="one_pod_per_node",
    without=["create.expects_no_pod"],
    script=_script(request, _step("create", 0, 1)),
)
daemon_set.never(
    "terminating_pod_is_replaced",
    "A node gets a new pod while its former one is still terminating.",
    breaks="one_pod_per_node",
    without=["create.node_has_no_pod"],
    script=_script(*observed_pod, "evict", "observe", *_make_pod(0, 1)),
)
daemon_set.never(
    "failed_creation_is_awaited",
    "A creation is rejected. The leader expects the pod for ever, so the node never gets one.",
    breaks="daemons_recover",
    forgets=["reject.expects"],
    script=_script(request, "reject", cycle=resyncs),
)

# ---- what each hypothesis prevents

daemon_set.needs(
    ONE_WRITER,
    "A leader that was paused creates a pod for a node concurrently with the new leader.",
    name="two_leaders",
    breaks="one_pod_per_node",
    script=_script(*twins),
)
daemon_set.mutant(
    "late_creation",
    "A creation of the former leader is applied after the next one has listed the pods.",
    breaks="one_pod_per_node",
    without=["start.no_late_write"],
    script=_script(request, crash, takeover, "apply_creation", *_make_pod(1, 1)),
)
daemon_set.needs(
    LISTS,
    "A new leader has no expectations, and its first list lacks the pod of its predecessor.",
    breaks="one_pod_per_node",
    script=_script(*first_pod, crash, takeover, _step("observe_past", 1, 0), *_make_pod(1, 1)),
)
daemon_set.needs(
    KNOWN_OUTCOMES,
    "A pod is created, but the response is lost. The controller creates another one.",
    breaks="one_pod_per_node",
    script=_script(*first_pod, "time_out", *_make_pod(0, 1)),
)
daemon_set.needs(
    LASTING,
    "Before 1.36, the controller creates a second pod if its informer lags by more than five minutes.",
    breaks="one_pod_per_node",
    script=_script(*first_pod, "expire", *_make_pod(0, 1)),
)
