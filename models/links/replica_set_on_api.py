"""The ReplicaSet and the pods of replica_set/ are objects of api.py, and its caches can have each of their versions."""

from kubeproof.models.links.objects import Objects, ObjectsOnApi
from kubeproof.models.logic import Formula
from kubeproof.models.replica_set import actions, state

store = ObjectsOnApi(
    state.replica_set,
    Objects("replica_set", None, [state.wanted]),
    Objects(
        "pod",
        state.Pod,
        [state.created, state.removed],
        creations=[actions.apply_creation],
        removals=[actions.evict, actions.apply_deletion],
        overtaken=actions.evict,
    ),
    unstored=state.environment.list_unstored(),
)
api = store.link.below
specs, pods = store.versions
store.link_cache(specs, state.spec_cache, using=["spec_is_recorded"])
store.link_cache(pods, state.pod_cache)


@store.link.product.invariant
def stored_pod_exists(p: state.Pod) -> Formula:
    is_stored = pods.was_created(p) & ~api.ended(api.uid(pods.latest(p)))
    return (is_stored >> state.created(p)) & (state.removed(p) >> (pods.was_created(p) & ~is_stored))


link = store.close()
