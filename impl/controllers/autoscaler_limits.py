"""How far an autoscaler follows its metrics: stabilization, rates and bounds (pkg/controller/podautoscaler, horizontal.go)."""

from math import ceil
from typing import NamedTuple

from kubeproof.impl.client.conditions import Condition
from kubeproof.impl.client.requests import Object

DOWN_WINDOW_S = 300
"""Without a window of its own, an autoscaler keeps the highest number that it was asked for in this time."""
REMEMBERED_S = 3600
"""No window and no period of a policy is longer."""
MESSAGES = {
    "ReadyForNewScale": "recommended size matches current size",
    "ScaleUpStabilized": "recent recommendations were lower than current one, applying the lowest recent recommendation",
    "ScaleDownStabilized": "recent recommendations were higher than current one, applying the highest recent recommendation",
    "DesiredWithinRange": "the desired count is within the acceptable range",
    "ScaleUpLimit": "the desired replica count is increasing faster than the maximum scale rate",
    "ScaleDownLimit": "the desired replica count is decreasing faster than the maximum scale rate",
    "TooManyReplicas": "the desired replica count is more than the maximum replica count",
    "TooFewReplicas": "the desired replica count is less than the minimum replica count",
}
Timed = tuple[tuple[float, int], ...]


class History(NamedTuple):
    """When the metrics of an autoscaler have asked for which numbers, and when it has added or removed how many."""

    proposals: Timed = ()
    changes: Timed = ()


def noted(past: Timed, number: int, now: float) -> Timed:
    """A part of a history with one more entry, and without those that no longer matter."""
    return *[each for each in past if each[0] > now - REMEMBERED_S], (now, number)


def limited(spec: Object, history: History, current: int, proposed: int, now: float) -> tuple[int, list[Condition]]:
    """The number of replicas to have now, and the conditions that say why it is not the proposed one."""
    behavior = spec.get("behavior")
    highest = max([proposed, *_within(history.proposals, _window(behavior, "scaleDown", DOWN_WINDOW_S), now)])
    if behavior:
        lowest = min([proposed, *_within(history.proposals, _window(behavior, "scaleUp", 0), now)])
        stable = min(max(current, lowest), highest)
        least, most = (_reach(behavior[name], sign, history, current, now) for name, sign in (("scaleDown", -1), ("scaleUp", 1)))
    else:
        stable, least, most = highest, 0, max(2 * current, 4)
    wanted = max(min(stable, most, spec["maxReplicas"]), least, spec["minReplicas"])
    able, limit = "ReadyForNewScale", "DesiredWithinRange"
    if stable != proposed:
        able = "ScaleUpStabilized" if stable < proposed else "ScaleDownStabilized"
    if wanted < stable:
        limit = "ScaleUpLimit" if most < spec["maxReplicas"] else "TooManyReplicas"
    elif wanted > stable:
        limit = "ScaleDownLimit" if least > spec["minReplicas"] else "TooFewReplicas"
    return wanted, [
        Condition("AbleToScale", "True", able, MESSAGES[able]),
        Condition("ScalingLimited", str(wanted != stable), limit, MESSAGES[limit]),
    ]


def _window(behavior: Object | None, direction: str, default: int) -> int:
    return int((behavior or {}).get(direction, {}).get("stabilizationWindowSeconds", default))


def _within(past: Timed, period_s: int, now: float) -> list[int]:
    return [number for time, number in past if time > now - period_s]


def _reach(rules: Object, sign: int, history: History, current: int, now: float) -> int:
    """The number up or down to which the policies of a direction allow to go. Each counts from the start of its period."""
    if rules["selectPolicy"] == "Disabled":
        return current
    distances = []
    for policy in rules["policies"]:
        start = current - sum(_within(history.changes, policy["periodSeconds"], now))
        if policy["type"] == "Pods":
            end = start + sign * policy["value"]
        else:
            exact = start * (1 + sign * policy["value"] / 100)
            end = ceil(exact) if sign > 0 else int(exact)
        distances.append(max(0, sign * (end - current)))
    return current + sign * int(min(distances) if rules["selectPolicy"] == "Min" else max(distances))
