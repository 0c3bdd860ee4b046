"""Presents the result of `kubeproof compare`: its differences, grouped by the fields that differ."""

from collections.abc import Iterator
from typing import Any

import msgspec

from kubeproof.conformance.report.diagnosis import Problem
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.opening import AFTER_RANDOM_WALKS
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.details.raft import ComparisonDetails, DifferenceGroup
from kubeproof.conformance.run.text.english import format_count

CAUSES_SHOWN = 10
TEXT_MAX = 400
ADDRESS = ("from", "to", "type")
AFTER_DIFFERENCE = "for each difference, decide whether the library or kubeproof's reference is wrong; Raft may allow both"


class ComparisonPresenter(Presenter[ComparisonDetails]):
    """The comparison of a Raft library with the reference."""

    def describe_violations(self) -> Iterator[Problem]:
        for number, cause in enumerate(self.details.differences):
            first = cause.first
            steps = [f"member {first.member} {describe_event(event)}" for event in first.history or ()]
            yield Problem(
                Heading.VIOLATED,
                _state_difference(cause),
                ids=(self.result.property,) if self.result.property else (),
                places=(Place("", self.result.subject, None),),
                why=tuple(_compare_fields(cause)),
                steps=(*steps, f"they differ when member {first.member} {describe_event(first.event)}"),
                fixes=() if number else make_fixes(AFTER_DIFFERENCE),
                is_similar=number >= CAUSES_SHOWN,
            )

    def list_scope(self) -> Iterator[str]:
        if self.details.differences:
            yield self.result.message
        yield from super().list_scope()

    def advise_on_gaps(self) -> str:
        return AFTER_RANDOM_WALKS if self.details.walked else ""


def _state_difference(cause: DifferenceGroup) -> str:
    first, *others = cause.fields
    fields = f"`{first}`"
    if others:
        fields += f" and {format_count(len(others), 'more field')}"
    occasion = f"in {cause.count} of the compared steps"
    if cause.first.state is None:
        occasion = f"at the start of {format_count(cause.count, 'member')}"
    return f"{occasion}, the library and the reference (kubeproof's own Raft) differ in {fields}"


def _compare_fields(cause: DifferenceGroup) -> Iterator[str]:
    """Yield each field that differs in the first example, with both values."""
    for field in cause.fields:
        ours, theirs = (_format_value(_get_path(side, field)) for side in (cause.first.ours, cause.first.theirs))
        yield f"{name_field(field)}: the library has {theirs}, but the reference has {ours}"


def _format_value(value: Any) -> str:
    """Return the value of a field as JSON of a limited length."""
    if value in (None, [None]):  # The protocol omits fields that have their defaults.
        return "no value"
    if isinstance(value, list) and len(value) == 1 and isinstance(value[0], bool):  # the flag of a step's only message
        value = value[0]
    text = msgspec.json.encode(value, order="deterministic").decode()
    return text if len(text) <= TEXT_MAX else f"{text[:TEXT_MAX]}..."


def name_field(path: str) -> str:
    """Return what a dotted path in the outcome of a step stands for."""
    match path.split(".", 1):
        case ["sends"]:
            return "the messages that it sends"
        case ["sends", field]:
            return f"`{field.removeprefix('body.')}` in the messages that it sends"
        case ["state", field]:
            return f"`{field}` in its internal state"
    return path


def describe_event(event: dict[str, Any]) -> str:
    """Return what a member does or receives, from an event or a message of the node protocol."""
    if event.get("name") == "init":
        return "starts"
    if "name" in event:
        argument = "" if event.get("argument") is None else f" with the argument {event['argument']}"
        return f"handles the event `{event['name']}`{argument}"
    body = event["body"] if isinstance(event.get("body"), dict) else event
    sender = f" from member {body['from']}" if "from" in body else ""
    fields = [f"{name} {_format_value(value)}" for name, value in body.items() if name not in ADDRESS]
    return f"receives {event['type']}{sender}" + (f" ({', '.join(fields)})" if fields else "")


def _get_path(value: Any, field: str) -> Any:
    """Return the value at a dotted path. Where the path crosses a list, return the values of all its items."""
    for name in field.split("."):
        value = _get_field(value, name)
    return value


def _get_field(value: Any, name: str) -> Any:
    if isinstance(value, list):
        return [_get_field(each, name) for each in value if isinstance(each, list | dict)]
    return value.get(name) if isinstance(value, dict) else None
