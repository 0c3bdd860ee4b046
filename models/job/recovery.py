"""That a Job returns to the right number of active pods from any state.

The last leader first counts all successes. From then on it wants a fixed number of pods, and gets them as a ReplicaSet does.
Two things do not heal: a status.succeeded that is too high, and an active pod of a complete Job, which no sync looks at.
"""

from typing import Any

from kubeproof.models.job.safety import WELL_FORMED
from kubeproof.models.job.state import (
    UNINTERRUPTED,
    Pod,
    cached_pods,
    completions,
    count_successes,
    count_wanted,
    created,
    creating,
    creations,
    deleting,
    deletions,
    environment,
    expected,
    expects_end,
    has_ended,
    has_yet_to_see,
    is_over,
    is_used,
    job,
    leads,
    listed,
    pod_cache,
    pods,
    recount_cache,
    reliable_pods,
    relies_on,
    reporting,
    reports,
    seems_tracked,
    sees,
    sees_end,
    sees_success,
    status_cache,
    status_succeeded,
    succeeded,
    unseen_pods,
    untracked,
    untracking,
)
from kubeproof.models.logic import ENABLED, Formula, Liveness, exists, forall, iff, ite, those

SYNCS = "each event queues the Job, and so does the resync after 12 to 24 hours"


def has_stored_status(c: Any) -> Formula:
    return forall(Pod, lambda p: status_cache.is_current(c, p)) & recount_cache.is_current(c)


def may_report(c: Any, p: Any) -> Formula:
    return ~is_over & has_stored_status(c) & ~reporting(p)


def knows_activity(c: Any, p: Any) -> Formula:
    return iff(sees(c, p), created(p)) & iff(sees_end(c, p), has_ended(p))


def is_quiet(c: Any) -> Formula:
    """No creation or deletion is in flight or expected, and the process knows which pods are active."""
    is_current = forall(Pod, lambda p: knows_activity(c, p) & ~expects_end(c, p))
    return creations.have_ended() & deletions.have_ended() & is_current & (expected(c) == 0)


def waits_in_vain(c: Any, p: Any) -> Formula:
    """No event can meet the expectation: that of this pod's deletion if there is one, or else that of a new pod."""
    in_vain: Formula = ite(expects_end(c, p), ~deleting(p) & ~has_ended(p), unseen_pods(c) < expected(c))
    return in_vain


def _measure_excess(term: Any, limit: Any) -> Any:
    return ite(limit < term, term - limit, 0)


all_are_counted = forall(Pod, lambda p: succeeded(p) >> (untracked(p) & ~listed(p)))

live = Liveness(job)
live.start_anywhere(*WELL_FORMED)
live.stop("succeed", "fail", "evict", "deliver_pod", "deliver_status", "deliver_recounts")
live.stop("reject_creation", "reject_deletion", "reject_patch", "reject_status")
live.calms("expire", waits_in_vain, "a request and its event eventually take less than five minutes")
for action in ("create", "delete_surplus"):
    live.calms(action, lambda: ~is_over, "a leader that has observed the end of a Job no longer scales it")
live.assume("names_remain", exists(Pod, lambda p: ~is_used(p)), "only finitely many UIDs are in use")
leader = environment.end_failovers(live)
live.fair("list_success", each="c p", only=may_report, because=SYNCS)
live.fair("untrack", each="c p", only=lambda c, p: may_report(c, p) & listed(p) & seems_tracked(c, p), because=SYNCS)
live.fair("count", each="c p", only=may_report, because=SYNCS)
live.fair("apply_status", each="p")
live.fair("apply_patch", each="p")
live.fair("observe_pod", each="c p")
live.fair("observe_status", each="c")


def is_new_success(p: Any) -> Formula:
    return succeeded(p) & seems_tracked(leader, p)


def lags_behind_success(p: Any) -> Formula:
    return succeeded(p) & ~pod_cache.is_current(leader, p)


