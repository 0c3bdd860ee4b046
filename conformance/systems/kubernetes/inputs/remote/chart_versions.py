"""Compares the version of a chart with a range such as `^1.2` or `>=1.0.0 <2`, in the syntax of Helm's Masterminds/semver.

`helm/charts.py` uses it to choose among the versions of a chart. A prerelease satisfies only a range that names one, and a range
that is not understood is satisfied by nothing, so a doubt ends in `unknown` rather than in the wrong chart.
"""

import re
from collections.abc import Iterable

NUMBERS = re.compile(r"v?(\d{1,20})(?:\.(\d{1,20}))?(?:\.(\d{1,20}))?")
EXACT = re.compile(r"v?\d+\.\d+\.\d+(?:[-+][\w.+-]+)?")
TERM = re.compile(r"(>=|=>|<=|=<|!=|~>|[<>=~^]?)(v?[\dxX*][\w.*+-]*)")
SYNONYMS = {"=>": ">=", "=<": "<=", "~>": "~"}


def parse_version(text: str) -> tuple[int, ...]:
    """Return the numbers of a version, up to its first wildcard."""
    found = NUMBERS.match(text)
    return tuple(int(number) for number in found.groups() if number) if found else ()


def rank_version(text: str) -> tuple[tuple[int, ...], bool, list[tuple[bool, str]]]:
    """Return the key by which semantic versions are ordered."""
    words = _read_prerelease(text)
    return (
        parse_version(text),
        not words,
        [(not word.isdecimal(), word.zfill(20) if word.isdecimal() else word) for word in words],
    )


def _read_prerelease(text: str) -> list[str]:
    return [*filter(None, text.partition("+")[0].partition("-")[2].split("."))]


def satisfies(version: str, wanted: str) -> bool:
    """Whether a version is in a range. An empty range has all versions."""
    if version.removeprefix("v") == wanted.removeprefix("v"):
        return True
    for alternative in wanted.split("||"):
        low, dash, high = alternative.partition(" - ")
        terms = re.sub(r"(?<=[<>=~^]) +", "", f">={low} <={high}" if dash else low).replace(",", " ").split()
        if _read_prerelease(version) and not any(map(_read_prerelease, terms)):
            continue
        if all(_meets(version, term) for term in terms):
            return True
    return False


def choose_version(versions: Iterable[str], wanted: str) -> str | None:
    """Return the version that is written like the wanted one, or else the latest in that range. Other tags do not count."""
    valid = [each for each in versions if each == wanted or EXACT.fullmatch(each) or NUMBERS.fullmatch(each)]
    fitting = [each for each in valid if satisfies(each, wanted)]
    return wanted if wanted in fitting else max(fitting, key=rank_version, default=None)


def _meets(version: str, term: str) -> bool:
    found = TERM.fullmatch(term)
    if not found:
        return False
    wanted = parse_version(found[2])
    numbers = parse_version(version)[: len(wanted)]
    own = rank_version(version)
    bound = rank_version(found[2])
    if not EXACT.fullmatch(found[2]):  # A wildcard also covers the prerelease.
        own = numbers, bound[1], bound[2]
    operator = SYNONYMS.get(found[1], found[1])
    match operator:
        case "~":
            return own >= bound and numbers[:2] == wanted[:2]
        case "^":
            fixed = next((count for count, number in enumerate(wanted, 1) if number), len(wanted))
            return own >= bound and numbers[:fixed] == wanted[:fixed]
        case "" | "=":
            return own == bound
    return {">=": own >= bound, "<=": own <= bound, ">": own > bound, "<": own < bound, "!=": own != bound}[operator]
