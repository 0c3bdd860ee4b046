"""Values that are equal exactly if they are equal in EDN. In Python, `true`, `1` and `1.0` are equal, as are `:a` and `"a"`."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from kubeproof.conformance.histories.model import shown
from kubeproof.conformance.systems.jepsen.edn import Keyword, Map, Set, Symbol


@dataclass(frozen=True, slots=True)
class Literal:
    """A boolean, a floating-point number, a keyword, a symbol or a set, which is compared by its text."""

    text: str

    def __repr__(self) -> str:
        return self.text


def exact(value: Any) -> Any:
    """The value with a Literal for each part that Python would confuse with another."""
    match value:
        case bool() | float() | Keyword() | Symbol():
            return Literal(shown(value))
        case Set():
            return Literal(f"#{{{' '.join(sorted(shown(exact(each)) for each in value))}}}")
        case tuple():
            return tuple(map(exact, value))
        case Map():
            return Map((exact(key), exact(each)) for key, each in value.items())
    return value
