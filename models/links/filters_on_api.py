"""The pods of filters.py are objects of api.py."""

from kubeproof.models import filters as upper
from kubeproof.models.links.objects import Objects, ObjectsOnApi

store = ObjectsOnApi(
    upper.filters,
    Objects("pod", upper.Pod, [upper.bound], removals=[upper.remove], overtaken=upper.remove),
    unstored=[upper.counts, upper.sent],
)
link = store.close()
