"""The earlier vocabulary of `job`, for stored traces only."""

from kubeproof.models.logic import Action, Element, Formula, Specification, exists, forall


class Pod(Element):
    """A pod, by its UID."""


class Task(Element):
    """One of the Job's completions. There are `completions` of them."""


class Lane(Element):
    """A slot for one active pod. There are `parallelism` of them."""


job = Specification("job", "The earlier vocabulary of job.", (Pod, Task, Lane))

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


@job.invariant(source="Job, completions")
def one_task(p: Pod, t: Task, u: Task) -> Formula:
    """A pod counts towards at most one of the Job's completions."""
    return (works_on(p, t) & works_on(p, u)) >> (t == u)


@job.invariant(source="Job, parallelism")
def parallelism_is_kept(p: Pod, q: Pod, x: Lane) -> Formula:
    """At most `parallelism` pods are active. Terminating pods do not count."""
    alone = (active(q) & runs_in(p, x) & runs_in(q, x)) >> (p == q)
    return active(p) >> (exists(Lane, lambda y: runs_in(p, y)) & alone)


@job.invariant(source="KEP-2307, Job tracking without lingering pods")
def successes_count_once(p: Pod) -> Formula:
    """No success is lost, and none is counted twice."""
    return (succeeded(p) >> is_known_success(p)) & ~twice(p)


@job.invariant(source="Job, completions")
def completions_not_exceeded(p: Pod, q: Pod, t: Task) -> Formula:
    """At most `completions` pods are active or have succeeded."""
    alone = ((active(q) | succeeded(q)) & works_on(p, t) & works_on(q, t)) >> (p == q)
    return (active(p) | succeeded(p)) >> (exists(Task, lambda u: works_on(p, u)) & alone)


@job.invariant(source="Job, the condition Complete")
def complete_jobs_are_done(t: Task) -> Formula:
    """A complete Job without a successPolicy has had as many successes as completions."""
    return complete() >> exists(Pod, lambda p: succeeded(p) & works_on(p, t))
