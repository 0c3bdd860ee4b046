"""The state of a Job, of its pods, and of the processes of its controller."""

from typing import Any

from kubeproof.models.environment import Environment
from kubeproof.models.expectations import Expectations
from kubeproof.models.hypotheses import CONTROLLER_STATUS, FINAL_PHASES, NO_FENCING, OWN_PODS
from kubeproof.models.logic import TRUE, Element, Formula, Hypothesis, Integer, Release, Specification, View, forall, ite


class Pod(Element):
    """A pod, by its UID."""


class Task(Element):
    """One of the Job's completions. There are `completions` of them."""


class Lane(Element):
    """A slot for one active pod. There are `parallelism` of them."""


class Controller(Element):
    """One run of a controller process: after a restart it counts as another one."""


BUILT_IN = Hypothesis("built_in_job_controller", "the Job has no managedBy that names another controller")
FIXED_COUNTS = Hypothesis(
    "fixed_job_counts", "the Job sets `completions` (it is no work queue), and neither that nor its `parallelism` changes"
)
NOT_INDEXED = Hypothesis("no_indexes", "the Job's completionMode is NonIndexed; an Indexed one counts indexes, and not pods")
NO_SUCCESS_POLICY = Hypothesis(
    "no_success_policy", "the Job has no successPolicy, which could complete it after fewer successes than `completions`"
)
UNINTERRUPTED = Hypothesis(
    "uninterrupted_job",
    "the Job is not suspended or deleted, and does not fail by its backoffLimit, activeDeadlineSeconds or podFailurePolicy; in"
    " those cases the controller stops counting active pods",
)
OWN_WRITES = Hypothesis(
    "own_pods_observed",
    "a controller that has removed a pod's finalizer remembers that until it has observed it; Kubernetes forgets it after any"
    " error, including NotFound",
    unmet=True,
)
OWN_STATUS = Hypothesis(
    "own_status_observed",
    "before it creates a pod, the controller has observed its own acknowledged writes of the Job's status",
    unmet=True,
    fixed_in="1.36",  # The feature gate is StaleControllerConsistencyJob.
)
DELETED_FAIL = Hypothesis(
    "deleted_pods_fail",
    "no pod succeeds after its deletion has started; unless the podReplacementPolicy is Failed, it counts as failed and is"
    " replaced",
    unmet=True,
)

job = Specification(
    "job",
    "With any number of leaders, a Job keeps its successes, has a bounded number of active pods, and returns to the right one.",
    (Pod, Task, Lane, Controller, Integer),
    universes=({"pod": 2, "task": 1, "lane": 2, "controller": 2}, {"pod": 2, "task": 2, "lane": 1, "controller": 2}),
    release=Release(
        "Kubernetes",
        unmet=(
            NO_FENCING,
            "A leader whose watch of pods lags can count a success again. If the pod is gone, it does so in each sync, until the"
            " Job is complete. Nothing corrects status.succeeded.",
            "In 1.34 the controller does not wait until its cache has its own writes, so a Job can run a pod after its last"
            " completion (kubernetes#130103). 1.36 waits.",
            "A pod that is being deleted is replaced, but can still succeed.",
        ),
        caveats=(
            "Here an informer changes its cache and calls its handler in one step. In Kubernetes a sync can come between the"
            " two. Before 1.36, a pod that the leader has not expected may then count twice, which is one more lapse.",
        ),
    ),
    hypotheses=(BUILT_IN, FIXED_COUNTS, NOT_INDEXED, OWN_PODS, CONTROLLER_STATUS, FINAL_PHASES),
)

# ---- the store

created = job.relation("created", Pod, says="the pod was created, and may have been removed since")
succeeded = job.relation("succeeded", Pod, says="the pod has succeeded")
failed = job.relation("failed", Pod, says="the pod has failed, or was deleted while it was active")
deleted = job.relation("deleted", Pod, says="its deletion has started")
untracked = job.relation("untracked", Pod, says="it has lost the finalizer batch.kubernetes.io/job-tracking")
listed = job.relation("listed", Pod, says="it is in status.uncountedTerminatedPods.succeeded")
counted = job.relation("counted", Pod, says="status.succeeded includes it")
recounts = job.integer("recounts", says="how often status.succeeded has grown by a pod that it already included")
complete = job.relation("complete", says="the Job has the condition Complete")
given_up = job.relation("given_up", says="the Job has the condition FailureTarget or Failed")
POD_FIELDS = created, succeeded, failed, deleted, untracked
JOB_FIELDS = complete, given_up, recounts, listed, counted
is_over = complete() | given_up()
job.init("pods", forall(Pod, lambda p: ~created(p) & ~succeeded(p) & ~failed(p) & ~deleted(p) & ~untracked(p)))
job.init("status", forall(Pod, lambda p: ~listed(p) & ~counted(p)) & (recounts() == 0) & ~is_over)


