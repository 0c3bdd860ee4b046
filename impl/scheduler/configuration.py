"""Reads a KubeSchedulerConfiguration (kubernetes, pkg/scheduler/apis/config). What is not supported is rejected by name."""

from collections.abc import Collection, Iterable, Mapping
from typing import Any, NamedTuple

from kubeproof.impl.release import Release
from kubeproof.impl.scheduler.framework import Plugin, Profile, Setting
from kubeproof.impl.scheduler.framework.profile import implements
from kubeproof.impl.scheduler.framework.settings import InvalidConfiguration
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE, PLUGINS, WEIGHTS

API_VERSION, KIND = "kubescheduler.config.k8s.io/v1", "KubeSchedulerConfiguration"
PROGRAM = ("parallelism", "enableProfiling", "enableContentionProfiling", "delayCacheUntilActive")
LEADER_ELECTION = (
    "leaderElect",
    "leaseDuration",
    "renewDeadline",
    "retryPeriod",
    "resourceLock",
    "resourceName",
    "resourceNamespace",
)
CLIENT_CONNECTION = ("kubeconfig", "acceptContentTypes", "contentType", "qps", "burst")
"""Fields about the program kube-scheduler, which have no effect on where pods go."""
POINTS = {
    "queueSort": "queue_sort",
    "preEnqueue": "pre_enqueue",
    "preFilter": "pre_filter",
    "filter": "filter",
    "postFilter": "post_filter",
    "preScore": "pre_score",
    "score": "score",
    "reserve": "reserve",
    "permit": "permit",
    "preBind": "pre_bind",
    "bind": "bind",
}
"""The extension points by the fields that name their plugins."""
OTHER_POINTS = ("postBind", "placementGenerate", "placementScore")
"""Plugins for these are not supported."""
PREPARATIONS = {
    "preFilter": (
        "filter",
        (
            "NodePorts",
            "NodeResourcesFit",
            "VolumeRestrictions",
            "VolumeBinding",
            "PodTopologySpread",
            "InterPodAffinity",
            "NodeDeclaredFeatures",
        ),
    ),
    "preScore": ("score", ("TaintToleration", "PodTopologySpread", "InterPodAffinity")),
}
"""Extension points that prepare others, with the plugins that fail for every pod without this. The others do without it."""
EVERYWHERE, ALL = "multiPoint", "*"


class Configuration(NamedTuple):
    """Each pod names its profile by `spec.schedulerName`. Pods without such a profile belong to other schedulers."""

    profiles: tuple[Profile, ...] = (DEFAULT_PROFILE,)
    initial_backoff_s: int = 1
    max_backoff_s: int = 10
    is_concurrent: bool = False
    """Whether the scheduler takes events while it waits for responses. The real one does."""
    preempts_with_uid: bool = False
    """A fix that Kubernetes lacks: a victim is marked and deleted with its uid. Otherwise its successor may be hit."""

    def with_release(self, release: Release) -> Configuration:
        """Return the configuration whose profiles decide as those of a release."""
        return self._replace(profiles=tuple([profile._replace(release=release) for profile in self.profiles]))


DEFAULT = Configuration()


class PluginSet(NamedTuple):
    """The plugins that are enabled, with their weights, and the names of those that are disabled."""

    enabled: Mapping[str, int]
    disabled: frozenset[str]


def read(value: Any, registry: Mapping[str, type[Plugin]] = PLUGINS) -> Configuration:
    """Read a configuration that may name these plugins. Raises InvalidConfiguration."""
    top = Setting("", value)
    own = ("profiles", "percentageOfNodesToScore", "podInitialBackoffSeconds", "podMaxBackoffSeconds")
    top.at("kind").text(choices=(KIND,))
    top.at("apiVersion").text(choices=(API_VERSION,))
    top.allow("apiVersion", "kind", *own, *PROGRAM, "leaderElection", "clientConnection", "extenders")
    top.at("leaderElection").allow(*LEADER_ELECTION)
    top.at("clientConnection").allow(*CLIENT_CONNECTION)
    if top.at("extenders").items():
        raise InvalidConfiguration("extenders: not supported")
    initial_s = top.at("podInitialBackoffSeconds").number(1, least=1)
    max_s = top.at("podMaxBackoffSeconds").number(max(10, initial_s), least=initial_s)
    percentage = top.at("percentageOfNodesToScore").number(0, most=100)
    settings = top.at("profiles").items() or [Setting("profiles[0]", {})]
    profiles = tuple([_profile(each, percentage, registry) for each in settings])
    for number, (setting, profile) in enumerate(zip(settings, profiles, strict=True)):
        if len(settings) > 1:
            setting.at("schedulerName").text()
        if profile.scheduler_name in [each.scheduler_name for each in profiles[:number]]:
            raise setting.at("schedulerName").wrong("a name that no other profile has")
        if profile.queue_sort[0].name != profiles[0].queue_sort[0].name:
            raise InvalidConfiguration(f"{setting.at('plugins').place}.queueSort: expected the same plugin in all profiles")
    return Configuration(profiles, initial_s, max_s)


