"""The volumes and claims of volume_binding.py are objects of api.py."""

from kubeproof.models import volume_binding as upper
from kubeproof.models.links.objects import Objects, ObjectsOnApi

store = ObjectsOnApi(
    upper.volume_binding,
    Objects("volume", upper.Volume, [upper.released, upper.reserved], unchanged=upper.is_current),
    Objects("claim", upper.Claim, [upper.bound, upper.gone], removals=[upper.delete], overtaken=upper.delete),
    unstored=[upper.read_free],
)
link = store.close()
store.repeat_mutant("stale_cache_wins", without="reserve.api_resource_version")