def has_ended(p: Any) -> Formula:
    return succeeded(p) | failed(p)


def is_active(p: Any) -> Formula:
    return created(p) & ~has_ended(p)


def has_succeeded_late(p: Any) -> Formula:
    return succeeded(p) & failed(p)


def is_reported(p: Any) -> Formula:
    return listed(p) | counted(p)


# ---- history

surplus = job.relation("surplus", Pod, ghost=True, says="a leader has found that the Job does not need the pod")
orphaned = job.relation("orphaned", Pod, ghost=True, says="a leader has dropped the deleted pod, whatever its phase")
timed_out = job.relation("timed_out", Pod, ghost=True, says="the response to its creation was lost")
maker = job.function("maker", Pod, to=Controller, ghost=True, says="the process that has requested the pod")
lapses = job.integer("lapses", Controller, ghost=True, says="how often it may have lost count of a pod")
job.init("no_faults", forall(Controller, Pod, lambda c, p: ~surplus(p) & ~timed_out(p) & (lapses(c) == 0)))
job.init("no_orphans", forall(Pod, lambda p: ~orphaned(p)))

# ---- processes and their requests

environment = Environment(job, Controller, stored=[*POD_FIELDS, *JOB_FIELDS])
leads = environment.leads
has_led = environment.has_led

creations = environment.requests("creating", Pod, says="its creation is in flight", applies_once=True)
deletions = environment.requests("deleting", Pod, says="its deletion is in flight", applies_once=True)
patches = environment.requests("untracking", Pod, says="the removal of its finalizer is in flight", applies_once=True)
reports = environment.requests("reporting", Pod, says="a status that lists or counts it is in flight", applies_once=True)
creating = creations.in_flight
deleting = deletions.in_flight
untracking = patches.in_flight
reporting = reports.in_flight

expectations = Expectations(environment)
expected = expectations.expected
expects = environment.relation("expects", Pod, says="it has requested the pod, and has neither observed it nor had an error")
expects_end = environment.relation("expects_end", Pod, says="it has deleted the pod, and has yet to observe that")
expects_untracked = environment.relation("expects_untracked", Pod, says="it expects the pod to lose its finalizer")
confirmed = environment.relation("confirmed", Pod, says="the response to its status write has listed the pod")

# ---- their caches

sees = environment.relation("sees", Pod, says="its informer has passed the pod's creation")
sees_end = environment.relation("sees_end", Pod, says="the cached pod is no longer active")
sees_success = environment.relation("sees_success", Pod, says="the cached pod has succeeded")
sees_untracked = environment.relation("sees_untracked", Pod, says="the cached pod has lost its finalizer")
sees_listed = environment.relation("sees_listed", Pod, says="the cached status lists the pod")
sees_counted = environment.relation("sees_counted", Pod, says="the cached status.succeeded includes the pod")
sees_recounts = environment.integer("sees_recounts", says="the recounts in the cached status.succeeded")


def _was_pod_stored(p: Any, is_created: Any, is_ended: Any, is_success: Any, is_untracked: Any) -> Formula:
    has_happened = (is_created >> created(p)) & (is_success >> succeeded(p)) & (is_untracked >> untracked(p))
    is_in_order = ((is_ended | is_untracked) >> is_created) & (is_success >> is_ended)
    was_stored: Formula = has_happened & is_in_order & (is_ended >> (is_success | failed(p)))
    return was_stored


def _is_pod_not_older(c: Any, p: Any, is_created: Any, is_ended: Any, is_success: Any, is_untracked: Any) -> Formula:
    of_phase = (sees(c, p) >> is_created) & (sees_end(c, p) >> is_ended) & (sees_success(c, p) >> is_success)
    return of_phase & (sees_untracked(c, p) >> is_untracked)


