"""The StatefulSet, the pods and the claims of stateful_set are objects of api.py."""

from kubeproof.models.links.objects import Objects, ObjectsOnApi
from kubeproof.models.logic import Formula, exists
from kubeproof.models.stateful_set import actions
from kubeproof.models.stateful_set import state as upper


def is_stored(p: upper.Pod) -> Formula:
    return exists(upper.Ordinal, lambda i: upper.stored(p, i))


store = ObjectsOnApi(
    upper.stateful_set,
    Objects(
        "pod",
        upper.Pod,
        [upper.stored, upper.ready, upper.failed, upper.terminating],
        creations=[actions.create],
        removals=[actions.remove, actions.force_delete],
        overtaken=actions.force_delete,
        exists=is_stored,
        name=upper.name,
    ),
    Objects("claim", upper.Ordinal, [upper.stale_claim]),
    Objects("set", None, [upper.wanted, upper.outdated]),
    unstored=[upper.name, upper.condemned, *upper.environment.list_unstored()],
)
pods, claims, sets = store.versions
store.hold_names(pods, is_stored)
store.link_cache(pods, upper.pod_cache, using=["pods_are_named", "readiness_is_recorded"])
store.link_cache(claims, upper.claim_cache, using=["history_has_the_present"])
store.link_cache(sets, upper.replicas_cache)
store.link_cache(sets, upper.template_cache)
link = store.close()
