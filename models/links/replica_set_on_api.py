"""The ReplicaSet and the pods of replica_set.py are objects of api.py."""

from kubeproof.models import replica_set as upper
from kubeproof.models.links.objects import Objects, ObjectsOnApi
from kubeproof.models.logic import Formula

store = ObjectsOnApi(
    upper.replica_set,
    Objects("replica_set", None, [upper.wanted]),
    Objects(
        "pod",
        upper.Pod,
        [upper.created, upper.removed],
        creations=[upper.apply_creation],
        removals=[upper.evict, upper.apply_deletion],
        overtaken=upper.evict,
    ),
    unstored=[
        upper.creating,
        upper.deleting,
        upper.leads,
        upper.queued,
        upper.sees_wanted,
        upper.sees,
        upper.sees_removed,
        upper.expects,
        upper.expects_removal,
    ],
)
api = store.link.below
pods = store.versions[1]


@store.link.product.invariant
def stored_pod_exists(p: upper.Pod) -> Formula:
    is_stored = pods.was_created(p) & ~api.ended(api.uid(pods.latest(p)))
    return (is_stored >> upper.created(p)) & (upper.removed(p) >> (pods.was_created(p) & ~is_stored))


link = store.close()
