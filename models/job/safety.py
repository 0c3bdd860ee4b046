"""What never happens to a Job, how bad it can get, and what fencing would add."""

from typing import Any

from kubeproof.models.expectations import LASTING, OWN_CREATIONS
from kubeproof.models.hypotheses import KNOWN_OUTCOMES, LISTS, ONE_WRITER
from kubeproof.models.job.actions import create
from kubeproof.models.job.state import (
    DELETED_FAIL,
    NO_SUCCESS_POLICY,
    OWN_STATUS,
    OWN_WRITES,
    UNINTERRUPTED,
    Controller,
    Pod,
    cached_count,
    cached_pods,
    complete,
    completions,
    confirmed,
    counted,
    created,
    creating,
    deleted,
    deleting,
    expected,
    expects,
    expects_end,
    expects_untracked,
    failed,
    has_ended,
    has_led,
    has_made,
    is_active,
    is_reported,
    job,
    lapses,
    leads,
    listed,
    maker,
    orphaned,
    parallelism,
    pod_cache,
    pods,
    reckons_with,
    recounts,
    reporting,
    seems_tracked,
    sees,
    sees_active,
    sees_end,
    sees_reported,
    size,
    status_succeeded,
    succeeded,
    surplus,
    timed_out,
    uncounted_pods,
    unseen_pods,
    untracked,
    untracking,
)
from kubeproof.models.logic import Formula, exists, forall, ite
from kubeproof.models.quiet import After, begins, ends, stays_within

TRACKING = "KEP-2307, Job tracking without lingering pods"


def may_run(p: Any) -> Formula:
    return is_active(p) | creating(p)


def loses_finalizer(p: Any) -> Formula:
    return untracking(p) | untracked(p)


@job.invariant
def states_of_a_pod(p: Pod) -> Formula:
    """Everything happens to a pod after its only creation, and a status reports only successes."""
    is_written = has_ended(p) | deleting(p) | deleted(p) | loses_finalizer(p)
    of_status = ((reporting(p) | is_reported(p)) >> succeeded(p)) & (recounts() >= 0)
    return (is_written >> created(p)) & ~(creating(p) & created(p)) & of_status


@job.invariant
def expects_own_requests(c: Controller, p: Pod) -> Formula:
    """A process expects only what it has requested, and has not observed."""
    of_creation = (expects(c, p) >> (has_made(c, p) & ~sees(c, p))) & (expected(c) >= 0) & (has_made(c, p) >> has_led(c))
    of_deletion = (leads(c) & expects_end(c, p)) >> sees_active(c, p)
    return of_creation & of_deletion & (expects_untracked(c, p) >> loses_finalizer(p)) & (confirmed(c, p) >> is_reported(p))


WELL_FORMED = tuple(invariant.name for invariant in job.invariants())
"""These allow any pods, any count, any requests in flight, any stale caches, and any expected number."""

# ---- what never happens


@job.invariant(layer=1, using=WELL_FORMED, source="Job, completions", assumes=[NO_SUCCESS_POLICY])
def one_task(p: Pod) -> Formula:
    """A Job reports only pods that have succeeded as successes. Until one has, status.succeeded is 0, and a Job that needs a
    completion is not Complete."""
    claims_success = (status_succeeded > 0) | (complete() & (completions() > 0))
    return (is_reported(p) >> succeeded(p)) & (claims_success >> exists(Pod, succeeded))


@job.invariant(layer=1, using=WELL_FORMED)
def finalizer_goes_last(p: Pod) -> Formula:
    """A pod that may yet count as a success keeps its finalizer until a status has listed it."""
    may_go = is_reported(p) | failed(p) | deleted(p) | surplus(p)
    return (loses_finalizer(p) >> may_go) & ((succeeded(p) & failed(p)) >> deleted(p))


@job.corollary(using=["finalizer_goes_last"], source=TRACKING, assumes=[UNINTERRUPTED])
def no_success_is_lost(p: Pod) -> Formula:
    """A Job loses no success of a pod that it still has. A pod that has succeeded still has its finalizer, or the Job's status
    lists or counts it. The exceptions are a deleted pod, and one that a leader has dropped because the Job had ended or seemed to
    have too many active pods."""
    return (succeeded(p) & untracked(p)) >> (is_reported(p) | deleted(p) | surplus(p))


@job.invariant(layer=1, using=WELL_FORMED)
def deleted_pods_keep_finalizer(p: Pod) -> Formula:
    """A deletion takes the finalizer only from a pod that has yet to succeed, or that a leader takes for an orphan."""
    return loses_finalizer(p) >> (is_reported(p) | failed(p) | surplus(p) | orphaned(p))


