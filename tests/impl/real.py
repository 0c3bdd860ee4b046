"""The traces of real components in traces/real. Each package replays its own, as an oracle that shares no code with it."""

from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict

REAL = Path(__file__).parents[2] / "traces" / "real"
CLOUD_THEMES = ("cloud", "route-", "service-")
"""The traces of cloud-controller-manager are among those of the other controllers, and their names start so."""


def for_each_trace(component, is_wanted=lambda _name: True):
    """Parametrize the argument `path` of a test with the traces of a component.

    `make verify-full` replays all of them, so `make ci` needs only the first, which shows that the test itself works.
    """
    first, *others = [path for path in sorted((REAL / component).glob("*.gz")) if is_wanted(path.name)]
    cases = [first, *(pytest.param(path, marks=pytest.mark.verified) for path in others)]
    return pytest.mark.parametrize("path", cases, ids=lambda path: path.name.partition(".")[0])


def check_trace(path):
    result = check_file(str(path), None, Limits())
    assert result.verdict is Verdict.HOLDS, result.message
