"""The pods of availability.py are objects of api.py."""

from kubeproof.models import availability as upper
from kubeproof.models.links.objects import Objects, ObjectsOnApi

store = ObjectsOnApi(upper.availability, Objects("pod", upper.Pod, [upper.available]), unstored=[upper.pending, upper.overlooked])
link = store.close()