@job.corollary(using=["deleted_pods_keep_finalizer"], source=TRACKING, assumes=[UNINTERRUPTED])
def success_outlives_deletion(p: Pod) -> Formula:
    """Deleting a pod that has succeeded does not lose its success. A pod that succeeds and is then deleted keeps its finalizer
    until the Job's status lists or counts it, unless a leader has dropped that very pod: because its cache lacked the Job, or the
    Job had ended or seemed to have too many active pods. A pod that succeeds only after its deletion has started may count as
    failed instead."""
    return (succeeded(p) & ~failed(p) & untracked(p)) >> (is_reported(p) | surplus(p) | orphaned(p))


# ---- how bad it can get

makers = size(
    "makers",
    Controller,
    lambda c: exists(Pod, lambda p: has_made(c, p) & is_active(p)),
    says="the leaders, past or present, that have created an active pod",
)
own_pods = size(
    "own_pods",
    Controller,
    Pod,
    lambda c, p: has_made(c, p) & ~sees_end(c, p),
    says="the pods that it has requested, and whose end it has not observed",
)
all_lapses = job.total("all_lapses", Controller, lambda c: ite(has_led(c), lapses(c), 0), says="the lapses of all")


@job.invariant(layer=1, using=WELL_FORMED)
def own_pods_are_bounded(c: Controller, p: Pod) -> Formula:
    """A process counts as many pods as it has, except for its lapses. So it has no more than the parallelism and these."""
    known = own_pods(c) - lapses(c)
    keeps_count = leads(c) >> (known <= cached_pods(c) + expected(c))
    return keeps_count & (known <= parallelism()) & (lapses(c) >= 0) & (sees_end(c, p) >> has_ended(p))


@job.corollary(using=["expects_own_requests", "own_pods_are_bounded"], source="Job, parallelism; ControllerExpectations")
def active_pods_are_bounded() -> Formula:
    """A failover can multiply the pods of a Job, but only within a bound. The active pods, which have not ended and are not
    terminating, are at most `parallelism` for each leader that has created some of them, plus one for each lapse. A lapse is a
    creation whose response is lost or whose expectation expires, a pod that a stale list sets back, or the end or deletion of
    another leader's pod that a leader observes while it has yet to observe a pod of its own. Before 1.36, a pod that a leader has
    not expected can be one, too."""
    is_bounded: Formula = pods() <= parallelism() * makers() + all_lapses()
    return is_bounded


SINCE_1_36 = OWN_CREATIONS, LISTS


def is_answerable(c: Any, p: Any) -> Formula:
    return may_run(p) & ~timed_out(p) & (maker(p) == c)


answered_pods = size("answered_pods", Pod, lambda p: is_active(p) & ~timed_out(p), says="the active pods without a timeout")
answerable_pods = size("answerable_pods", Controller, Pod, is_answerable, says="its active or requested pods without a timeout")


@job.invariant(layer=1, using=WELL_FORMED, assumes=SINCE_1_36)
def own_pods_are_counted(c: Controller, p: Pod) -> Formula:
    """A process counts each of its pods, unless the creation has timed out. So it has no more of these than the parallelism."""
    return ((leads(c) & is_answerable(c, p)) >> reckons_with(c, p)) & (answerable_pods(c) <= parallelism())


@job.corollary(using=["own_pods_are_counted"], source="Job, parallelism", assumes=SINCE_1_36)
def parallelism_per_leader() -> Formula:
    """A Job has at most `parallelism` active pods for each leader that has created some of them, besides the pods whose creation
    got no response."""
    is_bounded: Formula = answered_pods() <= parallelism() * makers()
    return is_bounded


# ---- since the last quiet state

unseen_ends = size(
    "unseen_ends", Controller, Pod, lambda c, p: has_ended(p) & ~sees_end(c, p), says="the ends that it has not observed"
)


@job.step(source="Job, parallelism; ControllerExpectations")
def creations_follow_events(c: Controller, after: After) -> Formula:
    """A leader does not keep creating pods without a cause. Since a leader last had a current cache of pods and waited for no
    pod, as at its start, it has requested at most as many pods as were then missing from the `parallelism`, plus one for each
    later event: a pod ends or is deleted, one of its creations fails, gets no response or is not observed within five minutes, or
    a stale list gives it an earlier state of a pod."""
    is_quiet = forall(Pod, lambda p: pod_cache.is_current(c, p)) & (expected(c) == 0)
    shortage = parallelism() + unseen_ends(c) - cached_pods(c) - expected(c)
    stops_waiting = (after(expected(c)) < expected(c)) & ~exists(Pod, lambda p: begins(after, sees(c, p)))
    return (leads(c) & after(leads(c))) >> stays_within(
        after,
        spends=exists(Pod, lambda p: begins(after, has_made(c, p))),
        before=ite(is_quiet, parallelism() - pods(), shortage),
        remaining=shortage,
        events=[
            exists(Pod, lambda p: begins(after, has_ended(p))),
            stops_waiting,
            exists(Pod, lambda p: ends(after, sees(c, p))),
        ],
    )


