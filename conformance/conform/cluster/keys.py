"""Ties the differences of a whole cluster to their objects and plans, so that `--accepted` covers none that has passed."""

import re
from functools import partial
from pathlib import Path

from kubeproof.conformance.conform.cluster.isolation import PREFIX
from kubeproof.conformance.conform.keys import name_object
from kubeproof.conformance.run.results.findings import AnyFinding
from kubeproof.conformance.run.settings.acceptance import make_key

NARROW_KEYS = "narrow_keys"
"""The option in the header of a saved Run which says that the keys for it name objects and plans. Earlier versions lack it."""
_SANDBOX = re.compile(rf"{PREFIX.pattern}-\d+(-|$)")


def name_plan(plan: str) -> str:
    """Return the words with which the keys of a plan end. A saved Run has the suffix -fenced for a repetition."""
    return f"in the plan {Path(plan.removesuffix('-fenced')).stem}"


def tie_to_plan(finding: AnyFinding, plan: str) -> AnyFinding:
    """Return a finding whose key names its object and its plan."""
    return finding._replace(variant=f"{name_object(finding, partial(_SANDBOX.sub, ''))} {name_plan(plan)}")


def make_wide_key(finding: AnyFinding) -> str:
    """Return the key that the same difference has on all objects and in all plans."""
    return make_key(finding._replace(variant=""))
