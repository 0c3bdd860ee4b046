"""A coverage check of `kubeproof verify`: the shipped scenarios together must take every action of every specification.

The refinement check matches each step of the reference with actions of a specification, and counts them. An action that no
scenario takes is proven correct, but was never compared with any code. A fault that a hypothesis excludes is exempt: it only
makes the proofs cover more runs.
"""

from collections import Counter
from collections.abc import Sequence

from kubeproof.conformance.run.results.decision import Account, decide, report_gap
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.models.catalogue import NAMES, load

ALL_TAKEN = "every_action_is_taken"
OF_MEMBERS = ("end_to_end.reject", "end_to_end.install_snapshot")
"""No write of an API server shows these. A link makes them steps of mvcc, which has a mapping."""


def check_action_coverage(explorations: Sequence[Result]) -> Result:
    """Return a result that holds if these explorations together take all actions."""
    if any(result.verdict is Verdict.UNKNOWN for result in explorations):
        return report_gap("actions", "exploration", Gap(GapKind.STOPPED, "not all scenarios were explored"))
    taken = Counter[str]()
    for result in explorations:
        if isinstance(result.details, ExplorationDetails) and result.details.refines:
            for name, counts in result.details.refines.items():
                taken.update({f"{name}.{action}": steps for action, steps in counts.actions.items()})
    declared = [f"{name}.{action.name}" for name in NAMES for action in load(name).actions.values() if not action.violates]
    actions = [action for action in declared if action not in OF_MEMBERS]
    account = Account([ALL_TAKEN])
    account.findings += [Finding(ALL_TAKEN, f"no scenario takes {action}") for action in actions if not taken[action]]
    missing = "; ".join(finding.message for finding in account.findings)
    message = missing or f"scenarios take all {len(actions)} actions of the specifications that break no hypothesis"
    return decide(account).make_result("actions", "exploration", message=message)
