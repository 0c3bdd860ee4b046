"""The earlier vocabulary of `stateful_set`, for stored traces only."""

from typing import Any

from kubeproof.models.logic import Action, Element, Formula, Specification, exists, forall, iff


class Pod(Element):
    """A pod, by its UID."""


class Ordinal(Element):
    """The identity of a member, from `ordinals.start` on."""


class Name(Element):
    """The name under which the API server stores a pod."""


stateful_set = Specification("stateful_set", "The earlier vocabulary of stateful_set.", (Pod, Ordinal, Name))

name_for = stateful_set.function("name_for", Ordinal, to=Name, rigid=True, says="the pod name of the ordinal, such as db-0")
wanted = stateful_set.relation(
    "wanted", Ordinal, says="the StatefulSet wants a pod of this ordinal; their number is spec.replicas"
)
outdated = stateful_set.relation("outdated", Pod, says="the update strategy wants another template for its ordinal")

stored = stateful_set.relation("stored", Pod, Ordinal, says="the pod exists, and has this ordinal")
name = stateful_set.function("name", Pod, to=Name, says="the pod's name")
created = stateful_set.relation("created", Pod, ghost=True, says="the pod was created, and may have been removed since")
ready = stateful_set.relation("ready", Pod, says="the pod is ready")
failed = stateful_set.relation("failed", Pod, says="its phase is Failed or Succeeded")
terminating = stateful_set.relation("terminating", Pod, says="its deletion has started")
stale_claim = stateful_set.relation("stale_claim", Ordinal, says="its claim belongs to a pod, and will be deleted after it")

runs = stateful_set.relation("runs", says="there is a leader")
queued = stateful_set.relation("queued", says="the StatefulSet is in the leader's work queue, or waits for a retry")
cached = stateful_set.relation("cached", Pod, Ordinal, says="the controller's cache has the pod, with this ordinal")
cached_healthy = stateful_set.relation("cached_healthy", Pod, says="the cached pod is healthy")
cached_failed = stateful_set.relation("cached_failed", Pod, says="it has failed, and is not terminating")
cached_claim = stateful_set.relation("cached_claim", Ordinal, says="the cache has a stale claim")
condemned = stateful_set.relation("condemned", Pod, says="its deletion was sent, and may be applied late or twice")

deleted = stateful_set.relation("deleted", Pod, ghost=True, says="a deletion of the controller has hit it")
displaced = stateful_set.relation("displaced", Pod, ghost=True, says="a change has made it surplus or outdated")

stateful_set.axiom(
    "names_differ", forall(Ordinal, lambda i, j: (name_for(i) == name_for(j)) >> (i == j)), "a name ends with its ordinal"
)
stateful_set.init("no_ordinals", forall(Pod, Ordinal, lambda p, i: ~wanted(i) & ~stored(p, i) & ~cached(p, i)))
stateful_set.init("no_claims", forall(Ordinal, lambda i: ~stale_claim(i) & ~cached_claim(i)))
stateful_set.init("no_pods", forall(Pod, lambda p: ~outdated(p) & ~ready(p) & ~failed(p) & ~terminating(p)))
stateful_set.init("no_memory", forall(Pod, lambda p: ~cached_healthy(p) & ~cached_failed(p) & ~condemned(p)))
stateful_set.init("no_history", forall(Pod, lambda p: ~created(p) & ~deleted(p) & ~displaced(p)))


def is_healthy(p: Any) -> Formula:
    return ready(p) & ~failed(p) & ~terminating(p)


def is_missing(i: Any) -> Formula:
    return wanted(i) & forall(Pod, lambda p: ~cached(p, i))


def must_go(p: Any, i: Any) -> Formula:
    return cached(p, i) & (cached_failed(p) | ~wanted(i) | outdated(p))


def is_quiet() -> Formula:
    """The cache has no pod that is starting or terminating, for which OrderedReady would wait."""
    return forall(Pod, Ordinal, lambda p, i: cached(p, i) >> (cached_healthy(p) | cached_failed(p)))


def has_work() -> Formula:
    return is_quiet() & (exists(Ordinal, is_missing) | exists(Pod, Ordinal, lambda p, i: must_go(p, i) & ~condemned(p)))


def cache_pods(do: Action) -> None:
    do.set(cached, stored)
    do.set(cached_healthy, is_healthy)
    do.set(cached_failed, lambda p: failed(p) & ~terminating(p))
    do.add(queued)


@stateful_set.action
def scale_up(do: Action, i: Ordinal) -> None:
    """The StatefulSet wants another ordinal."""
    do.add(wanted, i)
    do.add(queued)


@stateful_set.action
def scale_down(do: Action, i: Ordinal) -> None:
    """The StatefulSet no longer wants an ordinal."""
    do.remove(wanted, i)
    do.set(displaced, lambda p: displaced(p) | stored(p, i) | cached(p, i))
    do.add(queued)


@stateful_set.action
def update(do: Action, p: Pod) -> None:
    """A change of the template or the partition makes a pod outdated, or up to date again."""
    do.set(outdated, lambda q: iff(outdated(q), q != p))
    do.add(displaced, p)
    do.add(queued)


