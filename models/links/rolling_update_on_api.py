"""The ReplicaSets and pods of rolling_update.py are objects of api.py."""

from kubeproof.models import rolling_update as upper
from kubeproof.models.links.objects import Objects, ObjectsOnApi

store = ObjectsOnApi(
    upper.rolling_update,
    Objects("replica_set", upper.ReplicaSet, [upper.observed, upper.given]),
    Objects("pod", upper.Pod, [upper.present], creations=[upper.create], removals=[upper.delete], overtaken=upper.delete),
    unstored=[upper.place, upper.overlooked],
)
link = store.close()
