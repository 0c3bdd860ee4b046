"""Formats the result of `kubeproof compare`: its differences, grouped by the fields that differ."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import msgspec

from kubeproof.conformance.report.lines import detail, indent
from kubeproof.conformance.report.opening import AFTER_RANDOM_WALKS
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.run.details.raft import ComparisonDetails, DifferenceGroup
from kubeproof.conformance.run.verdict import format_step_count

CAUSES_SHOWN = 10
TEXT_MAX = 400
ADDRESS = ("from", "to", "type")


class ComparisonPresenter(Presenter[ComparisonDetails]):
    """The comparison of a Raft library with the reference."""

    template = "commands/compare/section.html"

    def format_text(self) -> list[str]:
        lines = super().format_text()
        for number, cause in enumerate(self.details.differences):
            group = indent(format_differences(cause))
            lines += group if number < CAUSES_SHOWN else detail(group, "more difference", 1)
        return lines

    @staticmethod
    def format_value(value: Any) -> str:
        """Return an event or the value of a field as JSON of a limited length."""
        if value in (None, [None]):  # The protocol omits fields that have their defaults.
            return "no value"
        if isinstance(value, list) and len(value) == 1 and isinstance(value[0], bool):  # the flag of a step's only message
            value = value[0]
        text = msgspec.json.encode(value, order="deterministic").decode()
        return text if len(text) <= TEXT_MAX else f"{text[:TEXT_MAX]}..."

    @classmethod
    def list_values(cls, cause: DifferenceGroup) -> Iterator[tuple[str, str, str]]:
        """Yield each field that differs in the first example, with the values of the reference and of the library."""
        for field in cause.fields:
            ours, theirs = (cls.format_value(_get_path(side, field)) for side in (cause.first.ours, cause.first.theirs))
            yield field, ours, theirs

    def advise_on_gaps(self) -> str:
        return AFTER_RANDOM_WALKS if self.details.walked else ""

    def advise_on_violation(self) -> str:
        return "next: for each difference, decide whether the library or kubeproof's reference is wrong; Raft may allow both"


def format_differences(cause: DifferenceGroup) -> Iterator[str]:
    """Yield the lines of one group of differences."""
    first = cause.first
    amount = format_step_count(cause.count)
    if first.state is None:
        amount = "1 member starts" if cause.count == 1 else f"{cause.count} members start"
    fields = "this field" if len(cause.fields) == 1 else f"these {len(cause.fields)} fields"
    yield f"{amount} with a difference in {fields}{':' if cause.count == 1 else '; for example:'}"
    for step, event in enumerate(first.history or (), 1):
        yield f"  {step}. member {first.member} {describe_event(event)}"
    yield f"  {'then' if first.history else 'when'} member {first.member} {describe_event(first.event)}:"
    for field, ours, theirs in ComparisonPresenter.list_values(cause):
        yield f"    {name_field(field)}: the reference has {ours}, the library {theirs}"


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
    fields = [f"{name} {ComparisonPresenter.format_value(value)}" for name, value in body.items() if name not in ADDRESS]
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
