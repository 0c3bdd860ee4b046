"""The owners and their dependents of ownership.py are objects of api.py."""

from kubeproof.models import ownership as upper
from kubeproof.models.links.objects import Objects, ObjectsOnApi

store = ObjectsOnApi(
    upper.ownership,
    Objects(
        "object",
        upper.Object,
        [upper.created, upper.removed, upper.orphaning, upper.waiting, upper.controls, upper.owner],
        creations=[upper.create],
        removals=[upper.delete, upper.finish_orphaning, upper.collect, upper.delete_controlled],
        unchanged=upper.unchanged,
    ),
    unstored=[upper.read, upper.read_control, upper.absent, upper.runs, upper.event, upper.queued],
)
link = store.close()
store.repeat_mutant("adopted_meanwhile", without="collect.api_is_unchanged")
