"""What several mappings conclude from the versions of an object that a cache may have had."""

from kubeproof.conformance.systems.kubernetes.logs.history.tallies import LAG_S
from kubeproof.conformance.systems.kubernetes.logs.specifications.caches import describe_lacking_version
from kubeproof.conformance.systems.kubernetes.objects.caches import Cached
from kubeproof.conformance.systems.kubernetes.objects.fields import uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import iter_version_chain, make_object_key
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import Decision


def is_settled(cached: Cached, history: History) -> bool:
    """Whether the logs have all versions, and the latest is so old that each handler of an informer has got it."""
    return cached.is_complete and cached.latest is not None and cached.latest.write.time < history.now - LAG_S


def add_doubt(decision: Decision, *read: Cached) -> Decision:
    """Return a decision that has a doubt if it is a rejection, and the logs lack a version of an object that was read."""
    if not decision.rejection:
        return decision
    return decision._replace(doubt=describe_lacking_version(read))


def find_creation(write: Write, history: History) -> int:
    """Return the number of the state in which the written object was new, or 0 if the logs lack that."""
    store = history.store
    for version in iter_version_chain(store.latest[write.kind][make_object_key(write.value)]):
        if version.write.old is None:
            return version.number if uid(version.write.value) == uid(write.value) and store.is_creation(version) else 0
    return 0
