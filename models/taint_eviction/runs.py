"""Runs that test the specification: what must be possible, what must not, and what each hypothesis prevents."""

from typing import Any

from kubeproof.models.hypotheses import ONE_WRITER
from kubeproof.models.logic import TRUE, Formula, Script, exists, forall
from kubeproof.models.logic.specification import Steps
from kubeproof.models.taint_eviction.safety import evictors, victims
from kubeproof.models.taint_eviction.state import (
    AWAITS_TAINTS,
    BY_UID,
    REPLACEMENTS,
    RETRIED,
    Controller,
    Node,
    Pod,
    leads,
    name,
    ready,
    repeats,
    sees_ready,
    sees_tainted,
    spec,
    time_left,
    timer,
    tolerates,
    toleration,
    zero,
)

SIZES = {"node": 2, "zone": 1, "pod": 1, "name": 1, "controller": 2, "attempt": 1}


def _script(*steps: Any, pods: int = 1, given: Formula = TRUE, cycle: Steps = ()) -> Script:
    return Script(steps, SIZES | {"pod": pods, "name": pods}, given=given, cycle=cycle)


def _step(action: str, **arguments: int) -> tuple[str, dict[str, int]]:
    return action, arguments


def _hit(c: int, q: int) -> Steps:
    return _step("evict", c=c, p=0), _step("apply_eviction", c=c, p=0, q=q)


start = _step("restart", c=0)
takeover = _step("restart", c=1)
crash = _step("stop", c=0)
first_pod = _step("bind", p=0)
second_pod = _step("bind", p=1)
stranded = first_pod, start, _step("lose", n=0)
request = _step("taint", c=0, n=0)
noticed = request, "apply_taint", _step("deliver_node", c=0, n=0)
scheduled = *stranded, *noticed, _step("observe", c=0, p=0)
eviction = _step("evict", p=0), "apply_eviction"
IDLE = ("time_passes",)
all_ready = forall(Node, ready)

# ---- what must be possible

spec.admits(
    "eviction_after_an_outage",
    "All nodes are lost, and one returns. The pod of the other is evicted.",
    _script(
        *stranded,
        "pause",
        "report_ready",
        "deliver_node",
        "resume",
        *noticed,
        "observe",
        *eviction,
        "deliver_pod",
        "observe",
        cycle=IDLE,
    ),
    "lost_pods_are_evicted",
)
spec.admits(
    "late_taint_is_removed",
    "The taint of a former leader arrives when the node is ready again. The next leader removes it.",
    _script("apply_taint", "deliver_node", "untaint", "deliver_node", given=all_ready, cycle=IDLE),
    "taints_recover",
)
spec.sometimes(
    "bound_is_reached",
    "Two leaders evict a pod, and one response is lost. They delete that pod and two successors.",
    Script(
        (
            *(*scheduled, takeover, _step("observe", c=1, p=0), *_hit(c=1, q=0)),
            *(second_pod, *_hit(c=0, q=1)),
            *(_step("bind", p=2), _step("time_out", c=0, p=0), *_hit(c=0, q=2)),
        ),
        SIZES | {"node": 1, "pod": 3, "name": 2},  # In the link to api.py, the node has a name, too.
    ),
    exists(Pod, lambda p: (victims(p) == 3) & (evictors(p) == 2) & (repeats(p) == 1)),
    without=[ONE_WRITER, BY_UID],
)

# ---- what the release does

