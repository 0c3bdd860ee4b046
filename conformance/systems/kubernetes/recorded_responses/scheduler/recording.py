"""The file format of recorded kube-scheduler decisions, against which the reference scheduler is checked.

Each line is a `Case`: a pod, a cluster (or else the one that the previous case has left), and the real scheduler's `Decision`
with its filter results, scores and preemption victims. `flatten_decision` flattens a decision into single values by field,
node and plugin, so that checker.py can say exactly where two decisions differ.
"""

from collections.abc import Iterator
from typing import Any, Literal, NamedTuple

from msgspec import UNSET, Struct, UnsetType

from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.comparison import Described
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.lines import Header

Object = dict[str, Any]


class SchedulerHeader(Header, kw_only=True):
    """The first line, with the filter plugins in order and the weights of the score plugins."""

    filters: list[str]
    weights: dict[str, int]


class Rejection(Struct):
    """Why a pod does not fit. The scheduler itself rejects nodes that a plugin has excluded: then there is no plugin."""

    code: str
    reasons: list[str]
    by: str = ""


class Victims(Struct, rename="camel"):
    """The pods to evict from a node, and how many of them violate a disruption budget."""

    victims: list[str]
    pdb_violations: int = 0


class Preemption(Struct):
    """The nodes on which evictions help, and the best of them. `cleared` pods lose their nomination."""

    candidates: dict[str, Victims]
    best: list[str]
    cleared: list[str] = []


class Decision(Struct):
    """All that is known of a decision, by node. `alone` has what each filter says on its own, with `*` for all nodes."""

    result: Literal["bound", "nominated", "pending"]
    best: list[str] = []
    prefilter: Rejection | None = None
    refused: dict[str, Rejection] = {}
    alone: dict[str, list[Rejection]] = {}
    scores: dict[str, dict[str, int]] = {}
    preemption: Preemption | None = None
    message: str = ""


class Afterwards(Struct, frozen=True):
    """What has happened after a decision, in this order. Pods are named NAMESPACE/NAME."""

    bind: str = ""
    nominate: str = ""
    clear: list[str] = []
    delete: list[str] = []


class Case(Struct):
    """A pod to place in a cluster. Without a `cluster` it is the one that the line before has left."""

    case: str
    pod: Object
    expect: Decision
    cluster: dict[str, list[Object]] | UnsetType = UNSET
    then: Afterwards = Afterwards()


class FactKey(NamedTuple):
    """Identifies one value of a decision."""

    field: str
    node: str = ""
    plugin: str = ""


FIELDS = {
    "prefilter.code": "the status of PreFilter",
    "prefilter.reasons": "the reasons of PreFilter",
    "refused.code": "the status with which the node is rejected",
    "refused.reasons": "the reasons for which the node is rejected",
    "alone.code": "the status of this filter on its own",
    "alone.reasons": "the reasons of this filter on its own",
    "score": "the score",
    "total": "the total score",
    "preemption.victims": "the pods that preemption would evict",
    "preemption.pdbViolations": "the number of victims that violate a disruption budget",
    "preemption.best": "the best nodes for preemption",
    "preemption.cleared": "the pods that lose their nomination",
    "result": "what becomes of the pod",
    "best": "the best nodes for the pod",
    "message": "the scheduler's message",
}
"""What messages call the fields, in the order of comparison: causes come before their consequences."""


def flatten_decision(decision: Decision) -> dict[FactKey, object]:
    """Return all values of a decision by their keys."""
    return dict(_generate_facts(decision))


def _generate_facts(decision: Decision) -> Iterator[tuple[FactKey, object]]:
    rejections = [("prefilter", "", decision.prefilter)] if decision.prefilter else []
    rejections += [("refused", node, refusal) for node, refusal in decision.refused.items()]
    rejections += [("alone", node, refusal) for node, several in decision.alone.items() for refusal in several]
    for field, node, rejection in rejections:
        yield FactKey(f"{field}.code", node, rejection.by), rejection.code
        yield FactKey(f"{field}.reasons", node, rejection.by), _join_for_message(sorted(rejection.reasons))
    for node, scores in decision.scores.items():
        for plugin, score in scores.items():
            yield (FactKey("total", node) if plugin == "total" else FactKey("score", node, plugin)), score
    if decision.preemption:
        for node, candidate in decision.preemption.candidates.items():
            yield FactKey("preemption.victims", node), _join_for_message(candidate.victims)
            yield FactKey("preemption.pdbViolations", node), candidate.pdb_violations
        yield FactKey("preemption.best"), _join_for_message(sorted(decision.preemption.best))
        yield FactKey("preemption.cleared"), _join_for_message(sorted(decision.preemption.cleared))
    yield FactKey("result"), decision.result
    yield FactKey("best"), _join_for_message(sorted(decision.best))
    yield FactKey("message"), decision.message


def _join_for_message(texts: list[str]) -> str:
    """Join names or reasons for a message."""
    return Described(", ".join(texts) or "none")
