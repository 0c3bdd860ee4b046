"""Runs the log checker on texts in memory, and decides its account."""

from types import SimpleNamespace

from kubeproof.conformance.run.results.decision import decide
from kubeproof.conformance.systems.kubernetes.logs.check import check_recordings


def decide_recordings(*arguments, **options):
    """Return the fields of both the checked trace and its decision."""
    checked = check_recordings(*arguments, **options)
    return SimpleNamespace(**checked._asdict(), **decide(checked.account)._asdict())
