"""The pods and nodes of scheduling.py are objects of api.py."""

from kubeproof.models import scheduling as upper
from kubeproof.models.links.objects import Objects, ObjectsOnApi

store = ObjectsOnApi(
    upper.scheduling,
    Objects("pod", upper.Pod, [upper.deleted, upper.bound], removals=[upper.delete], overtaken=upper.delete),
    Objects("node", upper.Node, [upper.available]),
    unstored=[
        upper.in_flight,
        upper.active,
        upper.sees_node,
        upper.counts,
        upper.maybe_bound,
        upper.queued,
        upper.rejected,
        upper.parked,
        upper.moved,
    ],
)
link = store.close()
