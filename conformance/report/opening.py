"""The parts of the opening sentences that the presenters of several commands share."""

from collections.abc import Iterator

from msgspec import structs

from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import format_step_count

AFTER_RANDOM_WALKS = "search a small size exhaustively, since random steps can only find violations"

_NO_FIGURES = frozenset({"accepted", "event", "line", "nodes", "seed", "step", "cache_lag_s", "local_steps"})
"""Integers in the details of a result that are not amounts, or only measure the engine's cache."""
_STATISTICS = frozenset({"assumptions", "generated", "depth", "outside", "ends", "delivered", "revision", "held_calls", "runs"})
"""These describe the engine's work, and not the system."""
_ONLY_IF_ANY = frozenset({"assumptions", "outside", "ends"})
"""A zero would say nothing, or seem to deny that other bounds have left out steps."""
_LABELS = {
    "distinct": "states",
    "generated": "transitions",
    "outside": "transitions cut off by bounds",
    "ends": "final states",
    "directives": "commands",
    "delivered": "messages delivered",
    "revision": "etcd revisions",
    "commit": "entries committed",
    "cache_lag_s": "seconds of cache lag",
    "masters": "control-plane nodes",
    "simulated_s": "simulated seconds",
    "walked": "random steps",
    "local_transitions": "compared steps",
}
_SINGULAR = {
    "entries committed": "entry committed",
    "transitions cut off by bounds": "transition cut off by bounds",
    "messages delivered": "message delivered",
} | {
    label: label[:-1]
    for label in (
        "states",
        "steps",
        "walks",
        "events",
        "tests",
        "elections",
        "attempts",
        "obligations",
        "commands",
        "recordings",
        "control-plane nodes",
        "simulated seconds",
        "transitions",
        "final states",
        "random steps",
        "compared steps",
        "requests",
        "etcd revisions",
        "skipped lines",
    )
}


def list_amounts(result: Result, *, has_statistics: bool) -> Iterator[str]:
    """Yield the counts among the details, such as "10 events"."""
    for field, count in structs.asdict(result.details).items():
        if type(count) is not int or field in _NO_FIGURES or (field in _ONLY_IF_ANY and not count):
            continue
        if field == "events" and not count and result.verdict is Verdict.VIOLATED:
            continue  # It counts the events before the violation, and would read as an empty input.
        if field == "depth" and has_statistics:
            yield f"searched {format_step_count(count)} deep"
        elif has_statistics or field not in _STATISTICS:
            label = get_field_label(field)
            yield f"{count:,} {_SINGULAR.get(label, label) if count == 1 else label}"


def get_field_label(field: str) -> str:
    """Return what people call a field of a result's details. The field keeps its name in JSON."""
    return _LABELS.get(field, field.replace("_", " "))


def format_release(result: Result) -> str:
    """Return the release for which the reference has stood in, or nothing if the result has none."""
    label = getattr(result.details, "release", None)
    return f"Kubernetes {label}" if label else ""


def point_to_help(result: Result) -> str:
    """Say where the violated property is explained."""
    return f"`kubeproof help {result.property}` explains the property"


def describe_subjects(result: Result) -> list[str]:
    """Return how many subjects of its claim a result has checked, for each kind of them."""
    return [count.describe(kind) for kind, count in (result.details.subjects or {}).items()]
