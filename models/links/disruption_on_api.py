"""The budget and its pods of disruption.py are objects of api.py."""

from kubeproof.models import disruption as upper
from kubeproof.models.links.objects import Objects, ObjectsOnApi

store = ObjectsOnApi(
    upper.disruption,
    Objects("budget", None, [upper.disrupted, upper.allowance], unchanged=upper.is_current),
    Objects("pod", upper.Pod, [upper.healthy]),
    unstored=[upper.cached_healthy, upper.keeps, upper.excused, upper.has_read],
)
link = store.close()
store.repeat_mutant("allowance_is_used_twice", without="evict.api_resource_version")
