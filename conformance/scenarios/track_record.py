"""`kubeproof bugs`: shows that the checks find documented bugs of etcd, Raft libraries and Kubernetes.

Each bug has a scenario in bugs/, which injects it into the reference, or selects the setting or the implementation that has it.
The scenario is explored twice. With the bug, the expected property must be violated. Without it (the *control*), everything
must hold, which shows that the bug is the cause.
"""

import time
from dataclasses import replace
from pathlib import Path

from msgspec import UNSET

from kubeproof.conformance.catalogue import load_known_bugs
from kubeproof.conformance.nodes.catalogue import explain_not_installed
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.exploration import BugDetails, ExplorationDetails
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.names import suggest_similar
from kubeproof.conformance.run.settings.properties import list_unchecked
from kubeproof.conformance.scenarios.explore import How, explore_scenario
from kubeproof.conformance.scenarios.scenario import BUGS, OF_NODE, Scenario, list_shipped, load, resolve_bug_name

FOUND = "bug_is_found"
"""The property of a check: it finds the bug, and nothing without it."""


def load_bugs() -> dict[str, Scenario]:
    """Load the scenario of every bug, by id (the name of the file). Raises InvalidInput for an incomplete one."""
    return {path.stem: _load(path) for path in list_shipped(BUGS)}


def _load(path: Path) -> Scenario:
    scenario = load(str(path))
    if scenario.bug is None or not get_bug_reference(scenario) or not describe_cause(scenario):
        raise InvalidInput(path.name, None, "expected bug.reference, or bugs that have one, and bugs or bug.control")
    if scenario.expected is not Verdict.VIOLATED or scenario.property is None:
        raise InvalidInput(path.name, None, "expected `expected: violated` and a property")
    return scenario


def get_bug_reference(scenario: Scenario) -> str:
    """Return the source that documents the bug: from the scenario, or from the declaration of its bugs."""
    if scenario.bug is not None and scenario.bug.reference:
        return scenario.bug.reference
    return ", ".join(load_known_bugs()[name].reference for name in scenario.bugs if name in load_known_bugs())


def describe_cause(scenario: Scenario) -> str:
    """Return the cause of the bug: the bugs that are on, or the options and sizes that differ from the control."""
    control = {} if scenario.bug is None else scenario.bug.control
    node = [] if scenario.node is None else [scenario.node]
    given = {**scenario.size, **scenario.options, **{OF_NODE + name: value for name, value in scenario.node_options.items()}}
    made_by = {
        name: str(not value).lower() if isinstance(value, bool) else given.get(name, "its default")
        for name, value in control.items()
    }
    return ", ".join([*scenario.bugs, *node, *(f"{name}={value}" for name, value in made_by.items())])


def find_skip_reason(scenario: Scenario) -> str | None:
    """Return the reason why a third-party implementation cannot be explored here; None if it can."""
    fixed = None if scenario.bug is None else scenario.bug.node
    for node in (scenario.node, fixed):
        if node and (reason := explain_not_installed(node)):
            return reason
    return None


def check_bug(id_: str, limits: Limits) -> Result:
    """Check a documented bug, which is given by its name or by its switch."""
    paths = {path.stem: path for path in list_shipped(BUGS)}
    name = resolve_bug_name(id_)
    if name in paths:
        return replace(check_bug_scenario(name, _load(paths[name]), limits), subject=id_)
    if name in load_known_bugs():
        raise InvalidInput(id_, None, f"no scenario explores this bug; inject it with `kubeproof simulate --bug {id_}`")
    raise InvalidInput(
        id_, None, f"no such bug (`kubeproof bugs --list` lists all){suggest_similar(id_, [*paths, *load_known_bugs()])}"
    )


def check_bug_scenario(id_: str, scenario: Scenario, limits: Limits) -> Result:
    """Explore a bug's scenario without and with the bug.

    The verdict is `holds` if the first run holds and the second violates the expected property.

    For bugs visible in single steps, a specification must also reject steps with the bug for the given reason, and none without
    it.
    """
    started = time.perf_counter()
    refused_by = {} if scenario.bug is None else scenario.bug.refused_by
    how = How(refines=tuple(refused_by))
    off = explore_scenario(f"{id_} (control)", scenario.control(), limits, how)
    on = explore_scenario(id_, scenario, limits, how)
    decision = decide(_compare_runs(scenario, off, on))
    with_bug = on.get_details(ExplorationDetails)
    details = BugDetails(
        bug=id_,
        reference=get_bug_reference(scenario),
        fault=describe_cause(scenario),
        engine="explore",
        off=off.verdict,
        on=on.verdict,
        steps=None if with_bug.steps is UNSET else with_bug.steps,
        states=with_bug.distinct or 0,
        counterexample=with_bug.counterexample or None,
        refused_by=refused_by,
        violation=on.message,
        story=[step.what for step in with_bug.evidence or ()],
        sentences=(with_bug.violation or with_bug).sentences,
        replay=with_bug.replay or None,
        effect=(scenario.bug and scenario.bug.effect) or UNSET,
        description=" ".join(load_known_bugs()[name].sentence for name in scenario.bugs if name in load_known_bugs()) or UNSET,
        release=with_bug.release,
    )
    result = decision.make_summary(id_, "bug", details, seconds=time.perf_counter() - started)
    return replace(result, property=scenario.property)


def _compare_runs(scenario: Scenario, off: Result, on: Result) -> Account:
    """Compare the explorations without and with the bug with what the scenario expects of them."""
    for which, result in (("without the bug", off), ("with the bug", on)):
        if result.verdict is Verdict.UNKNOWN:
            return Account(gaps=[result.gaps[0]._replace(reason=f"{which}: {result.message}")])
    account = Account([FOUND])
    if off.verdict is not Verdict.HOLDS:
        account.findings.append(Finding(FOUND, f"even without the bug, {off.property} is violated: {off.message}"))
    if not scenario.expects(on.verdict, on.property):
        got = f"{on.property} is violated: {on.message}" if on.property else "the search has missed the bug"
        account.findings.append(Finding(FOUND, f"the bug should violate {scenario.property}, but {got}"))
    if scenario.bug is None or account.findings:
        return account
    refines = on.get_details(ExplorationDetails).refines or {}
    for spec, reason in scenario.bug.refused_by.items():
        if spec not in refines:
            why = list_unchecked(on).get(spec) or on.gaps[0].reason
            account.gaps.append(Gap(GapKind.UNCHECKED, f"with the bug, the steps were not checked against {spec}: {why}"))
        elif reason not in refines[spec].refused_by:
            got = ", ".join(refines[spec].refused_by) or "none"
            account.findings.append(Finding(FOUND, f"with the bug, expected steps rejected by {reason} of {spec}, got {got}"))
    return account
