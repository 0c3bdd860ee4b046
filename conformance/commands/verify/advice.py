"""Says what to do when a check of `kubeproof verify --shipped` fails.

Other commands suspect their input, such as the program that has written a trace. Here the input ships, and has passed before.
"""

from collections.abc import Sequence

from kubeproof.conformance.commands.table import present
from kubeproof.conformance.commands.verify.changes import PIN_COMMAND, is_only_changed
from kubeproof.conformance.commands.verify.components import DESIGNS
from kubeproof.conformance.commands.verify.designs import locate_design
from kubeproof.conformance.commands.verify.membership import find_parts_of_scenario
from kubeproof.conformance.commands.verify.parts import PARTS, Part, name_parts
from kubeproof.conformance.commands.verify.simulations import SIMULATED
from kubeproof.conformance.report.presenter import AnyPresenter
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.scenario import load, load_in_default_release, select_release
from kubeproof.impl.release import DEFAULT_RELEASE

FIND_MISTAKE = "look for the mistake in what has changed in kubeproof, since this check ships with it"


def present_shipped(result: Result) -> AnyPresenter:
    """Return the presenter of a shipped check. A proof keeps its own advice."""
    presenter = present(result)
    if result.verdict is not Verdict.VIOLATED:
        return presenter
    if is_only_changed(result):
        presenter.next_step = advise_on_changes([result])
    elif isinstance(result.details, ExplorationDetails):
        presenter.next_step = f"run `{format_explore_command(result.subject)}`, which repeats this search and says what to do"
    elif result.kind in ("check", "interaction", "simulation"):
        presenter.next_step = FIND_MISTAKE
    return presenter


def advise_on_changes(results: Sequence[Result], parts: Sequence[Part] = PARTS) -> str:
    """Say how to pin checks anew that have only changed. Of the parts that have them, it prefers those that have run."""
    owners = [_find_parts(result) for result in results]
    if not all(owners):
        return "if that is intended, update the number of states under `distinct` in the scenario's file"
    common = [part for part in PARTS if all(part in its for its in owners)]
    involved = [part for part in PARTS if any(part in its for its in owners)]
    named = name_parts([part for part in common if part in parts] or common or involved)
    command = f"`{PIN_COMMAND} --part {named[0]}`"
    if named[1:]:
        command = f"`{PIN_COMMAND} --part PART` for {'one' if common else 'each'} of {', '.join(named)}"
    return f"if that is intended, run {command}; it runs the part's full job, and pins anew only if nothing is violated"


def _find_parts(result: Result) -> Sequence[Part]:
    if result.kind == "exploration":
        return find_parts_of_scenario(result.subject)
    subject = SIMULATED[result.subject][0] if result.subject in SIMULATED else "raft"
    return [part for part in PARTS if subject in part.simulations]


def format_explore_command(name: str) -> str:
    """Return the command that explores a design, or a scenario at the size and in the release of `verify`."""
    if name in DESIGNS:
        return f"kubeproof explore {locate_design(name)}"
    usual = load(name)
    explored = load_in_default_release(name).shrink_to_smallest()
    settings = [f"{key}={value}" for key, value in explored.size.items() if usual.size.get(key) != value]
    if explored.find_release() != usual.find_release():
        settings += select_release(DEFAULT_RELEASE)
    return " ".join(["kubeproof explore", name, *[f"--set {setting}" for setting in settings]])
