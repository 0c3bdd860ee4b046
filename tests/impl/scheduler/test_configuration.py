"""Configurations as people write them for kube-scheduler."""

from typing import Any

import pytest

from kubeproof.impl.scheduler.configuration import POINTS, Configuration, read
from kubeproof.impl.scheduler.framework import CycleState, NodeInfo, Plugin, PodInfo, Setting, Status, unschedulable
from kubeproof.impl.scheduler.framework.settings import InvalidConfiguration
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE, PLUGINS
from tests.impl.scheduler.world import World

HEADER = {"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration"}

NO_NUMBER = {"matchExpressions": [{"key": "cores", "operator": "Gt", "values": ["x"]}]}
UNPARSABLE = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [NO_NUMBER]}}


def profile(**fields: Any) -> dict[str, Any]:
    return HEADER | {"profiles": [fields]}


def enabled(configuration: Configuration, point: str) -> list[str]:
    return [plugin.name for plugin in getattr(configuration.profiles[0], point)]


def named(*names: str) -> list[dict[str, str]]:
    return [{"name": name} for name in names]


def test_the_default_configuration_is_that_of_kubernetes() -> None:
    """Also when all of it is written out, as `kube-scheduler --write-config-to` does."""
    everything = {"multiPoint": {"enabled": [{"name": name, "weight": DEFAULT_PROFILE.weights.get(name, 0)} for name in PLUGINS]}}
    arguments = [{"name": "DefaultPreemption", "args": {"kind": "DefaultPreemptionArgs", "minCandidateNodesPercentage": 10}}]
    written_out = profile(schedulerName="default-scheduler", plugins=everything | {"postBind": {}}, pluginConfig=arguments)
    program = {"leaderElection": {"leaderElect": True}, "parallelism": 16, "extenders": None}
    for value in (HEADER, written_out | program):
        found = read(value)
        for point in POINTS.values():
            assert enabled(found, point) == [plugin.name for plugin in getattr(DEFAULT_PROFILE, point)]
        assert found.profiles[0].weights == DEFAULT_PROFILE.weights
        assert (found.initial_backoff_s, found.max_backoff_s) == (1, 10)


@pytest.mark.parametrize(
    ("plugins", "scores"),
    [
        ({"score": {"disabled": named("*"), "enabled": [{"name": "ImageLocality", "weight": 5}]}}, {"ImageLocality": 5}),
        (
            {"multiPoint": {"disabled": named("*"), "enabled": named("PrioritySort", "DefaultBinder", "NodeAffinity")}},
            {"NodeAffinity": 1},
        ),
        (
            {"score": {"disabled": named(*[name for name in DEFAULT_PROFILE.weights if name > "NodeB"])}},
            {"NodeAffinity": 2, "InterPodAffinity": 2, "ImageLocality": 1},
        ),
        (  # those that are enabled again come first
            {
                "multiPoint": {"disabled": named("TaintToleration", "PodTopologySpread", "NodeResourcesFit")},
                "score": {"enabled": [{"name": "ImageLocality", "weight": 9}, {"name": "InterPodAffinity"}]},
            },
            {
                "ImageLocality": 9,
                "InterPodAffinity": 1,
                "NodeAffinity": 2,
                "VolumeBinding": 1,
                "NodeResourcesBalancedAllocation": 1,
            },
        ),
    ],
)
def test_plugins_are_chosen_by_extension_point(plugins: dict[str, Any], scores: dict[str, int]) -> None:
    found = read(profile(plugins=plugins))
    assert enabled(found, "score") == [*scores]
    assert found.profiles[0].weights == scores


