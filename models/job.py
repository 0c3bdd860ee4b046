"""A Job: it runs no more pods than its parallelism and its completions allow, and counts each success once.

For any parallelism, completions and number of pods. A pod works in one of `parallelism` lanes on one of `completions` tasks. The
controller knows of a success only by the pod or by the status of the Job, so a finalizer holds each pod until the status lists
it. It may crash between any two of its writes: all that it knows is stored.

It decides from two caches, of the pods and of the Job, which lag independently. The proof knows of them only what is true of any
past state (`caches_show_the_past`). Whatever else a decision needs is a guard that stands for a hypothesis. A status write names
its resourceVersion, so `count` and `finish` build on the stored status.
"""

from __future__ import annotations

from kubeproof.models.hypotheses import CONTROLLER_STATUS, FINAL_PHASES, NO_FENCING, ONE_WRITER, OWN_PODS
from kubeproof.models.logic import Action, Element, Formula, Hypothesis, Release, Specification, View, exists, forall
from kubeproof.models.logic.specification import Script, Steps


class Pod(Element):
    """A pod, by its UID."""


class Task(Element):
    """One of the Job's completions. There are `completions` of them."""


class Lane(Element):
    """A slot for one active pod. There are `parallelism` of them."""


BUILT_IN = Hypothesis("built_in_job_controller", "the Job has no managedBy that names another controller")
FIXED_COUNTS = Hypothesis(
    "fixed_job_counts", "the Job sets `completions` (it is no work queue), and neither that nor its `parallelism` changes"
)
NOT_INDEXED = Hypothesis("no_indexes", "the Job's completionMode is NonIndexed; an Indexed one counts indexes, and not pods")

job = Specification(
    "job",
    "A Job exceeds neither its parallelism nor its completions, and counts each successful pod once.",
    (Pod, Task, Lane),
    universes=({"pod": 2, "task": 1, "lane": 2}, {"pod": 2, "task": 2, "lane": 1}, {"pod": 3, "task": 2, "lane": 2}),
    release=Release(
        "Kubernetes",
        unmet=(
            NO_FENCING,
            (
                "In 1.34 the controller does not wait until its cache has its own writes, so a Job can run a pod after its "
                "last completion (kubernetes#130103). 1.36 waits."
            ),
            "A real pod that is being deleted can still succeed. In the model it counts as failed.",
        ),
    ),
    hypotheses=(BUILT_IN, FIXED_COUNTS, NOT_INDEXED, OWN_PODS, CONTROLLER_STATUS, FINAL_PHASES),
)

OWN_WRITES = Hypothesis(
    "own_pods_observed",
    "the controller has observed the pods that it has created, the successes that it has listed, and the removal of finalizers",
    unmet=True,
    like=("replica_set.no_surplus_pods",),
    guards=("job.create.pods_are_observed", "job.list_success.is_tracked", "job.count.pod_is_observed"),
)
OWN_STATUS = Hypothesis(
    "own_status_observed",
    "once the controller observes that a successful pod has lost its finalizer, it has observed the status that includes the pod",
    unmet=True,
    guards=("job.create.status_is_observed",),
)
NO_SUCCESS_POLICY = Hypothesis(
    "no_success_policy", "the Job has no successPolicy, which could complete it after fewer successes than `completions`"
)
UNINTERRUPTED = Hypothesis(
    "uninterrupted_job",
    "the Job is not suspended or deleted, and does not fail by its backoffLimit, activeDeadlineSeconds or podFailurePolicy; in"
    " those cases the controller stops counting active pods",
)
DELETED_FAIL = Hypothesis(
    "deleted_pods_fail",
    "no pod succeeds after its deletion has started; unless the podReplacementPolicy is Failed, it counts as failed and is"
    " replaced",
    unmet=True,
)

created = job.relation("created", Pod, says="the pod was created")
works_on = job.relation("works_on", Pod, Task, says="the pod was created for the task")
runs_in = job.relation("runs_in", Pod, Lane, says="the pod was created in this slot")
active = job.relation("active", Pod, says="it has not finished, and is not being deleted")
succeeded = job.relation("succeeded", Pod, says="the pod has succeeded")
tracked = job.relation("tracked", Pod, says="it has the finalizer batch.kubernetes.io/job-tracking")
listed = job.relation("listed", Pod, says="it is in status.uncountedTerminatedPods.succeeded")
counted = job.relation("counted", Pod, says="status.succeeded includes it")
twice = job.relation("twice", Pod, ghost=True, says="status.succeeded includes it twice")
complete = job.relation("complete", says="the Job has the condition Complete")