# ---- what fencing would add to the count

COUNTS_ONCE = ONE_WRITER, LISTS, OWN_WRITES

successes = size("successes", Pod, lambda p: succeeded(p), says="the pods that have succeeded")


@job.invariant(layer=1, using=WELL_FORMED, assumes=[ONE_WRITER])
def one_leader(c: Controller, d: Controller) -> Formula:
    """At most one process acts."""
    return (leads(c) & leads(d)) >> (c == d)


@job.invariant(layer=2, using=[*WELL_FORMED, "one_leader"], assumes=COUNTS_ONCE)
def counted_pods_are_untracked(c: Controller, p: Pod) -> Formula:
    """The leader knows that a counted pod has lost its finalizer, so it does not list that again."""
    is_seen = (leads(c) & (reporting(p) | is_reported(p))) >> sees(c, p)
    is_known = (counted(p) | (listed(p) & reporting(p))) >> (untracked(p) & (leads(c) >> ~seems_tracked(c, p)))
    return is_seen & is_known & (counted(p) >> (~listed(p) & ~reporting(p))) & (recounts() == 0)


@job.corollary(using=["states_of_a_pod", "counted_pods_are_untracked"], source=TRACKING, assumes=COUNTS_ONCE)
def successes_count_once() -> Formula:
    """No success is counted twice, so status.succeeded is at most the number of pods that have succeeded."""
    counts_once: Formula = (recounts() == 0) & (status_succeeded <= successes())
    return counts_once


@job.invariant(
    layer=3,
    using=["states_of_a_pod", "counted_pods_are_untracked"],
    source="Job, the condition Complete",
    assumes=(*COUNTS_ONCE, NO_SUCCESS_POLICY),
)
def complete_jobs_are_done() -> Formula:
    """A complete Job without a successPolicy has had as many successes as completions."""
    return complete() >> (completions() <= successes())


# ---- what fencing would add to the number of pods

FENCED = ONE_WRITER, LISTS, LASTING, KNOWN_OUTCOMES


def is_useful(p: Any) -> Formula:
    return (may_run(p) | succeeded(p)) & ~surplus(p)


possible_pods = size("possible_pods", Pod, may_run, says="the pods that are active or may yet be created")
useful_pods = size("useful_pods", Pod, is_useful, says="the pods that have succeeded or may yet, and are not surplus")


@job.invariant(layer=2, using=[*WELL_FORMED, "one_leader"], assumes=FENCED)
def new_pods_are_expected(c: Controller) -> Formula:
    """The leader expects as many pods as it has yet to observe."""
    return leads(c) >> (unseen_pods(c) <= expected(c))


@job.lemma(create, using=WELL_FORMED)
def pods_are_cached_or_unseen(c: Controller) -> Formula:
    """A pod that may run is active in the cache, or is yet to be delivered."""
    is_covered: Formula = possible_pods() <= cached_pods(c) + unseen_pods(c)
    return is_covered


@job.invariant(layer=3, using=[*WELL_FORMED, "new_pods_are_expected"], source="Job, parallelism", assumes=FENCED)
def parallelism_is_kept() -> Formula:
    """At most `parallelism` pods are active or being created. Terminating pods do not count."""
    is_kept: Formula = possible_pods() <= parallelism()
    return is_kept


@job.invariant(layer=2, using=[*WELL_FORMED, "one_leader"], assumes=(ONE_WRITER, LISTS, DELETED_FAIL))
def untracked_successes_are_known(c: Controller, p: Pod) -> Formula:
    """Before a success loses its finalizer, the leader has had a status that includes it."""
    is_known = is_reported(p) & (leads(c) >> (sees_reported(c, p) | confirmed(c, p)))
    return ((loses_finalizer(p) & is_useful(p)) >> is_known) & ~(succeeded(p) & failed(p))


@job.lemma(create, using=[*WELL_FORMED, "untracked_successes_are_known"], assumes=[OWN_STATUS])
def useful_pods_are_known(c: Controller) -> Formula:
    """The leader takes each pod that has succeeded or may yet for active or for a success, unless it is yet to be delivered."""
    is_covered: Formula = useful_pods() <= cached_pods(c) + unseen_pods(c) + cached_count(c) + uncounted_pods(c)
    return is_covered


@job.invariant(
    layer=3,
    using=[*WELL_FORMED, "new_pods_are_expected", "untracked_successes_are_known"],
    source="Job, completions",
    assumes=(*FENCED, OWN_STATUS, DELETED_FAIL, UNINTERRUPTED),
)
def completions_not_exceeded() -> Formula:
    """At most `completions` pods are active, are being created or have succeeded, besides any that were dropped as surplus."""
    is_kept: Formula = useful_pods() <= completions()
    return is_kept


for name in (*job.properties, *job.lemmas):
    job.leaves_epr(name, "each pod has a maker, and each process has a number of pods")