live.settles(
    "counting_ends",
    "The Job is over, or no success is left to count, and the leader has observed that.",
    is_over | (all_are_counted & reports.have_ended() & has_stored_status(leader) & ~exists(Pod, lags_behind_success)),
    rank=[
        those(~is_over),
        those(Pod, lambda p: succeeded(p) & ~sees_success(leader, p)),
        those(Pod, is_new_success),
        # A former leader's request may count a pod that the last one then lists again.
        those(Pod, lambda p: is_new_success(p) & listed(p) & reporting(p)),
        those(Pod, lambda p: is_new_success(p) & ~listed(p) & ~reporting(p)),
        those(Pod, lambda p: ~listed(p) & reporting(p)),
        those(Pod, lambda p: listed(p) & ~reporting(p)),
        those(Pod, lambda p: listed(p)),
        those(Pod, lambda p: succeeded(p) & ~untracked(p)),
        those(Pod, lags_behind_success),
        those(~has_stored_status(leader)),
    ],
    helpful={
        **dict.fromkeys(("list_success", "untrack", "count", "apply_status"), ENABLED),
        "apply_patch": lambda p: untracking(p) & succeeded(p) & ~untracked(p),
        "observe_pod": lambda c, p: leads(c) & lags_behind_success(p),
        "observe_status": lambda c: leads(c) & ~has_stored_status(c),
    },
)

live.settles(
    "successes_are_known",
    "The Job is over, or the leader's number of successes is status.succeeded.",
    is_over | (count_successes(leader) == status_succeeded),
    rank=[],
    helpful={},
)

live.fair("create", each="c", only=is_quiet, because=SYNCS)
live.fair("delete_surplus", each="c", only=is_quiet, because=SYNCS)
live.fair("finish", only=lambda: ~is_over & all_are_counted & (pods() == 0) & (completions() <= status_succeeded), because=SYNCS)
live.fair("expire", each="c p")
live.fair("apply_creation", each="p")
live.fair("apply_deletion", each="p")

wanted = count_wanted(status_succeeded)
live.settles(
    "leader_rests",
    "The Job is over, or the leader has observed all pods, expects nothing, and has neither too few nor too many.",
    is_over | (is_quiet(leader) & (wanted <= cached_pods(leader)) & (reliable_pods(leader) <= wanted)),
    rank=[
        those(~is_over),
        # The faults have left deletions that the leader does not expect, and expectations that nothing will meet.
        those(Pod, lambda p: ~has_ended(p) & ~iff(deleting(p), expects_end(leader, p))),
        those(Pod, lambda p: has_ended(p) & ~sees_end(leader, p) & ~expects_end(leader, p)),
        _measure_excess(expected(leader), unseen_pods(leader)),
        # Then it creates what is missing, and observes all new pods.
        ite(is_over, 0, _measure_excess(wanted, reliable_pods(leader) + expected(leader))),
        those(Pod, lambda p: creating(p)),
        those(Pod, lambda p: has_yet_to_see(leader, p)),
        # Then it deletes the surplus.
        those(Pod, lambda p: relies_on(leader, p)),
        those(Pod, lambda p: deleting(p)),
        those(Pod, lambda p: expects_end(leader, p)),
    ],
    helpful={
        **dict.fromkeys(("create", "delete_surplus", "expire", "apply_creation", "apply_deletion"), ENABLED),
        "observe_pod": lambda c, p: leads(c) & ~knows_activity(c, p),
    },
)
live.settles(
    "job_recovers",
    "A Job ends, or returns to the right number of active pods. It then has no success left to count, and exactly as many"
    " active pods as `parallelism` and the completions missing from status.succeeded allow. That holds from any state of a Job"
    " that is not suspended, once one leader remains, requests succeed, deleted pods terminate, no other pods end, and watches"
    " lag by less than five minutes. It may take until the resync after 12 to 24 hours. After a failed pod it also takes the"
    " backoff, which runs from the time that the pod's node has reported, so a clock that is ahead prolongs it. A"
    " status.succeeded that is too high stays so, and a complete Job may keep active pods.",
    is_over | (all_are_counted & (status_succeeded < completions()) & (pods() == wanted)),
    rank=[those(~is_over)],
    helpful={"finish": ENABLED},
    source="Job",
    assumes=(UNINTERRUPTED,),
)
