"""Ties the differences of a whole cluster to their objects, rests and plans, so that `--accepted` covers none that has passed."""

import re
from functools import partial
from pathlib import Path

from kubeproof.conformance.conform.cluster.isolation import PREFIX
from kubeproof.conformance.conform.keys import name_object
from kubeproof.conformance.run.results.findings import AnyFinding
from kubeproof.conformance.run.settings.acceptance import make_key

NARROW_KEYS = "narrow_keys"
"""The option in the header of a saved Run which says that the keys for it name their plans. Earlier versions lack it."""
_SANDBOX = re.compile(rf"{PREFIX.pattern}-\d+(-|$)")
_REST = re.compile(r" before rest \d+")


def name_plan(plan: str) -> str:
    """Return the words with which the keys of a plan end. A saved Run has the suffix -fenced for a repetition."""
    return f"in the plan {Path(plan.removesuffix('-fenced')).stem}"


def tie_to_plan(finding: AnyFinding, plan: str) -> AnyFinding:
    """Return a finding whose key names its object, its rest and its plan. Without an object, a Run has no rest for it."""
    about = name_object(finding, partial(_SANDBOX.sub, ""))
    rest = f" before rest {finding.step}" if about and finding.step else ""
    return finding._replace(variant=f"{about}{rest} {name_plan(plan)}")


def keep_key(finding: AnyFinding, original: AnyFinding) -> AnyFinding:
    """Return a finding of a shrunk plan with the key of the `original`, if it is the same one before another rest."""
    is_same = _REST.sub("", make_key(finding)) == _REST.sub("", make_key(original))
    return finding._replace(variant=original.variant) if is_same else finding


def make_wide_key(finding: AnyFinding) -> str:
    """Return the key that the same difference has anywhere."""
    return make_key(finding._replace(variant=""))
