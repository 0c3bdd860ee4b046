"""The owners and dependents of ownership/ are objects of api.py, and a graph can have each of their versions."""

from kubeproof.models.links.objects import Objects, ObjectsOnApi
from kubeproof.models.ownership import actions, state

store = ObjectsOnApi(
    state.ownership,
    Objects(
        "object",
        state.Object,
        [state.created, state.removed, state.orphaning, state.waiting, state.controls, state.owner],
        creations=[actions.create],
        removals=[
            actions.delete,
            actions.delete_unchecked,
            actions.finish_orphaning,
            actions.collect,
            actions.collect_unversioned,
            actions.delete_controlled,
        ],
        overtaken=actions.delete_unchecked,
        unchanged=state.unchanged,
    ),
    unstored=[state.read, state.read_control, state.absent, *state.environment.list_unstored()],
)
store.link_cache(store.versions[0], state.graph, using=["listed_were_created"])
link = store.close()
store.repeat_mutant("adopted_meanwhile", without="collect.api_is_unchanged")
