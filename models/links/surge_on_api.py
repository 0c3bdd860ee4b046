"""The Deployment, the ReplicaSets and the pods of surge.py are objects of api.py."""

from kubeproof.models import surge as upper
from kubeproof.models.links.objects import Objects, ObjectsOnApi

store = ObjectsOnApi(
    upper.surge,
    Objects("deployment", None, [upper.latest, upper.wanted, upper.needed, upper.allowed]),
    Objects("replica_set", upper.ReplicaSet, [upper.given, upper.observed, upper.reported], owner=upper.owner),
    Objects(
        "pod",
        upper.Pod,
        [upper.active, upper.available],
        creations=[upper.create_pod],
        removals=[upper.remove_pod],
        overtaken=upper.remove_pod,
    ),
    unstored=[upper.changing, upper.runs, upper.queued, upper.cached, upper.counted, upper.awaits],
)
link = store.close()