cached_active = job.relation("cached_active", Pod, says="the cached pod is active")
cached_end = job.relation("cached_end", Pod, says="the cached pod has finished, or is being deleted")
cached_success = job.relation("cached_success", Pod, says="the cached pod has succeeded, and has the finalizer")
cached_status = job.relation("cached_status", Pod, says="the cached Job lists or counts the pod")
confirmed = job.relation("confirmed", Pod, says="the response to a status write has listed the pod")

job.init(
    "caches", forall(Pod, lambda p: ~cached_active(p) & ~cached_end(p) & ~cached_success(p) & ~cached_status(p) & ~confirmed(p))
)
job.init("pods", forall(Pod, Task, lambda p, t: ~created(p) & ~works_on(p, t) & ~active(p) & ~succeeded(p) & ~tracked(p)))
job.init("status", forall(Pod, Lane, lambda p, x: ~runs_in(p, x) & ~listed(p) & ~counted(p) & ~twice(p)) & ~complete())


def is_known_success(p: Pod) -> Formula:
    """The controller can tell from the stored objects that the pod has succeeded."""
    return (succeeded(p) & tracked(p)) | listed(p) | counted(p)


def is_overlooked(p: Pod, t: Task) -> Formula:
    """The pod was created for the task, and the caches show it neither as active nor as a success."""
    return works_on(p, t) & ~cached_active(p) & ~cached_success(p) & ~cached_status(p)


@job.action
def observe_pod(do: Action, p: Pod) -> None:
    """The controller learns the state of a pod from its watch, or from the response to a write."""
    do.set(cached_active, lambda q: ((q == p) & active(q)) | ((q != p) & cached_active(q)))
    do.set(cached_end, lambda q: ((q == p) & created(q) & ~active(q)) | ((q != p) & cached_end(q)))
    do.set(cached_success, lambda q: ((q == p) & succeeded(q) & tracked(q)) | ((q != p) & cached_success(q)))


@job.action
def observe_status(do: Action) -> None:
    """The cache of the Job catches up."""
    do.set(cached_status, lambda p: listed(p) | counted(p))


@job.action
def create(do: Action, p: Pod, t: Task, x: Lane) -> None:
    """The controller creates a pod, because its active pods are fewer than both the parallelism and the successes still
    missing."""
    do.require(~created(p), "new_pod")
    do.require(forall(Pod, lambda q: cached_active(q) >> ~runs_in(q, x)), "below_parallelism")
    do.require(forall(Pod, lambda q: cached_active(q) >> ~works_on(q, t)), "active_pods_are_counted")
    do.require(forall(Pod, lambda q: (cached_success(q) | cached_status(q)) >> ~works_on(q, t)), "successes_are_counted")
    sees_lane = forall(Pod, lambda q: (active(q) & runs_in(q, x)) >> cached_active(q))
    sees_task = forall(Pod, lambda q: (active(q) | (succeeded(q) & tracked(q))) >> ~is_overlooked(q, t))
    do.require(sees_lane & sees_task, "pods_are_observed")
    do.require(forall(Pod, lambda q: (listed(q) | counted(q)) >> ~is_overlooked(q, t)), "status_is_observed")
    do.add(created, p)
    do.add(works_on, p, t)
    do.add(runs_in, p, x)
    do.add(active, p)
    do.add(tracked, p)


@job.action
def succeed(do: Action, p: Pod) -> None:
    """A pod succeeds."""
    do.require(active(p), "is_active")
    do.remove(active, p)
    do.add(succeeded, p)


@job.action
def fail(do: Action, p: Pod) -> None:
    """A pod fails, or is deleted before its end."""
    do.remove(active, p)


@job.action
def list_success(do: Action, p: Pod) -> None:
    """The controller writes the UID of a pod that has succeeded into the status."""
    do.require(cached_success(p), "has_succeeded")
    do.require(tracked(p), "is_tracked")
    do.add(listed, p)
    do.add(confirmed, p)


