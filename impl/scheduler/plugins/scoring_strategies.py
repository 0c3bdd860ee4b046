"""How much a node is worth that is used so far (kube-scheduler, plugins/noderesources/{least,most}_allocated.go and
requested_to_capacity_ratio.go)."""

from collections.abc import Callable, Iterable
from typing import NamedTuple

from kubeproof.impl.scheduler.framework import Setting

Points = tuple[tuple[int, int], ...]
"""Scores (0 to 100) at some percentages of utilization."""


class ScoringStrategy(NamedTuple):
    """`resources` have weights. `of_resource` is the score of one that is `used` (with the new pod) and `offered`."""

    resources: tuple[tuple[str, int], ...]
    of_resource: Callable[[int, int], int]
    is_ratio: bool = False

    def score(self, amounts: Iterable[tuple[int, int, int]]) -> int:
        """The mean for resources that the node has: weight, used, offered."""
        scores = [(weight, self.of_resource(used, offered)) for weight, used, offered in amounts]
        if self.is_ratio:
            scores = [(weight, each) for weight, each in scores if each > 0]
        total, weights = sum([weight * each for weight, each in scores]), sum([weight for weight, _ in scores])
        if not weights:
            return 0
        return (2 * total + weights) // (2 * weights) if self.is_ratio else total // weights


def least_allocated(used: int, offered: int) -> int:
    """The more is left, the better."""
    return (offered - used) * 100 // offered if used <= offered else 0


def most_allocated(used: int, offered: int) -> int:
    """The less is left, the better."""
    return min(used, offered) * 100 // offered


def at_utilization(points: Points) -> Callable[[int, int], int]:
    """The score on the line through the points."""

    def score(used: int, offered: int) -> int:
        utilization = used * 100 // offered if used <= offered else 100
        before = points[0]
        for point in points:
            if utilization <= point[0]:
                if point is before:
                    return point[1]
                rise = (point[1] - before[1]) * (utilization - before[0])
                return before[1] + int(rise / (point[0] - before[0]))
            before = point
        return before[1]

    return score


BY_NAME = {"LeastAllocated": least_allocated, "MostAllocated": most_allocated}
RATIO = "RequestedToCapacityRatio"
DEFAULT_RESOURCES = (("cpu", 1), ("memory", 1))
DEFAULT_STRATEGY = ScoringStrategy(DEFAULT_RESOURCES, least_allocated)


def strategy_of(setting: Setting) -> ScoringStrategy:
    """A `scoringStrategy` of a configuration. Raises InvalidConfiguration."""
    setting.allow("type", "resources", "requestedToCapacityRatio")
    resources, ratio = weights_of(setting.at("resources")) or DEFAULT_RESOURCES, setting.at("requestedToCapacityRatio")
    name = setting.at("type").text("LeastAllocated", (*BY_NAME, RATIO))
    if name == RATIO:
        return ScoringStrategy(resources, at_utilization(_points(ratio)), is_ratio=True)
    if ratio.value is not None:
        raise ratio.wrong(f"nothing, as the type is {name}")
    return ScoringStrategy(resources, BY_NAME[name])


def weights_of(setting: Setting, most: int = 100) -> tuple[tuple[str, int], ...]:
    """Resources with their weights."""
    weights: dict[str, int] = {}
    for each in setting.items():
        each.allow("name", "weight")
        if each.at("name").text() in weights:
            raise each.at("name").wrong("a resource that is not there yet")
        weights[each.at("name").text()] = each.at("weight").number(1, most=most) or 1
    return tuple(weights.items())


def _points(ratio: Setting) -> Points:
    """The points of a configuration, whose scores go from 0 to 10."""
    ratio.allow("shape")
    points: Points = ()
    for each in ratio.at("shape").items():
        each.allow("utilization", "score")
        least = points[-1][0] + 1 if points else 0
        points += ((each.at("utilization").number(0, least, 100), 10 * each.at("score").number(0, most=10)),)
    if not points:
        raise ratio.at("shape").wrong("points with increasing utilization")
    return points