def sees_reported(c: Any, p: Any) -> Formula:
    return sees_listed(c, p) | sees_counted(c, p)


pod_cache = environment.cache(
    "pod_cache",
    {sees: created, sees_end: has_ended, sees_success: succeeded, sees_untracked: untracked},
    was_stored=_was_pod_stored,
    is_not_older=_is_pod_not_older,
)
status_cache = environment.cache(
    "status_cache",
    {sees_listed: listed, sees_counted: counted},
    was_stored=lambda p, is_listed, is_counted: (is_listed >> is_reported(p)) & (is_counted >> counted(p)),
    is_not_older=lambda c, p, is_listed, is_counted: sees_reported(c, p) >> (is_listed | is_counted),
)
recount_cache = environment.cache(
    "recount_cache",
    {sees_recounts: recounts},
    was_stored=lambda number: (number >= 0) & (number <= recounts()),
    is_not_older=lambda c, number: sees_recounts(c) <= number,
)

# ---- counting


def is_used(p: Any) -> Formula:
    return created(p) | creating(p)


def has_made(c: Any, p: Any) -> Formula:
    return is_used(p) & (maker(p) == c)


def sees_active(c: Any, p: Any) -> Formula:
    return leads(c) & sees(c, p) & ~sees_end(c, p)


def seems_tracked(c: Any, p: Any) -> Formula:
    return sees(c, p) & ~sees_untracked(c, p) & ~expects_untracked(c, p)


def seems_uncounted(c: Any, p: Any) -> Formula:
    return leads(c) & (sees_listed(c, p) | (sees_success(c, p) & seems_tracked(c, p)))


def reckons_with(c: Any, p: Any) -> Formula:
    return sees_active(c, p) | expects(c, p)


def relies_on(c: Any, p: Any) -> Formula:
    return sees_active(c, p) & ~expects_end(c, p)


def has_yet_to_see(c: Any, p: Any) -> Formula:
    return leads(c) & is_used(p) & ~sees(c, p)


job.finite(Task)
job.finite(Lane)
job.in_use(Pod, is_used)

size = job.size
completions = size("completions", Task, lambda t: TRUE, says="spec.completions")  # noqa: ARG005
parallelism = size("parallelism", Lane, lambda x: TRUE, says="spec.parallelism")  # noqa: ARG005
pods = size("pods", Pod, is_active, says="the active pods")
counted_pods = size("counted_pods", Pod, lambda p: counted(p), says="the pods that status.succeeded includes")
late_successes = size("late_successes", Pod, has_succeeded_late, says="the pods that have succeeded after their deletion")
credited_pods = size("credited_pods", Pod, lambda p: counted(p) | has_succeeded_late(p), says="the counted and the late ones")
cached_pods = size("cached_pods", Controller, Pod, sees_active, says="the active pods in its cache")
known_pods = size("known_pods", Controller, Pod, reckons_with, says="the active pods that it has cached or expects")
reliable_pods = size("reliable_pods", Controller, Pod, relies_on, says="the cached active pods that it has not deleted")
unseen_pods = size("unseen_pods", Controller, Pod, has_yet_to_see, says="the new pods that its informer may yet deliver")
cached_count = size(
    "cached_count", Controller, Pod, lambda c, p: leads(c) & sees_counted(c, p), says="the pods that its cached status counts"
)
uncounted_pods = size("uncounted_pods", Controller, Pod, seems_uncounted, says="the successes that it has yet to count")

status_succeeded = counted_pods() + recounts()


def count_successes(c: Any) -> Any:
    """Return the number of successes by the caches of a process."""
    return cached_count(c) + sees_recounts(c) + uncounted_pods(c)


def count_wanted(successes: Any) -> Any:
    """Return how many pods should be active after so many successes (manageJob)."""
    missing = ite(successes < completions(), completions() - successes, 0)
    return ite(parallelism() < missing, parallelism(), missing)


# ---- pictures


@job.picture(Pod)
def draw(view: View, p: object) -> str:
    """`created, succeeded, listed`."""
    marks = creating, *POD_FIELDS, listed, counted
    return ", ".join(mark.name for mark in marks if view.holds(mark, p))
