"""The smallest component on the shared environment: a controller that deletes the pods which have ended."""

from kubeproof.models.environment import Environment
from kubeproof.models.hypotheses import KNOWN_OUTCOMES, LISTS, ONE_WRITER
from kubeproof.spec import ENABLED, Boolean, Element, Liveness, Script, Specification, forall, those


class Pod(Element):
    """A pod."""


class Process(Element):
    """A run of the controller."""


SIZES = {"pod": 1, "process": 2}
spec = Specification("cleaner", "Pods that have ended are deleted.", (Pod, Process), universes=(SIZES,))
spec.finite(Pod)
ended = spec.relation("ended", Pod)
deleted = spec.relation("deleted", Pod)
spec.init("pods", forall(Pod, lambda p: ~ended(p) & ~deleted(p)))

environment = Environment(spec, Process, stored=[ended, deleted])
leads = environment.leads
sees_ended = environment.relation("sees_ended", Pod, says="the cached pod has ended")
sees_deleted = environment.relation("sees_deleted", Pod, says="the cached pod is terminating")
handled = environment.relation("handled", Pod, says="it has sent the deletion")
pods = environment.cache(
    "pod_cache",
    {sees_ended: ended, sees_deleted: deleted},
    was_stored=lambda p, has_ended, is_deleted: (has_ended >> ended(p)) & (is_deleted >> deleted(p)),
    is_not_older=lambda c, p, has_ended, is_deleted: (sees_ended(c, p) >> has_ended) & (sees_deleted(c, p) >> is_deleted),
)
deletions = environment.requests("deleting", Pod, says="its deletion is in flight", applies_once=True)
deleting = deletions.in_flight


@spec.action
def end(do, p: Pod):
    """A pod ends."""
    do.add(ended, p)


@environment.start
def start(do, c: Process):
    """A process becomes leader."""


@environment.stop
def stop(do, c: Process):
    """A process crashes."""


@pods.delivery
def deliver(do, c: Process, p: Pod, has_ended: Boolean, is_deleted: Boolean):
    """The informer delivers any past state."""


@spec.action
def observe(do, c: Process, p: Pod):
    """The informer delivers the stored state."""
    do.require(~pods.is_current(c, p), "differs")
    pods.catch_up(do, c, p)


@environment.decision
def delete(do, c: Process, p: Pod):
    """The controller deletes a pod."""
    do.require(sees_ended(c, p), "has_ended")
    do.require(~sees_deleted(c, p) & ~handled(c, p), "is_new")
    do.add(handled, c, p)
    deletions.send(do, p)


@deletions.arrival
def apply_deletion(do, p: Pod):
    """A deletion is applied."""
    do.add(deleted, p)


@deletions.rejection
def reject(do, p: Pod):
    """A deletion fails, and is tried again."""
    do.set(handled, lambda c, q: handled(c, q) & (q != p))


@environment.timeout
def time_out(do, c: Process, p: Pod):
    """A deletion times out, and is tried again."""
    do.remove(handled, c, p)


environment.close()


@spec.invariant
def only_ended_are_deleted(p: Pod):
    """No running pod is deleted."""
    return (deleting(p) | deleted(p)) >> ended(p)


@spec.invariant
def handled_is_sent(c: Process, p: Pod):
    """A pod that counts as handled is deleted, or will be."""
    return handled(c, p) >> (deleting(p) | deleted(p))


@spec.invariant(assumes=(ONE_WRITER, LISTS, KNOWN_OUTCOMES))
def deleted_once(c: Process, d: Process, p: Pod):
    """No deletion is sent for a pod that is already deleted."""
    knows = (leads(c) & (deleting(p) | deleted(p))) >> (handled(c, p) | sees_deleted(c, p))
    return ~(deleting(p) & deleted(p)) & knows & ((leads(c) & leads(d)) >> (c == d))


once = "end", "start", "delete", "apply_deletion"
for hypothesis, sentence, steps in (
    (ONE_WRITER, "Two leaders delete a pod.", ("end", "start", "start", "delete", "apply_deletion", "delete")),
    (LISTS, "The next leader lists a stale pod.", (*once, "stop", "start", "deliver", "delete")),
    (KNOWN_OUTCOMES, "The response is lost.", (*once, "time_out", "delete")),
):
    spec.needs(hypothesis, sentence, breaks=("deleted_once",), script=Script(steps, SIZES))

live = Liveness(spec)
live.stop("end", "deliver", "reject")
leader = environment.end_failovers(live)
live.fair("observe", each="c p")
live.fair("delete", each="c p")
live.fair("apply_deletion", each="p")
live.settles(
    "ended_are_deleted",
    "Each pod that has ended is deleted.",
    forall(Pod, lambda p: ended(p) >> deleted(p)),
    rank=[
        those(Pod, lambda p: ~handled(leader, p)),
        those(Pod, lambda p: deleting(p)),
        those(Pod, lambda p: ~pods.is_current(leader, p)),
    ],
    helpful=dict.fromkeys(("observe", "delete", "apply_deletion"), ENABLED),
)
