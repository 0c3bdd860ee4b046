"""Shows the state in the exploration of a design. Its stores and turns refer to all that the search has memoized."""

from collections.abc import Callable

from kubeproof.conformance.designs.exploration.system import DesignedSystem, State
from kubeproof.conformance.explore.system import Local, Model
from kubeproof.conformance.systems.kubernetes.objects.confidential import Concealer


def choose_outline(model: Model) -> Callable[[Local], object]:
    """Return the function that selects what people get to see of a model's local state."""
    return _outline_cluster if isinstance(model.system, DesignedSystem) else lambda local: local


def _outline_cluster(state: Local) -> dict[str, object]:
    assert isinstance(state, State)
    world = state.world
    concealer = Concealer(shows_config_maps=True, shows_annotations=True)
    objects = {
        folder: [concealer.conceal(version.value) for version in world.store.list_versions(folder) if version.value]
        for folder in sorted(world.store.folders)
    }
    return {
        "objects": {folder: values for folder, values in objects.items() if values},
        "lagging_watches": sorted(world.lagging),
        "has_held_write": world.held is not None,
        "used": state.used._asdict(),
    }
