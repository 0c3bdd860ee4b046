"""Ties the differences of a whole cluster to their plans, so that `--accepted` covers no plan that has passed."""

from pathlib import Path

from kubeproof.conformance.run.results.findings import AnyFinding
from kubeproof.conformance.run.settings.acceptance import make_key


def name_plan(plan: str) -> str:
    """Return the words with which the keys of a plan end. A saved Run has the suffix -fenced for a repetition."""
    return f"in the plan {Path(plan.removesuffix('-fenced')).stem}"


def tie_to_plan(finding: AnyFinding, plan: str) -> AnyFinding:
    """Return a finding whose key names its plan."""
    return finding._replace(variant=name_plan(plan))


def make_wide_key(finding: AnyFinding) -> str:
    """Return the key that the same difference has in all plans."""
    return make_key(finding._replace(variant=""))
