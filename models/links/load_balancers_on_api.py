"""The Services of load_balancers/ are objects of api.py, and its caches can have each of their versions.

A Service that does not exist is one that wants no load balancer there, so each write counts as an update. The controller only
reads the nodes, as a whole collection, about which the link proves nothing.
"""

from kubeproof.models.links.objects import Objects, ObjectsOnApi
from kubeproof.models.load_balancers import state

CLOUD = state.balancer, state.backends, state.ensures, state.updates, state.requested

store = ObjectsOnApi(
    state.load_balancers,
    Objects("service", state.Service, [state.wants]),
    unstored=[*state.environment.list_unstored(), state.noted, state.eligible, *CLOUD],
)
(services,) = store.versions
store.link_cache(services, state.service_cache, using=["store_is_recorded"])
link = store.close()
