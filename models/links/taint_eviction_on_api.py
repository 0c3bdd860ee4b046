"""The nodes and the pods of taint_eviction/ are objects of api.py, and its caches can have each of their versions."""

from kubeproof.models.links.objects import Objects, ObjectsOnApi
from kubeproof.models.taint_eviction import actions, state

store = ObjectsOnApi(
    state.taint_eviction,
    Objects("node", state.Node, [state.ready, state.tainted]),
    Objects(
        "pod",
        state.Pod,
        [state.created, state.bound],
        creations=[actions.bind],
        removals=[actions.delete, actions.apply_eviction],
        overtaken=actions.delete,
        name=state.name,
    ),
    names=state.Name,
    unstored=[*state.environment.list_unstored(), state.lost, state.grace_left, state.stopped, state.time_left],
)
nodes, pods = store.versions
store.hold_names(pods, state.bound)
store.link_cache(nodes, state.node_cache, using=["taints_have_a_cause"])
store.link_cache(pods, state.pod_cache, using=["names_are_unique"])
link = store.close()
