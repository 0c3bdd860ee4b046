"""The Services and nodes of cloud.py are objects of api.py."""

from kubeproof.models import cloud as upper
from kubeproof.models.links.objects import Objects, ObjectsOnApi

store = ObjectsOnApi(
    upper.cloud,
    Objects(
        "service",
        upper.Service,
        [upper.present, upper.deleting, upper.finalizer],
        creations=[upper.create_service],
        removals=[upper.delete_service, upper.remove_finalizer, upper.remove_finalizer_late, upper.remove_service],
        overtaken=upper.remove_service,
        exists=upper.present,
    ),
    Objects(
        "node",
        upper.Node,
        [upper.registered, upper.has_range],
        creations=[upper.register],
        removals=[upper.delete_node, upper.delete_node_by_hand],
        overtaken=upper.delete_node_by_hand,
    ),
    unstored=[
        upper.balancer,
        upper.gone,
        upper.leads,
        upper.creating,
        upper.protected,
        upper.cleaned,
        upper.missing,
        upper.occupied,
        upper.assigning,
    ],
)
link = store.close()
