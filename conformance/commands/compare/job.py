"""Chooses how a Raft library is compared with the reference: in every state, by its messages, or along random walks."""

from __future__ import annotations

from collections.abc import Sequence

from kubeproof.conformance.commands.job import CheckInput
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.verdict import InvalidInput, Result


def make_comparison(
    node: str, settings: Sequence[str], *, observable: bool, steps: int | None, seed: int, jobs: int | None
) -> CheckInput:
    """Return the function that compares a node in a scenario. Raises InvalidInput."""
    from kubeproof.conformance.explore.progress import progress_line
    from kubeproof.conformance.scenarios.compare import compare as compare_all
    from kubeproof.conformance.scenarios.compare import compare_at_random, compare_observable

    if observable and steps:
        raise InvalidInput("--steps", None, "expected no --steps with --observable: random walks compare the whole state")

    def compare_scenario(name: str, limits: Limits) -> Result:
        if steps:
            return compare_at_random(name, settings, node, steps, seed, limits)
        with progress_line() as show:
            if observable:
                return compare_observable(name, settings, node, limits, show)
            return compare_all(name, settings, node, limits, jobs or available_processors(), show)

    return compare_scenario