spec.needs(
    RETRIED,
    "As released: the API server is unavailable when a timer fires, and the pod stays on its lost node.",
    breaks="lost_pods_are_evicted",
    script=_script(*scheduled, "evict", "reject_eviction", "abandon", cycle=IDLE),
    name="eviction_is_abandoned",
)
spec.needs(
    REPLACEMENTS,
    "As released: an evicted pod is replaced on the same node while the watch is broken, and its successor stays.",
    breaks="lost_pods_are_evicted",
    script=_script(*scheduled, *eviction, second_pod, _step("overlook", c=0, p=0, q=1), pods=2, cycle=IDLE),
    name="successor_is_overlooked",
)
spec.never(
    "successor_is_evicted",
    "As released: a pod is replaced before its eviction arrives. That deletes the successor, which tolerates the taint.",
    breaks="tolerant_pod_stays",
    without=[BY_UID],
    script=_script(*scheduled, "delete", second_pod, *_hit(c=0, q=1), pods=2, given=exists(Pod, tolerates)),
)
spec.never(
    "taint_in_an_outage",
    "As released: one loop of the controller taints a node while another finds that no node is ready.",
    breaks="outage_taints_no_node",
    without=[AWAITS_TAINTS],
    script=_script(start, request, "pause", "apply_taint"),
)
spec.needs(
    ONE_WRITER,
    "The taint of a former leader arrives when the next one has stopped evictions.",
    breaks="outage_taints_no_node",
    script=_script(start, request, crash, takeover, "pause", "apply_taint"),
)

# ---- what must not be possible

spec.never(
    "ready_node_is_drained",
    "A node that has always been ready is tainted, and loses its pod.",
    breaks="no_eviction_without_cause",
    without=["taint.is_unready", "deliver_node.was_stored"],
    script=_script(*scheduled, *eviction, given=all_ready),
)
spec.never(
    "toleration_is_cut_short",
    "A pod that tolerates the taint for some time is evicted at once.",
    breaks="no_eviction_without_cause",
    without=["evict.toleration_has_ended"],
    script=_script(*scheduled, *eviction, given=forall(Pod, lambda p: zero < toleration(p))),
)
for mutant, claim in {
    "toleration_is_ignored": "tolerant_pod_stays",
    "tolerant_pod_is_a_cause": "no_eviction_without_cause",
    "eviction_without_an_event": "evictions_are_bounded",
}.items():
    spec.never(
        mutant,
        "A pod that tolerates the taint is evicted.",
        breaks=claim,
        without=["evict.is_scheduled"],
        script=_script(*scheduled, *eviction, given=forall(Pod, tolerates)),
    )
spec.never(
    "other_name_is_hit",
    "The eviction of a pod deletes one of another name.",
    breaks="no_eviction_without_cause",
    without=["apply_eviction.has_the_name"],
    script=_script(*scheduled, second_pod, *_hit(c=0, q=1), pods=2, given=exists(Pod, lambda p, q: name(p) != name(q))),
)
spec.never(
    "namesake_is_invented",
    "A pod is evicted because of a namesake that has never existed.",
    breaks="no_eviction_without_cause",
    without=["deliver_pod.was_stored"],
    script=_script(start, *noticed, "deliver_pod", "observe", second_pod, *_hit(c=0, q=1), pods=2),
)
spec.never(
    "timer_fires_twice",
    "One leader evicts a pod, and then its successor, without a fault or a further event.",
    breaks="evictions_are_bounded",
    forgets=["evict.timer"],
    script=_script(*scheduled, *eviction, second_pod, *eviction, pods=2),
)
spec.never(
    "taint_stays",
    "A node is ready again, and keeps its taint.",
    breaks="taints_recover",
    forgets=["untaint.tainted"],
    script=_script("apply_taint", "deliver_node", given=all_ready, cycle=("untaint", *IDLE)),
)
spec.never(
    "rates_stay_zero",
    "As released with node-eviction-rate=1: a node returns after an outage, and the rate stays zero.",
    breaks="lost_pods_are_evicted",
    forgets=["resume.paused"],
    script=_script(*stranded, "observe", "pause", "report_ready", "deliver_node", cycle=("resume", *IDLE)),
)
spec.never(
    "timers_are_lost",
    "A new leader does not schedule the evictions for taints that exist already.",
    breaks="lost_pods_are_evicted",
    forgets=["restart.event"],
    script=_script(*scheduled, crash, takeover, cycle=IDLE),
)

