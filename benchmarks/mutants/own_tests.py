"""The default tests of a mutant's own package, as one check for a trial."""

from contextlib import redirect_stdout
from functools import partial
from io import StringIO
from math import inf

import pytest

from benchmarks.mutants.coverage import Covered
from benchmarks.mutants.mutations import Mutation
from benchmarks.mutants.statements import ROOT
from benchmarks.mutants.trial import Effort, Outcome, TooSlow, trial

USUAL_S = 40
"""The processor time of the package with the most tests."""


class _Failures:
    """A plugin of pytest that keeps the exception of each failed test or module, by its id."""

    def __init__(self) -> None:
        self.errors: dict[str, BaseException] = {}

    def pytest_exception_interact(self, node: pytest.Item | pytest.Collector, call: pytest.CallInfo[object]) -> None:
        if call.excinfo:
            self.errors[node.nodeid] = call.excinfo.value


def try_own_tests(mutation: Mutation) -> Outcome:
    """Return the fate of a mutant in the tests, which must pass without it."""
    folder = f"tests/impl/{mutation.package}"
    covered = Covered(USUAL_S, {mutation.path: [mutation.statement]})
    return trial(mutation, lambda: {folder: partial(_find_failure, folder)}, {folder: covered}, Effort(inf))


def _find_failure(folder: str) -> str:
    failures = _Failures()
    with redirect_stdout(StringIO()):
        pytest.main(["--exitfirst", "--tb=no", "-p", "no:cacheprovider", str(ROOT / folder)], [failures])
    for test, error in failures.errors.items():
        if isinstance(error, TooSlow):
            raise error
        return test
    return ""
