"""Words the error for a misspelt name, such as a fault, a property or a key of a configuration.

All commands share it, so that each says what is allowed and suggests close matches: "expected one of crash, pause, got 'crsh',
did you mean crash?"
"""

from collections.abc import Collection, Iterable
from difflib import SequenceMatcher, get_close_matches

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.invisible import REPLACE_IT, has_no_break_space

LISTED = 12
"""A longer list of names is not printed where a close one can be suggested."""
JOINED = 4


class UnknownName(InvalidInput):
    """A `name` is not among the `known` ones. A caller that knows more about such names can word a better message."""

    name: str
    known: Collection[str]


def require_known(where: str, names: Iterable[str], known: Collection[str]) -> None:
    """Raise UnknownName for the first unknown name."""
    for name in names:
        if name not in known:
            error = UnknownName(where, None, explain_unknown_value(name, known))
            error.name = name
            error.known = [*known]
            raise error


def explain_unknown_key(key: str, known: Iterable[str]) -> str:
    """Return the message for an unknown key. The caller names the key itself."""
    if has_no_break_space(key):
        return REPLACE_IT
    known = list(known)
    return f"{_describe_expected(key, known)}{suggest_similar(key, known)}"


def explain_unknown_value(value: str, known: Iterable[str]) -> str:
    """Return the message for a value that is not among the known names."""
    known = list(known)
    return f"{_describe_expected(value, known)}, got {value!r}{suggest_similar(value, known)}"


def suggest_similar(name: str, known: Iterable[str]) -> str:
    """Return ", did you mean ...?" with the closest known names, or "" if none is close."""
    known = list(known)
    close = get_close_matches(name, known, n=3) or get_close_matches(name.lower(), known, n=3)
    return f", did you mean {' or '.join(close)}?" if close else ""


def is_misspelling(name: str, known: str) -> bool:
    """Whether a name differs from a known one only in case, in one character, or in the order of two neighbours."""
    if name == known or abs(len(name) - len(known)) > 1:
        return False
    longer, shorter = sorted((name.lower(), known.lower()), key=len, reverse=True)
    at = next((at for at, character in enumerate(shorter) if character != longer[at]), len(shorter))
    if len(longer) > len(shorter):
        return longer[at + 1 :] == shorter[at:]
    return shorter[at:] in (shorter[at : at + 1] + longer[at + 1 :], longer[at : at + 2][::-1] + longer[at + 2 :])


def join_names(names: Iterable[str]) -> str:
    """Return "a, b and c". Of many names, only the first ones are given."""
    distinct = [*dict.fromkeys(names)]
    if len(distinct) > JOINED:
        distinct[JOINED:] = [f"{len(distinct) - JOINED:,} more"]
    *others, last = distinct or [""]
    return f"{', '.join(others)} and {last}" if others else last


def join_nearest(name: str, known: Iterable[str]) -> str:
    """Return the names that exist in place of a missing one, the most similar first."""
    return join_names(sorted(known, key=lambda other: (-SequenceMatcher(None, name.lower(), other.lower()).ratio(), other)))


def _describe_expected(name: str, known: Collection[str]) -> str:
    if len(known) > LISTED and suggest_similar(name, known):
        return f"expected one of the {len(known)} known names"
    return f"expected {'one of ' if len(known) > 1 else ''}{', '.join(known) or 'none'}"
