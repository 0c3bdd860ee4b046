"""The Deployment, the ReplicaSets and the pods of surge/ are objects of api.py."""

from kubeproof.models.links.objects import Objects, ObjectsOnApi
from kubeproof.models.surge import actions
from kubeproof.models.surge import state as upper

CONTENTS = upper.target, upper.wanted, upper.growth

store = ObjectsOnApi(
    upper.surge,
    Objects("deployment", None, [upper.edition, upper.replicas, upper.needed, upper.limit, upper.latest]),
    Objects("replica_set", upper.ReplicaSet, [upper.generation, upper.size, upper.reported]),
    Objects(
        "pod",
        upper.Pod,
        [upper.active, upper.available],
        creations=[actions.create_pod],
        removals=[actions.remove_pod],
        overtaken=actions.remove_pod,
    ),
    unstored=[*upper.environment.list_unstored(), *CONTENTS, upper.changing, upper.unannotated, upper.observed],
)
deployments, replica_sets, _ = store.versions
store.link_cache(deployments, upper.deployment_cache, using=["numbers_are_valid"])
store.link_cache(replica_sets, upper.set_cache)
link = store.close()
