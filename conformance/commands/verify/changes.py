"""Tells a check that has only changed from one that has found a violation.

A number of states pins a search, and a digest the Run of a seed. A harmless edit changes these, but so does a mistake that only
another check reports. So such a result fails the job, and the command that pins it anew runs the full job first (tools/seeds.py).
"""

from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.settings.properties import AS_EXPECTED
from kubeproof.conformance.scenarios.findings import UNVIOLATED

PIN_COMMAND = "python -m tools.seeds"


def is_only_changed(result: Result) -> bool:
    """Return whether a check has confirmed all its properties, and fails only for its number of states or its Run."""
    return result.property == AS_EXPECTED and result.message.startswith(UNVIOLATED)


def has_expected_outcome(result: Result) -> bool:
    """Return whether a check has confirmed all its properties, whether or not it is as it was pinned."""
    return bool(result) or is_only_changed(result)
