"""The pods and nodes of scheduling/ are objects of api.py, and its caches can have each of their versions."""

from kubeproof.models import scheduling as upper
from kubeproof.models.links.objects import Objects, ObjectsOnApi

store = ObjectsOnApi(
    upper.scheduling,
    Objects("pod", upper.Pod, [upper.deleted, upper.bound], removals=[upper.delete], overtaken=upper.delete),
    Objects("node", upper.Node, [upper.available, upper.excludes]),
    unstored=[*upper.environment.list_unstored(), upper.bound_by],
)
pods, nodes = store.versions
store.link_cache(pods, upper.pod_cache)
store.link_cache(nodes, upper.label_cache, using=["history_is_kept"])
link = store.close()