# ---- what must not be possible, whatever has happened before


def _on_one_node(*steps: Any, given: Formula = TRUE, ends: Formula = TRUE, pods: int = 1) -> Script:
    return Script(steps, SIZES | {"node": 1, "pod": pods}, given=given, ends=ends)


recovered = *scheduled, crash, "report_ready", "untaint"
"""A leader schedules an eviction, and crashes. The node returns, and loses its taint."""
may_stay_a_while = forall(Pod, lambda p: zero < toleration(p))

spec.never(
    "former_outage_excuses_a_taint",
    "A node was once lost. The next leader has observed that it is ready, and taints it.",
    breaks="recovered_node_stays_untainted",
    without=["taint.is_unready"],
    script=_on_one_node(*recovered, takeover, "taint"),
)
spec.never(
    "former_taint_returns",
    "A node that has recovered gets its taint again without a request.",
    breaks="recovered_node_stays_untainted",
    without=["apply_taint.requested"],
    script=_on_one_node("mark_unready", "report_ready", start, "apply_taint"),
)
spec.never(
    "recovery_is_not_listed",
    "The next leader starts without the condition Ready of a node that has recovered.",
    breaks="recovered_node_stays_untainted",
    forgets=["restart.sees_ready"],
    script=_on_one_node(*recovered, takeover, ends=~exists(Controller, Node, sees_ready)),
)
spec.never(
    "former_outage_excuses_an_eviction",
    "A node was once lost. The next leader has observed that it has no taint, and evicts its pod.",
    breaks="untainted_node_keeps_its_pods",
    without=["evict.is_scheduled"],
    forgets=["evict.attempted"],
    script=_on_one_node(*recovered, takeover, "evict"),
)
spec.never(
    "former_eviction_is_retried",
    "A node was once lost. The next leader retries an eviction that it has never attempted.",
    breaks="untainted_node_keeps_its_pods",
    without=["time_out.was_attempted"],
    script=_on_one_node(*recovered, takeover, "time_out"),
)
spec.never(
    "former_taint_is_remembered",
    "A process leads again, and still has the taint that the node has lost.",
    breaks="untainted_node_keeps_its_pods",
    without=["restart.new_process"],
    forgets=["restart.sees_tainted"],
    script=_on_one_node(*recovered, start, ends=exists(Controller, Node, lambda c, n: leads(c) & sees_tainted(c, n))),
)

cancelled = *scheduled, "time_passes", "untaint", _step("deliver_node", c=0, is_tainted=False), _step("observe", c=0, p=0)
tainted_again = *cancelled, *noticed, _step("observe", c=0, p=0)
spec.never(
    "former_outage_uses_up_the_toleration",
    "A node is lost for the second time. The timer of its pod resumes where it was cancelled.",
    breaks="each_outage_gets_full_toleration",
    forgets=["observe.time_left"],
    script=_on_one_node(
        *tainted_again,
        given=may_stay_a_while,
        ends=exists(Controller, Pod, lambda c, p: timer(c, p) & (time_left(c, p) < toleration(p))),
    ),
)
spec.never(
    "second_timer_fires_early",
    "A node is lost for the second time, and its pod is evicted at once.",
    breaks="each_outage_gets_full_toleration",
    without=["evict.toleration_has_ended"],
    script=_on_one_node(*tainted_again, "evict", given=may_stay_a_while),
)
spec.never(
    "cancelled_timer_fires",
    "A timer was cancelled, and its pod is evicted.",
    breaks="each_outage_gets_full_toleration",
    without=["evict.is_scheduled"],
    script=_on_one_node(*cancelled, "evict"),
)
spec.never(
    "cancelled_timer_excuses_a_victim",
    "A timer was cancelled long ago. In the next outage, one timer evicts the pod and then its successor.",
    breaks="victims_follow_events",
    without=["evict.is_scheduled"],
    script=_on_one_node(*tainted_again, *eviction, second_pod, _step("evict", p=0), pods=2),
)
