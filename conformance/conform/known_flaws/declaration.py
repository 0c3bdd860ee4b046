"""Declares an excuse by its cause: the function's name is the id, and its docstring is the effect that users read."""

from collections.abc import Callable
from typing import Any

from kubeproof.conformance.conform.known_flaws.scene import Scene, parse_version
from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.run.results.findings import Excuse, Finding, Releases
from kubeproof.impl.release import Behaviour, Older

KeyedFinding = Finding[Key, Any]
Cause = Callable[[KeyedFinding, Scene], bool]


def excuses(*properties: str, releases: Releases, see: str) -> Callable[[Cause], Excuse[Scene]]:
    """Declare a flaw that violates these properties. `see` is its page in findings."""

    def declare(cause: Cause) -> Excuse[Scene]:
        effect = " ".join((cause.__doc__ or "").split())
        # The excuse takes the function's name in its module, and pickle must still find that when a worker returns a finding.
        cause.__qualname__ += ".cause"
        return Excuse(cause.__name__, effect, properties, releases, cause, f"findings/{see}")

    return declare


def until(fix: Behaviour | Older) -> Releases:
    """Return the releases before a fix, which is a row of a table in impl/release.py."""
    if isinstance(fix, Older):
        return Releases(fixed_in=(1, fix.until))
    return Releases(fixed_in=parse_version(fix.value.since))