@job.action
def untrack(do: Action, p: Pod) -> None:
    """The controller removes the finalizer. From now on the pod may disappear."""
    do.require(cached_end(p), "has_ended")
    do.require(cached_success(p) >> (cached_status(p) | confirmed(p)), "is_listed")
    do.remove(tracked, p)


@job.action
def count(do: Action, p: Pod) -> None:
    """The controller takes a UID from the list, and adds one to status.succeeded."""
    do.require(listed(p), "is_listed")
    do.require(~cached_success(p), "is_untracked")
    do.require(tracked(p) >> cached_success(p), "pod_is_observed")
    do.remove(listed, p)
    do.add(counted, p)
    do.set(twice, lambda q: twice(q) | ((q == p) & counted(p)))


@job.action
def finish(do: Action) -> None:
    """The controller has counted as many successes as completions, and marks the Job as complete."""
    do.require(forall(Task, lambda t: exists(Pod, lambda p: counted(p) & works_on(p, t))), "enough_successes")
    do.add(complete)


# An API server checks these on the version that it has read.
job.assume_guards("succeed.is_active", "count.is_listed")


@job.invariant(source="Job, completions")
def one_task(p: Pod, t: Task, u: Task) -> Formula:
    """A pod counts towards at most one of the Job's completions."""
    return (works_on(p, t) & works_on(p, u)) >> (t == u)


@job.invariant(assumes=[OWN_WRITES])
def states_of_a_pod(p: Pod) -> Formula:
    return (
        (active(p) >> (tracked(p) & ~succeeded(p)))
        & ((listed(p) | counted(p)) >> succeeded(p))
        & (counted(p) >> (~tracked(p) & ~listed(p)))
    )


@job.invariant(assumes=[OWN_WRITES])
def caches_show_the_past(p: Pod) -> Formula:
    """If the cache shows a fact that cannot be undone, that fact is true, however stale the cache is."""
    has_ended = created(p) & ~active(p) & ((succeeded(p) & tracked(p)) >> cached_success(p))
    of_job = (cached_status(p) | confirmed(p)) >> (listed(p) | counted(p))
    return (cached_end(p) >> has_ended) & (cached_success(p) >> succeeded(p)) & of_job


@job.invariant
def only_created_pods_work(p: Pod, t: Task, x: Lane) -> Formula:
    return (active(p) | succeeded(p) | works_on(p, t) | runs_in(p, x)) >> created(p)


@job.invariant(source="Job, parallelism", assumes=(ONE_WRITER, OWN_WRITES), layer=1, using=("only_created_pods_work",))
def parallelism_is_kept(p: Pod, q: Pod, x: Lane) -> Formula:
    """At most `parallelism` pods are active. Terminating pods do not count."""
    alone = (active(q) & runs_in(p, x) & runs_in(q, x)) >> (p == q)
    return active(p) >> (exists(Lane, lambda y: runs_in(p, y)) & alone)


@job.invariant(
    source="KEP-2307, Job tracking without lingering pods", assumes=(ONE_WRITER, OWN_WRITES, UNINTERRUPTED, DELETED_FAIL)
)
def successes_count_once(p: Pod) -> Formula:
    """No success is lost, and none is counted twice."""
    return (succeeded(p) >> is_known_success(p)) & ~twice(p)


@job.invariant(
    source="Job, completions",
    assumes=(ONE_WRITER, OWN_WRITES, OWN_STATUS, UNINTERRUPTED, DELETED_FAIL),
    layer=1,
    using=("only_created_pods_work", "successes_count_once"),
)
def completions_not_exceeded(p: Pod, q: Pod, t: Task) -> Formula:
    """At most `completions` pods are active or have succeeded."""
    alone = ((active(q) | succeeded(q)) & works_on(p, t) & works_on(q, t)) >> (p == q)
    return (active(p) | succeeded(p)) >> (exists(Task, lambda u: works_on(p, u)) & alone)


@job.invariant(source="Job, the condition Complete", assumes=(ONE_WRITER, OWN_WRITES, NO_SUCCESS_POLICY))
def complete_jobs_are_done(t: Task) -> Formula:
    """A complete Job without a successPolicy has had as many successes as completions."""
    return complete() >> exists(Pod, lambda p: succeeded(p) & works_on(p, t))


