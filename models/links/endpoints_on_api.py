"""The Service and the slices of endpoints/ are objects of api.py, and its caches can have each of their versions.

A slice that does not exist is an empty one there, so each write counts as an update. The controller only reads the pods, as the
revision of a whole collection, about which the link proves nothing.
"""

from kubeproof.models.endpoints import state
from kubeproof.models.links.objects import Objects, ObjectsOnApi

store = ObjectsOnApi(
    state.endpoints,
    Objects("service", None, [state.service]),
    Objects("slice", state.Slice, [state.listed, state.listed_ready]),
    unstored=[*state.environment.list_unstored(), state.pods, state.lists, state.lists_ready, state.adds],
)
services, slices = store.versions
store.link_cache(services, state.service_cache)
store.link_cache(slices, state.slice_cache)
link = store.close()
