"""The pods of kubelets.py are objects of api.py."""

from kubeproof.models import kubelets as upper
from kubeproof.models.links.objects import Objects, ObjectsOnApi

store = ObjectsOnApi(
    upper.kubelets,
    Objects(
        "pod",
        upper.Pod,
        [upper.created, upper.removed, upper.deleting, upper.bound],
        creations=[upper.create],
        removals=[upper.remove_unbound, upper.confirm, upper.force_delete, upper.remove_misreported, upper.remove_late],
        overtaken=upper.remove_late,
        name=upper.identity,
    ),
    names=upper.Identity,
    unstored=[upper.sees, upper.stopped, upper.runs],
)
store.hold_names(store.versions[0], upper.present)
link = store.close()
