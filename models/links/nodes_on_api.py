"""The nodes of nodes.py and their Leases are objects of api.py."""

from kubeproof.models import nodes as upper
from kubeproof.models.links.objects import Objects, ObjectsOnApi

store = ObjectsOnApi(
    upper.nodes,
    Objects("lease", upper.Node, [upper.stored], owner=upper.node),
    Objects("node", upper.Node, [upper.evicted]),
    unstored=[upper.age, upper.leads, upper.seen, upper.silence],
)
link = store.close()
