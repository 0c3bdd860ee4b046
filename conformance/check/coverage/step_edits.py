"""Makes a wrong step of a Raft member from a replayed one, by setting fields of what it has held, received or sent."""

from collections.abc import Mapping, Sequence
from enum import Enum
from typing import Any, NamedTuple, get_type_hints

from msgspec import convert

from kubeproof.conformance.check.coverage.edits import Change, NotApplicable
from kubeproof.conformance.explore import system


class _Step(NamedTuple):
    """The fields with which a path starts. `held` stands for both `before` and `after`."""

    before: system.Local
    received: system.Event | system.Message
    after: system.Local
    sent: tuple[system.Message, ...]


def edit_steps(steps: Mapping[int, system.Transition], changes: Sequence[Change]) -> dict[int, system.Transition]:
    """Return the steps that these changes select, as they are afterwards, by their lines. Raises NotApplicable."""
    edited: dict[int, system.Transition] = {}
    for change in changes:
        if change.line is None or change != Change(line=change.line, set=change.set):
            raise NotApplicable("a change of a step has only `line` and `set`")
        if change.line not in steps:
            raise NotApplicable(f"line {change.line} has no step")
        edited[change.line] = _edit_step(edited.get(change.line, steps[change.line]), change.set)
    return edited


def _edit_step(transition: system.Transition, values: Mapping[str, Any]) -> system.Transition:
    component, before, cause, outcome = transition
    step = _Step(before, cause, outcome.state, outcome.sends)
    for path, value in values.items():
        first, *keys = path.split(".")
        try:
            for start in ("before", "after") if first == "held" else (first,):
                step = _assign(step, [start, *keys], value)
        except LookupError, ValueError, TypeError, AttributeError:
            raise NotApplicable(f"the step has no {path} that can be {value!r}") from None
    return component, step.before, step.received, system.Step(step.after, step.sent)


def _assign(parent: Any, keys: Sequence[str], value: Any) -> Any:
    """Return a tuple or a named tuple with another value at this path."""
    key, *rest = keys
    if key.isdigit():
        items = [*parent]
        old = items[int(key)]
        items[int(key)] = _assign(old, rest, value) if rest else _convert(value, type(old))
        return tuple(items)
    new = _assign(getattr(parent, key), rest, value) if rest else _convert(value, get_type_hints(type(parent))[key])
    return parent._replace(**{key: new})


def _convert(value: Any, kind: Any) -> Any:
    if kind is bytes:
        return value.encode("latin-1")
    if isinstance(kind, type) and issubclass(kind, Enum):
        return kind[value]
    return convert(value, kind)
