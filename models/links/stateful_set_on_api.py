"""The pods and claims of stateful_set.py are objects of api.py."""

from kubeproof.models import stateful_set as upper
from kubeproof.models.links.objects import Objects, ObjectsOnApi
from kubeproof.models.logic import Formula, exists


def is_stored(p: upper.Pod) -> Formula:
    return exists(upper.Ordinal, lambda i: upper.stored(p, i))


store = ObjectsOnApi(
    upper.stateful_set,
    Objects(
        "pod",
        upper.Pod,
        [upper.stored, upper.ready, upper.failed, upper.terminating],
        creations=[upper.create],
        removals=[upper.remove],
        exists=is_stored,
        name=upper.name,
    ),
    Objects("claim", upper.Ordinal, [upper.stale_claim]),
    unstored=[
        upper.wanted,
        upper.outdated,
        upper.name,
        upper.runs,
        upper.queued,
        upper.cached,
        upper.cached_healthy,
        upper.cached_failed,
        upper.cached_claim,
        upper.condemned,
    ],
)
store.hold_names(store.versions[0], is_stored)
link = store.close()
