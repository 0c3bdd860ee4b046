"""Decides when `verify --diff` searches for edits, and with how much work it tests each."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import TYPE_CHECKING

from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.run.results.details.manifests import BaseDetails, Repairs
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict

if TYPE_CHECKING:
    from kubeproof.conformance.manifests.planning.searches import Searches
    from kubeproof.conformance.manifests.pull_requests.base import Base

    Extend = Callable[[Searches], int]
    """Gives searches longer rounds, and returns their number."""


class Repairer:
    """Finds the repairs of one pull request. `check` compares the working directory with a base."""

    def __init__(
        self, base: Base, check: Callable[[Extend, Base], Iterable[Result]], extend: Extend, execution: Execution
    ) -> None:
        self._base = base
        self._check = check
        self._extend = extend
        self._execution = execution
        self._rounds = 0
        self._early: Repairs | None = None

    def extend(self, searches: Searches) -> int:
        """Search longer. That may take all remaining time, so what has failed already is repaired first."""
        results = searches.list_results()
        if any(result.verdict in (Verdict.VIOLATED, Verdict.INVALID) for result in results):
            *_, comparison = self._test(self._base.restart(()))
            self._early = self._find([*results, comparison])
        self._rounds = self._extend(searches)
        return self._rounds

    def add_repairs(self, results: Sequence[Result]) -> None:
        """Add the repairs to the comparison with the base, which is the last result."""
        if repairs := self._find(results):
            results[-1].get_details(BaseDetails).repairs = self._early if repairs.stop and self._early else repairs

    def _find(self, results: Sequence[Result]) -> Repairs | None:
        if all(results) or not isinstance(results[-1].details, BaseDetails):
            return None
        from kubeproof.conformance.manifests.repairs.search import find_repairs

        try:
            return find_repairs(results, self._base, self._test, self._execution.limits())
        except OSError as error:
            self._execution.tell(f"--diff is empty, since the repository cannot be copied: {error}")
            return None

    def _test(self, base: Base) -> Iterable[Result]:
        """Check some edits, with no more rounds than the pull request itself has had."""
        return self._check(lambda searches: searches.extend(self._rounds), base)
