"""Makes the values of a Jepsen history compare as they do in EDN, its notation.

Once parsed into Python, `true`, `1` and `1.0` are equal, as are `:a` and `"a"`, while a set depends on its order. A register
that returns `1` after a write of `true` would then pass as linearizable. So entries.py wraps such values before the check.
"""

from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from kubeproof.conformance.histories.model import format_edn
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.jepsen.edn import Keyword, Map, NotEdn, Set, Symbol, read


@dataclass(frozen=True, slots=True)
class Literal:
    """A boolean, a floating-point number, a keyword, a symbol or a set, which is compared by its text."""

    text: str

    def __repr__(self) -> str:
        return self.text


def parse_initial_value(text: str) -> Any:
    """Return the value of --initial-value. A bare word is a text whose quotes the shell has removed. Raises InvalidInput."""
    with suppress(NotEdn):
        match [value for _, value in read(f"({text})")]:
            case [Symbol() as word]:
                return str(word)
            case [value]:
                return make_exact(value)
    raise InvalidInput("--initial-value", None, f'expected one value in EDN, such as 0, nil or "a", got {shortened(text)!r}')


def make_exact(value: Any) -> Any:
    """Return the value with a Literal for each part that Python would confuse with another."""
    match value:
        case bool() | float() | Keyword() | Symbol():
            return Literal(format_edn(value))
        case Set():
            return Literal(f"#{{{' '.join(sorted(format_edn(make_exact(item)) for item in value))}}}")
        case tuple():
            return tuple(map(make_exact, value))
        case Map():
            return Map((make_exact(key), make_exact(item)) for key, item in value.items())
    return value
