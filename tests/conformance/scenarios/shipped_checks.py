"""Runs a few checks as `kubeproof verify --shipped` does."""

from kubeproof.conformance.commands.verify.groups import adapt, list_check_groups
from kubeproof.conformance.commands.verify.running import Runner
from kubeproof.conformance.run.limits import Limits


def fetch_all(checks, jobs=1, job=""):
    runner = Runner(checks, [[name] for name in checks], Limits, jobs, job=job)
    return [result for name in checks for result in runner.fetch(name)]


def run_checks(kind, checks):
    """Return the results of some checks of checks.py."""
    return fetch_all(adapt(kind, checks))


def run_selected(*names, jobs=1, job=""):
    """Return the results of the checks with these names, as their groups sum them up."""
    groups = list_check_groups(names, is_quick=True, is_whole=False)
    return [result for group in groups for result in group.sum_up(fetch_all(group.checks, jobs, job))]
