"""Traces the objects that the logs have changed back to the start of the logs, for baseline.py.

The earliest whole state of an object is in a response or in a snapshot. write_validation/knowledge.py takes back the writes
before it.

A snapshot cannot show what was overwritten or deleted, so these writes stay undecided:

- Those that depend on a value which a user's first edit in the log has replaced, until 10 seconds after that edit. A logged GET
  can supply the value.
- The first logged update of a status or of endpoints, except for some of its fields.
- A controller's first logged patch of a node's taints or a pod's phase.
- Those that depend on the list of a kind in a namespace, if one of its objects was deleted and appears in no logged response,
  such as an old ReplicaSet. That lasts until 10 seconds after the deletion.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from operator import attrgetter

from kubeproof.conformance.systems.kubernetes.logs.snapshots.mentions import Mention, Mentions
from kubeproof.conformance.systems.kubernetes.logs.snapshots.recorded import Span
from kubeproof.conformance.systems.kubernetes.objects.fields import READ_ERRORS, Object, at, controller, uid
from kubeproof.conformance.systems.kubernetes.objects.partial import (
    ANNOTATIONS,
    ANYTHING,
    CONDITIONS,
    DELETION,
    GENERATION,
    MIN_READY,
    OWNERS,
    REPLICAS,
    STATUS,
    Field,
    Knowledge,
)
from kubeproof.conformance.systems.kubernetes.objects.validity import find_stored_problem
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call, read_revision
from kubeproof.conformance.systems.kubernetes.write_validation.effects import is_deletion
from kubeproof.conformance.systems.kubernetes.write_validation.knowledge import (
    RESOURCE_VERSION,
    SELF_WRITTEN,
    is_creation,
    rewind,
    shows_object,
    vet_origin,
)
from kubeproof.conformance.systems.kubernetes.write_validation.screening import Screen
from kubeproof.conformance.systems.kubernetes.write_validation.versions import find_revision
from kubeproof.impl.client.requests import DEPLOYMENTS, REPLICA_SETS, Resource
from kubeproof.impl.client.view import Key

Name = tuple[Resource, Key]
DESIRED: Field = (*ANNOTATIONS, "deployment.kubernetes.io/desired-replicas")
MOST: Field = (*ANNOTATIONS, "deployment.kubernetes.io/max-replicas")


def trace_origin(mention: Mention, listed: Object | None, span: Span) -> Knowledge | None:
    """Return what is known of an object at the start of the logs. `listed` is its state in a snapshot from within them."""
    try:
        return _rewind_earliest(mention, listed, span)
    except READ_ERRORS:
        screen = Screen(lambda: None)
        for call in mention.earliest:
            screen.clean_call(call)
        if screen.problems or (listed and find_stored_problem(listed, listed["apiVersion"], listed["kind"])):
            return None  # The engine names it.
        raise


def _rewind_earliest(mention: Mention, listed: Object | None, span: Span) -> Knowledge | None:
    assert span.first
    calls = sorted(mention.earliest, key=attrgetter("began"))
    # The removal of the last finalizer returns new content under the old revision, so a read of that revision comes first.
    shown = min(
        filter(shows_object, calls), key=lambda call: (read_revision(call.response), not find_revision(call)), default=None
    )
    value = shown.response if shown else listed
    if value is None or any(map(is_creation, calls)):
        return None
    revision = read_revision(value)
    if shown and 0 < find_revision(shown) < span.first.at and (shown.method == "GET" or shown.began > span.first.ended):
        return Knowledge(value)
    calls = [call for call in calls if find_revision(call) <= revision]
    writes = [call for call in calls if call.method != "GET"]
    if not writes:
        return None
    first_deletion = next(filter(is_deletion, calls), calls[-1])
    known = Knowledge(value)
    for call in reversed(calls):
        # A read that overlaps a write may have either state.
        if call.method != "GET" or call.ended < writes[0].began:
            known = rewind(known, call, was_deleted=first_deletion.began < call.began)
    found = read_revision(calls[0].response) if calls[0].method == "GET" else calls[0].base
    if found >= span.first.at:
        return None  # A write that the logs lack has made that version.
    if found:
        known = known.learn(RESOURCE_VERSION, str(found))
    if mention.first.resource in SELF_WRITTEN:
        known = known.forget([STATUS])
    known = vet_origin(known, span.since)
    return None if ANYTHING in known.unknown else known


def infer_sizes(origins: Mapping[Name, Knowledge], mentions: Mentions, quiet_until: float) -> Iterator[tuple[Name, Knowledge]]:
    """Yield the Deployments and ReplicaSets that had converged at the start, with the sizes that logged writes have replaced.

    No response has the size before a scaling. But a ReplicaSet that has observed its spec, reports no failure, and is not written
    for longer than caches lag, has as many pods as it wants. If it is the only one with pods, so has its Deployment.
    """
    families: dict[str, list[Name]] = defaultdict(list)
    first_writes: dict[Name, Call] = {}
    for name, known in origins.items():
        if (mention := mentions.objects[name[0]].get(name[1])) and mention.first_write:
            first_writes[name] = mention.first_write
        if name[0] == REPLICA_SETS and known.has(OWNERS):
            families[controller(known.value)].append(name)
    for name, deployment in origins.items():
        family = families[uid(deployment.value)] if name[0] == DEPLOYMENTS else []
        writes = [first_writes[each] for each in (name, *family) if each in first_writes]
        if not family or not writes or min(write.began for write in writes) < quiet_until:
            continue
        sizes = [_find_size(origins[each]) for each in family]
        replicas = _find_replicas(deployment, sizes)
        if replicas is None:
            continue
        yield name, deployment.learn(REPLICAS, replicas)
        for each, size in zip(family, sizes, strict=True):
            if not origins[each].has(REPLICAS):
                yield each, _restore_size(origins[each], first_writes[each], size or 0, replicas)


def _find_size(replica_set: Knowledge) -> int | None:
    """Return the replicas of an idle ReplicaSet, or None if they are unknown."""
    value = replica_set.value
    if replica_set.has(REPLICAS):
        return at(value, *REPLICAS) or 0
    is_observed = replica_set.has(STATUS, GENERATION) and at(value, "status", "observedGeneration") == at(value, *GENERATION)
    if not is_observed or at(value, *CONDITIONS) or at(value, *DELETION):
        return None
    return at(value, "status", "replicas") or 0


def _find_replicas(deployment: Knowledge, sizes: Sequence[int | None]) -> int | None:
    """Return the replicas of an idle Deployment, if the sizes of its ReplicaSets show that no rollout is in progress."""
    active = [size for size in sizes if size != 0]
    if len(active) != 1 or at(deployment.value, *DELETION):
        return None
    if deployment.has(REPLICAS) and at(deployment.value, *REPLICAS) != active[0]:
        return None
    return active[0]


def _restore_size(replica_set: Knowledge, write: Call, size: int, replicas: int) -> Knowledge:
    """Return a ReplicaSet before its first write. When its Deployment resizes it, only two annotations change with the size."""
    known = replica_set.learn(REPLICAS, size)
    is_resized = write.sender and write.method == "PUT" and shows_object(write) and at(write.response, *REPLICAS) != size
    if not is_resized or write.is_mutated:
        return known
    known = Knowledge(known.value, known.unknown - {ANNOTATIONS, MIN_READY}).forget([DESIRED, MOST])
    return known.learn(DESIRED, str(replicas)) if size else known