job.leaves_epr("completions_not_exceeded", "each pod has a task, and `finish`, which changes no pod, needs a pod for each task")


@job.picture(Pod)
def draw(view: View, p: object) -> str:
    """`task1, succeeded, tracked`."""
    marks = {"active": active, "succeeded": succeeded, "tracked": tracked, "listed": listed, "counted": counted}
    return ", ".join([*map(str, view.those(works_on, p)), *(word for word, mark in marks.items() if view.holds(mark, p))])


one = {"pod": 2, "task": 1, "lane": 1}
first, second = ("create", {"p": 0}), ("create", {"p": 1})
counting: Steps = ("observe_pod", "list_success", "untrack", "observe_pod", "count")

job.sometimes(
    "completes_after_a_failure",
    "A pod fails, and the Job completes with the next one.",
    Script((first, ("fail", {"p": 0}), second, "succeed", *counting, "finish"), one),
    complete(),
)
job.never(
    "successes_are_ignored",
    "The controller compares only its active pods with the completions.",
    breaks="completions_not_exceeded",
    without=["create.successes_are_counted"],
    script=Script((first, "succeed", "observe_pod", second), one),
)
job.never(
    "kubernetes_130103",
    "The controller observes that a pod has lost its finalizer before it observes the new count, and repeats the pod's work.",
    breaks="completions_not_exceeded",
    without=["create.status_is_observed"],
    script=Script((first, "succeed", *counting, second), one),
)
job.never(
    "finalizer_goes_first",
    "A pod disappears before the status lists it, as before KEP-2307, and its work is done again.",
    breaks="completions_not_exceeded",
    without=["untrack.is_listed"],
    script=Script((first, "succeed", "observe_pod", "untrack", "observe_pod", second), one),
)
job.never(
    "counted_while_tracked",
    "The controller counts a pod, crashes before it removes the finalizer, and counts the pod again.",
    breaks="successes_count_once",
    without=["count.is_untracked"],
    script=Script((first, "succeed", "observe_pod", "list_success", "count", "list_success", "count"), one),
)
job.never(
    "no_parallelism",
    "The controller creates a pod for each missing success.",
    breaks="parallelism_is_kept",
    without=["create.below_parallelism"],
    script=Script((first, "observe_pod", second), {**one, "task": 2}),
)
job.never(
    "pods_are_not_counted",
    "A Job with a parallelism of one has two active pods.",
    breaks="parallelism_is_kept",
    forgets=["create.runs_in"],
    script=Script((first, second), {**one, "task": 2}),
)
job.never(
    "one_pod_for_two_completions",
    "One pod is taken for two of the completions.",
    breaks="one_task",
    without=["create.new_pod"],
    script=Script((("create", {"p": 0, "t": 0}), ("create", {"p": 0, "t": 1})), {**one, "task": 2, "lane": 2}),
)
job.never(
    "success_is_lost",
    "A pod succeeds, and may disappear before the status lists it.",
    breaks="successes_count_once",
    without=["untrack.is_listed"],
    script=Script((first, "succeed", "observe_pod", ("untrack", {"p": 0})), one),
)
job.never(
    "complete_too_early",
    "A Job of two completions is complete after one success.",
    breaks="complete_jobs_are_done",
    without=["finish.enough_successes"],
    script=Script((first, "succeed", *counting, "finish"), {**one, "task": 2}),
)
job.never(
    "two_pods_for_one_completion",
    "A Job of one completion has two active pods.",
    breaks="completions_not_exceeded",
    without=["create.active_pods_are_counted"],
    script=Script((first, "observe_pod", second), {**one, "lane": 2}),
)
job.never(
    "two_successes_for_one_completion",
    "A Job of one completion has two successes.",
    breaks="completions_not_exceeded",
    without=["create.successes_are_counted"],
    script=Script((first, "succeed", "observe_pod", second, "succeed"), one),
)
job.never(
    "pod_without_completion",
    "A pod is created for none of the completions.",
    breaks="completions_not_exceeded",
    forgets=["create.works_on"],
    script=Script((first,), one, ends=~exists(Pod, Task, works_on)),
)
job.never(
    "complete_while_running",
    "A Job is complete while its only pod is active.",
    breaks="complete_jobs_are_done",
    without=["finish.enough_successes"],
    script=Script((first, "finish"), one),
)
