"""Facts for tests, and their verdicts."""

from collections.abc import Iterable
from typing import Any

from msgspec import json

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Recording
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.raft.facts.judge import judge

Fact = dict[str, Any]
ORDERED = {"kubeproof": "raft-facts", "version": 1, "ordered": True}


def text(facts: Iterable[Fact]) -> bytes:
    """The lines of a file."""
    return b"".join(json.encode(each) + b"\n" for each in facts)


def without(facts: Iterable[Fact], *kinds: str) -> list[Fact]:
    """The facts that remain if some hooks are not connected."""
    return [each for each in facts if each.get("fact") not in kinds]


def by_node(facts: list[Fact]) -> list[list[Fact]]:
    """A file for each node."""
    return [[each for each in facts if each.get("node") == node] for node in dict.fromkeys(each["node"] for each in facts)]


def outcome(*files: list[Fact], merges: bool = False) -> tuple[str, str]:
    """`holds`, `unknown`, `invalid` or the violated property, and the explanation."""
    recordings = [Recording(f"file{at}", iter((text(each),))) for at, each in enumerate(files)]
    try:
        judged = judge(recordings, Limits(), merges=merges or len(files) > 1)
    except InvalidInput as error:
        return "invalid", str(error)
    for violation in judged.violations:
        return violation.property, "; ".join(
            [violation.message, *(f"line {each.line}: {each.what}" for each in violation.evidence)]
        )
    for gap in judged.account.gaps:
        return "unknown", gap.reason
    return "holds", ""