@stateful_set.action
def evict(do: Action, p: Pod) -> None:
    """Another client deletes a pod."""
    do.add(terminating, p)


@stateful_set.action
def start(do: Action) -> None:
    """A new leader lists all objects, and queues the StatefulSet. It does not know what its predecessor has sent."""
    do.add(runs)
    cache_pods(do)
    do.set(cached_claim, stale_claim)


@stateful_set.action
def stop(do: Action) -> None:
    """The leader crashes, or loses its Lease."""
    do.remove(runs)
    do.remove(queued)


@stateful_set.action
def observe(do: Action) -> None:
    """The informer delivers the present pods, which queues the StatefulSet."""
    cache_pods(do)


@stateful_set.action
def observe_claim(do: Action, i: Ordinal) -> None:
    """The informer delivers a claim. That queues nothing."""
    do.set(cached_claim, lambda j: ((j == i) & stale_claim(i)) | ((j != i) & cached_claim(j)))


@stateful_set.action
def create(do: Action, p: Pod, i: Ordinal, n: Name) -> None:
    """The controller creates a pod that its cache lacks, and the API server accepts the name."""
    do.require(runs() & queued(), "syncs")
    do.require(~created(p), "new_pod")
    do.require(n == name_for(i), "named_after_ordinal")
    do.require(forall(Pod, Ordinal, lambda q, j: stored(q, j) >> (name(q) != n)), "name_is_free")
    do.require(is_missing(i), "is_missing")
    do.require(~cached_claim(i), "claim_is_not_stale")
    do.add(stored, p, i)
    do.assign(name, (p,), n)
    do.add(created, p)
    for relation in (outdated, ready, failed, terminating, displaced):
        do.remove(relation, p)


@stateful_set.action
def give_claim_to_pod(do: Action, p: Pod, i: Ordinal) -> None:
    """With `whenScaled: Delete`, the controller makes a surplus pod the owner of its claim."""
    do.require(stored(p, i) & ~wanted(i), "is_surplus")
    do.add(stale_claim, i)


@stateful_set.action
def condemn(do: Action, p: Pod, i: Ordinal) -> None:
    """The controller sends the deletion of a cached pod that has failed, or is surplus or outdated."""
    do.require(runs() & queued(), "syncs")
    do.require(must_go(p, i), "has_failed_or_is_displaced")
    do.add(condemned, p)


@stateful_set.action
def lose_request(do: Action, p: Pod) -> None:
    """A deletion fails, and the sync is retried."""
    do.remove(condemned, p)
    do.add(queued)


@stateful_set.action
def finish(do: Action) -> None:
    """A sync ends without a retry. A sync that waits for the deletion of a claim is retried instead."""
    do.require(~has_work(), "nothing_to_do")
    do.remove(queued)


@stateful_set.action
def delete(do: Action, p: Pod, i: Ordinal, q: Pod) -> None:
    """The API server applies the deletion of pod q, and finds pod p under that name."""
    do.require(p == q, "uid_precondition")
    do.require(stored(p, i) & condemned(q) & (name(p) == name(q)), "name")
    do.add(terminating, p)
    do.add(deleted, p)


@stateful_set.action
def become_ready(do: Action, p: Pod, i: Ordinal) -> None:
    """A pod has been ready for minReadySeconds."""
    do.require(stored(p, i), "exists")
    do.add(ready, p)


@stateful_set.action
def become_unready(do: Action, p: Pod) -> None:
    """A pod fails its readiness probe."""
    do.remove(ready, p)


@stateful_set.action
def fail(do: Action, p: Pod) -> None:
    """A pod ends permanently."""
    do.add(failed, p)


@stateful_set.action
def remove(do: Action, p: Pod, i: Ordinal) -> None:
    """A pod that was terminating is removed from the store."""
    do.require(terminating(p), "is_terminating")
    do.remove(stored, p, i)


@stateful_set.action
def collect_claim(do: Action, i: Ordinal) -> None:
    """The garbage collector deletes a claim whose pod is removed."""
    do.require(forall(Pod, lambda p: ~stored(p, i)), "pod_is_removed")
    do.remove(stale_claim, i)


@stateful_set.invariant(source="StatefulSet, at most one pod with a given identity")
def one_pod_per_ordinal(p: Pod, q: Pod, i: Ordinal) -> Formula:
    """The API has at most one pod for each ordinal, terminating pods included. After a forced deletion two may still run."""
    return (stored(p, i) & stored(q, i)) >> (p == q)


@stateful_set.invariant(source="kubernetes#29522")
def only_failed_are_deleted(p: Pod) -> Formula:
    """The controller deletes no healthy pod, unless a change of the replicas, the first ordinal or the template has made that
    very pod surplus or outdated. A pod that has ended is not healthy."""
    return deleted(p) >> (failed(p) | displaced(p))


stateful_set.finite(Ordinal)
stateful_set.in_use(Pod, created)
