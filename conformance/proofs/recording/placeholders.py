"""Tells placeholders from Python's own values, and which questions about one have the same answer for all that it stands for."""

from collections.abc import ItemsView, KeysView, Mapping, ValuesView
from typing import Any

from kubeproof.conformance.proofs.recording.memory import list_contents
from kubeproof.models.logic.formulas import FALSE, TRUE, Apply, Element, Expression, LanguageError, Number
from kubeproof.models.typed_store.kinds import Named
from kubeproof.models.typed_store.terms import FLAG, Attribute, Entries, Object, Variable


class NoAnswer:
    """The result of `do.missing` and `do.require`. Their None would pass for the answer "no"."""

    def __bool__(self) -> bool:
        raise LanguageError("`do.missing` and `do.require` give no answer: call them without `if`, in one decision for each case")

    def __eq__(self, other: object) -> bool:
        return bool(self)

    __hash__ = object.__hash__


def is_placeholder(value: object) -> bool:
    """Whether a value stands for different ones in different runs. A constant of a specification does not."""
    if isinstance(value, Apply):
        return bool(value.arguments) or not value.symbol.rigid
    if isinstance(value, Number) or value is TRUE or value is FALSE:
        return False
    return isinstance(value, Expression | Object | Entries | Named | NoAnswer)


def has_placeholder(value: object) -> bool:
    """Whether a value is a placeholder, or data with one at any depth."""
    pending = [value]
    seen = {}
    while pending:
        part = pending.pop()
        if is_placeholder(part):
            return True
        if id(part) not in seen and not callable(part):
            seen[id(part)] = part
            pending += part if isinstance(part, ItemsView | KeysView | ValuesView) else list_contents(part)
    return False


def has_placeholder_key(value: object) -> bool:
    """Whether a value is a dict whose keys may be equal in a real run, although Python takes them for different."""
    return isinstance(value, Mapping) and has_placeholder([*value])


def may_be(placeholder: object, other: object) -> bool:
    """Whether `placeholder is other`, which Python denies, can be true of the real values."""
    if placeholder is other or not is_placeholder(placeholder):
        return False
    if other is None:
        return _may_be_absent(placeholder)
    return is_placeholder(other) or isinstance(other, Element | str | int)


def _may_be_absent(placeholder: object) -> bool:
    match placeholder:
        case Attribute(field=field, version=version):
            return field.name != "uid" and field not in version.kind.identity
        case Variable():
            return placeholder.may_be_absent and placeholder.type is not FLAG
    return isinstance(placeholder, Entries | Named | NoAnswer)


def may_be_instance(value: object, classes: Any) -> bool:
    """Whether `isinstance` can give another answer for the real value than for its placeholder."""
    if not is_placeholder(value) or isinstance(value, classes):
        return False
    examples: tuple[object, ...] = ({}, None) if isinstance(value, Object | Entries) else ("", True, None)
    return any(isinstance(example, classes) for example in examples)
