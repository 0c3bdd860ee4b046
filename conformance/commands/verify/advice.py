"""Says what to do when a check of `kubeproof verify --shipped` fails.

Other commands suspect their input, such as the program that has written a trace. Here the input ships, and has passed before.
"""

from __future__ import annotations

from kubeproof.conformance.commands.table import present
from kubeproof.conformance.report.presenter import AnyPresenter
from kubeproof.conformance.run.details.exploration import ExplorationDetails
from kubeproof.conformance.run.verdict import Result, Verdict
from kubeproof.conformance.scenarios.scenario import load, load_in_default_release, select_release
from kubeproof.impl.release import DEFAULT_RELEASE

FIND_MISTAKE = "look for the mistake in what has changed in kubeproof, since this check ships with it"


def present_shipped(result: Result) -> AnyPresenter:
    """Return the presenter of a shipped check. A proof keeps its own advice."""
    presenter = present(result)
    if result.verdict is not Verdict.VIOLATED:
        return presenter
    if isinstance(result.details, ExplorationDetails):
        presenter.next_step = f"run `{format_explore_command(result.subject)}`, which repeats this search and says what to do"
    elif result.kind in ("check", "interaction", "simulation"):
        presenter.next_step = FIND_MISTAKE
    return presenter


def format_explore_command(name: str) -> str:
    """Return the command that explores a scenario at the size and in the release of `verify`."""
    usual = load(name)
    explored = load_in_default_release(name).shrink_to_smallest()
    settings = [f"{key}={value}" for key, value in explored.size.items() if usual.size.get(key) != value]
    if explored.find_release() != usual.find_release():
        settings += select_release(DEFAULT_RELEASE)
    return " ".join(["kubeproof explore", name, *[f"--set {setting}" for setting in settings]])
