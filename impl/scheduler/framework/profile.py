"""A profile: the plugins of each extension point, in order."""

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from kubeproof.impl.release import DEFAULT_RELEASE, Release
from kubeproof.impl.scheduler.framework.bugs import AS_RELEASED, PluginBugs
from kubeproof.impl.scheduler.framework.plugin import Plugin

EXTENSION_POINTS = (
    "queue_sort",
    "pre_enqueue",
    "pre_filter",
    "filter",
    "post_filter",
    "pre_score",
    "score",
    "reserve",
    "permit",
    "pre_bind",
    "bind",
)


class Profile(NamedTuple):
    """Pods choose a profile by `spec.schedulerName`. `weights` are those of the score plugins, 1 if a plugin is missing."""

    scheduler_name: str = "default-scheduler"
    queue_sort: tuple[Plugin, ...] = ()
    pre_enqueue: tuple[Plugin, ...] = ()
    pre_filter: tuple[Plugin, ...] = ()
    filter: tuple[Plugin, ...] = ()
    post_filter: tuple[Plugin, ...] = ()
    pre_score: tuple[Plugin, ...] = ()
    score: tuple[Plugin, ...] = ()
    reserve: tuple[Plugin, ...] = ()
    permit: tuple[Plugin, ...] = ()
    pre_bind: tuple[Plugin, ...] = ()
    bind: tuple[Plugin, ...] = ()
    weights: Mapping[str, int] = {}
    percentage_of_nodes_to_score: int = 0
    """So many feasible nodes are enough; 0 lets the number of nodes decide."""
    bugs: PluginBugs = AS_RELEASED
    release: Release = DEFAULT_RELEASE

    @classmethod
    def of(cls, plugins: Iterable[Plugin], weights: Mapping[str, int] | None = None, **others: Any) -> Profile:
        """A profile that uses each plugin at all extension points that it implements."""
        plugins = tuple(plugins)
        points: dict[str, Any] = {
            point: tuple([each for each in plugins if implements(each, point)]) for point in EXTENSION_POINTS
        }
        return cls(**points, weights=weights or {}, **others)


def implements(plugin: Plugin, extension_point: str) -> bool:
    """Whether a plugin overrides the method of an extension point."""
    return getattr(type(plugin), extension_point) is not getattr(Plugin, extension_point)
