"""The records of quotas and addresses, the admitted objects and the namespaces of admission.py are objects of api.py."""

from kubeproof.models import admission as upper
from kubeproof.models.links.objects import Objects, ObjectsOnApi

store = ObjectsOnApi(
    upper.admission,
    Objects("record", upper.Record, [upper.reserved], unchanged=upper.unchanged, owner=upper.record),
    Objects("object", upper.Object, [upper.stored], creations=[upper.write], removals=[upper.delete], overtaken=upper.delete),
    # The removal of a namespace depends on none of its own fields, so it is the same if another write overtakes it.
    Objects("namespace", upper.Namespace, [upper.terminating, upper.removed], removals=[upper.remove], overtaken=upper.remove),
    unstored=[upper.pending, upper.unlimited, upper.holds, upper.read, upper.sees_terminating, upper.drained],
)
link = store.close()
store.repeat_mutant("quota_without_version", without="reserve.api_resource_version")