def _profile(setting: Setting, percentage: int, registry: Mapping[str, type[Plugin]]) -> Profile:
    setting.allow("schedulerName", "percentageOfNodesToScore", "plugins", "pluginConfig")
    points = setting.at("plugins")
    points.allow(EVERYWHERE, *POINTS, *OTHER_POINTS)
    for field in OTHER_POINTS:
        if _plugin_set(points.at(field), registry).enabled:
            raise InvalidConfiguration(f"{points.at(field).place}: not supported")
    plugins = _configured(setting.at("pluginConfig"), registry)
    everywhere, own = _with_defaults(_plugin_set(points.at(EVERYWHERE), registry)), _plugin_set(points.at("score"), registry)
    enabled = {point: _enabled(points.at(field), everywhere, plugins, point) for field, point in POINTS.items()}
    for field, most in (("queueSort", 1), ("bind", len(plugins))):
        if not 0 < len(enabled[POINTS[field]]) <= most:
            raise InvalidConfiguration(f"{points.place}.{field}: expected {'one' if most == 1 else 'a'} plugin")
    for field, (later, needing) in PREPARATIONS.items():
        enabled[POINTS[field]] += _unprepared(points.at(field), enabled[POINTS[later]], enabled[POINTS[field]], needing)
    chosen: dict[str, Any] = enabled
    weights = {**everywhere, **own.enabled}
    return Profile(
        setting.at("schedulerName").text(DEFAULT_PROFILE.scheduler_name),
        weights={plugin.name: weights[plugin.name] for plugin in enabled["score"]},
        percentage_of_nodes_to_score=setting.at("percentageOfNodesToScore").number(percentage, most=100),
        **chosen,
    )


def _unprepared(
    setting: Setting, used: Iterable[Plugin], prepared: Iterable[Plugin], needing: Collection[str]
) -> tuple[Plugin, ...]:
    """The plugins that are used, but not enabled where they prepare this."""
    point = POINTS[setting.place.rpartition(".")[2]]
    missing = tuple([each for each in used if implements(each, point) and each not in prepared])
    for name in [each.name for each in missing if each.name in needing]:
        raise InvalidConfiguration(f"{setting.place}: expected {name}, too, which fails without it")
    # NodeAffinity prepares nothing for its filter. It would omit nodes that the release then leaves to all filters.
    return tuple([each for each in missing if (each.name, point) != ("NodeAffinity", "pre_filter")])


def _plugin_set(setting: Setting, registry: Collection[str]) -> PluginSet:
    setting.allow("enabled", "disabled")
    enabled: dict[str, int] = {}
    for each in setting.at("enabled").items():
        each.allow("name", "weight")
        enabled[_new_name(each, enabled, registry)] = each.at("weight").number(0) or 1
    disabled = setting.at("disabled").items()
    for each in disabled:
        each.allow("name", "weight")
    return PluginSet(enabled, frozenset([each.at("name").text(choices=(ALL, *registry)) for each in disabled]))


def _new_name(setting: Setting, known: Collection[str], registry: Collection[str]) -> str:
    """The name of a plugin that is not there yet."""
    name = setting.at("name").text(choices=tuple(registry))
    if name in known:
        raise setting.at("name").wrong("each plugin once")
    return name


def _with_defaults(given: PluginSet) -> Mapping[str, int]:
    """The default plugins, unless they are disabled, with the given weights; then all others."""
    defaults = {} if ALL in given.disabled else {name: WEIGHTS.get(name, 1) for name in PLUGINS}
    return {**{name: weight for name, weight in defaults.items() if name not in given.disabled}, **given.enabled}


def _enabled(setting: Setting, everywhere: Mapping[str, int], plugins: Mapping[str, Plugin], point: str) -> tuple[Plugin, ...]:
    """The plugins of an extension point, in order (framework/runtime/framework.go, expandMultiPointPlugins).

    Those that are enabled everywhere, and here again, come first: so their order can be changed.
    """
    own = _plugin_set(setting, plugins)
    for name in own.enabled:
        if not implements(plugins[name], point):
            raise InvalidConfiguration(f"{setting.place}: {name} does nothing at this extension point")
    if ALL in own.disabled:
        return tuple([plugins[name] for name in own.enabled])
    common = [name for name in everywhere if implements(plugins[name], point) and name not in own.disabled]
    again = [name for name in own.enabled if name in common]
    return tuple([plugins[name] for name in dict.fromkeys([*again, *common, *own.enabled])])


def _configured(setting: Setting, registry: Mapping[str, type[Plugin]]) -> Mapping[str, Plugin]:
    """All plugins with their arguments."""
    arguments: dict[str, Setting] = {}
    for each in setting.items():
        each.allow("name", "args")
        name, own = _new_name(each, arguments, registry), each.at("args")
        if isinstance(own.value, dict):
            own.at("apiVersion").text(API_VERSION, (API_VERSION,))
            own.at("kind").text(f"{name}Args", (f"{name}Args",))
            own = own._replace(value={field: value for field, value in own.value.items() if field not in ("apiVersion", "kind")})
        arguments[name] = own
    return {name: plugin.configured(arguments.get(name, Setting())) for name, plugin in registry.items()}
