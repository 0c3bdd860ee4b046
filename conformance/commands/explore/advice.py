"""Says what to do about a violation that a search has found. That depends on whose system was explored, and why."""

from kubeproof.conformance.commands.explore.failover_claims import GUARANTEES
from kubeproof.conformance.report.opening import point_to_help
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails, ExploredScenario
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.scenarios.findings import NOT_AS_PINNED, NOT_REFINED, NOT_WITNESSED

AFTER_LIMIT = "use smaller bounds, or --checkpoint DIR, from which a later search resumes"
AFTER_MISS = "raise the bounds if the violation needs more; if it is fixed, write `expected: holds` in the scenario"
_CHANGE_SYSTEM = "change the system or its settings so that these steps cannot happen"
_WITHOUT_COUNTEREXAMPLE = {
    NOT_AS_PINNED: "if the system was meant to change, update the number of states under `distinct` in the scenario's file",
    NOT_WITNESSED: "raise the bounds if they keep this from happening; otherwise a step is missing, or is never enabled",
    NOT_REFINED: "correct the rejected step; if it is right, the specification does not describe this system or these settings",
}


def choose_next_step(result: Result, id_: str) -> str:
    """Return what the user should do about a violated property for which no prevention is known."""
    details = result.get_details(ExplorationDetails)
    if details.scenario:
        return _advise_on_scenario(result, details, details.scenario)
    if details.as_expected:
        return f"none, as this scenario demonstrates the violation; {point_to_help(result)}"
    if not details.searches:
        return _CHANGE_SYSTEM
    if all(search.property != id_ for search in details.searches):
        return "correct that in your files"
    stuck = next(search for search in details.searches if search.property == id_)
    if id_ == "no_lost_pod" and stuck.real_nodes and stuck.real_nodes <= (stuck.real_replicas or 0):
        return (
            f"the taints and labels of your nodes let {stuck.workload} use only {format_count(stuck.real_nodes, 'node')}; if a "
            "further pod fits on none of them, add a node, tolerate a taint, or let an old pod stop first (maxUnavailable)"
        )
    if id_ in GUARANTEES:
        return "change your manifests or your cluster so that these steps cannot happen"
    return "change your manifests so that these steps cannot happen; if they are acceptable, relax your invariant"


def _advise_on_scenario(result: Result, details: ExplorationDetails, scenario: ExploredScenario) -> str:
    bugs = " and ".join(scenario.bugs)
    if scenario.origin == "model":
        step = "change your code so that these steps cannot happen, or the property if they are harmless"
        return _WITHOUT_COUNTEREXAMPLE.get(result.property or "", step)
    if details.as_expected and bugs:
        return f"none, as this scenario demonstrates the bug {bugs}; `kubeproof help {scenario.bugs[0]}` has its source"
    if details.as_expected and scenario.control:
        return f"this scenario demonstrates the violation; with --set {scenario.control} it holds"
    if details.as_expected and scenario.has_node:
        return "this scenario expects the violation; if you use this implementation, look for a version or an option with a fix"
    if details.as_expected:
        return f"none, as this scenario demonstrates the violation; {point_to_help(result)}"
    if result.property == NOT_AS_PINNED and scenario.origin == "shipped" and not scenario.has_node:
        return "if the reference was meant to change, pin the counts anew with `python -m tools.seeds --part PART`"
    if result.property in _WITHOUT_COUNTEREXAMPLE:
        return _WITHOUT_COUNTEREXAMPLE[result.property]
    if bugs:
        return f"explore the scenario without the injected bug {bugs}, to confirm that it is the cause"
    if scenario.has_node:
        return "find the step in which the node reacts wrongly, correct its code or options, and explore it again"
    if scenario.origin == "changed" and details.expected is Verdict.HOLDS:
        return "the scenario holds with its own settings, so undo yours one at a time to find which allows these steps"
    return _CHANGE_SYSTEM