@pytest.mark.parametrize(
    ("value", "problem"),
    [
        (3, "expected fields, got 3"),
        ({}, "kind: expected KubeSchedulerConfiguration, got nothing"),
        (HEADER | {"algorithmSource": {}}, "algorithmSource: not supported, expected apiVersion, kind, profiles, "),
        (HEADER | {"extenders": [{"urlPrefix": "http://127.0.0.1"}]}, "extenders: not supported"),
        (HEADER | {"leaderElection": {"lead": 1}}, "leaderElection.lead: not supported, expected leaderElect, "),
        (HEADER | {"percentageOfNodesToScore": 101}, "percentageOfNodesToScore: expected a number from 0 to 100, got 101"),
        (
            HEADER | {"podInitialBackoffSeconds": 9, "podMaxBackoffSeconds": 8},
            "podMaxBackoffSeconds: expected a number from 9, got 8",
        ),
        (HEADER | {"profiles": {}}, "profiles: expected a list, got {}"),
        (HEADER | {"profiles": [{"schedulerName": "a"}, {}]}, "profiles[1].schedulerName: expected a text, got nothing"),
        (
            HEADER | {"profiles": [{"schedulerName": "a"}, {"schedulerName": "a"}]},
            'profiles[1].schedulerName: expected a name that no other profile has, got "a"',
        ),
        (profile(plugins={"score": {"enabled": named("Mine")}}), "profiles[0].plugins.score.enabled[0].name: expected one of "),
        (
            profile(plugins={"filter": {"enabled": named("ImageLocality")}}),
            "profiles[0].plugins.filter: ImageLocality does nothing at this extension point",
        ),
        (
            profile(plugins={"score": {"enabled": named("NodeAffinity", "NodeAffinity")}}),
            'profiles[0].plugins.score.enabled[1].name: expected each plugin once, got "NodeAffinity"',
        ),
        (
            profile(plugins={"preScore": {"disabled": named("*")}}),
            "profiles[0].plugins.preScore: expected TaintToleration, too, which fails without it",
        ),
        (profile(plugins={"postBind": {"enabled": named("DefaultBinder")}}), "profiles[0].plugins.postBind: not supported"),
        (profile(plugins={"bind": {"disabled": named("*")}}), "profiles[0].plugins.bind: expected a plugin"),
        (
            profile(plugins={"queueSort": {"disabled": named("PrioritySort")}}),
            "profiles[0].plugins.queueSort: expected one plugin",
        ),
        (
            profile(pluginConfig=[{"name": "InterPodAffinity", "args": {"hardPodAffinityWeight": "1"}}]),
            'profiles[0].pluginConfig[0].args.hardPodAffinityWeight: expected a number from 0 to 100, got "1"',
        ),
        (
            profile(pluginConfig=[{"name": "NodeName", "args": {"kind": "NodePortsArgs"}}]),
            'profiles[0].pluginConfig[0].args.kind: expected NodeNameArgs, got "NodePortsArgs"',
        ),
        (
            profile(pluginConfig=[{"name": "NodeAffinity", "args": {"addedAffinity": {"required": {}}}}]),
            'unknown field "profiles[0].pluginConfig[0].args.addedAffinity.required"',
        ),
        (
            profile(pluginConfig=[{"name": "NodeAffinity", "args": {"addedAffinity": UNPARSABLE}}]),
            "profiles[0].pluginConfig[0].args.addedAffinity: matchExpressions[0].values: expected an integer",
        ),
    ],
)
def test_what_is_not_supported_is_named(value: Any, problem: str) -> None:
    with pytest.raises(InvalidConfiguration) as raised:
        read(value)
    assert str(raised.value).startswith(problem)


class OnlyTeam(Plugin):
    """A plugin of a user: nodes belong to teams."""

    name = "OnlyTeam"

    def __init__(self, label: str) -> None:
        self._label = label

    @classmethod
    def configured(cls, arguments: Setting) -> OnlyTeam:
        arguments.allow("label")
        return cls(arguments.at("label").text("team"))

    def filter(self, state: CycleState, node: NodeInfo) -> Status | None:
        return None if node.labels.get(self._label) == state.pod.namespace else unschedulable("node(s) belong to another team")


class ShortestNameFirst(Plugin):
    """A plugin of a user: an order of the queue."""

    name = "ShortestNameFirst"

    def queue_sort(self, pod: PodInfo) -> int:
        return len(pod.name)


def test_users_add_plugins() -> None:
    plugins = {
        "multiPoint": {"enabled": named("OnlyTeam")},
        "queueSort": {"enabled": named("ShortestNameFirst"), "disabled": named("*")},
    }
    arguments = [{"name": "OnlyTeam", "args": {"label": "owner"}}]
    own = {"OnlyTeam": OnlyTeam, "ShortestNameFirst": ShortestNameFirst}
    world = World(configuration=read(profile(plugins=plugins, pluginConfig=arguments), {**PLUGINS, **own}))
    world.add_node("a", labels={"owner": "other"})
    world.add_node("b", labels={"owner": "default"})
    for name in ("longest", "long"):
        world.add_pod(name)
    world.settle()
    assert world.places() == {"long": "b", "longest": ""}
    (condition,) = world.client.get("/api/v1/namespaces/default/pods/longest")["status"]["conditions"]
    assert condition["message"].startswith("0/2 nodes are available: 1 Insufficient cpu, 1 node(s) belong to another team.")
