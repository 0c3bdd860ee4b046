"""What a user demands of results beyond their verdicts: checked properties, and the violations that scenarios expect."""

from collections.abc import Collection, Sequence
from typing import NamedTuple, Self

from kubeproof.conformance.commands.table import present
from kubeproof.conformance.report.diagnosis import Diagnosis
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.proof import ProofDetails
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.names import suggest_similar
from kubeproof.conformance.run.settings.properties import AS_EXPECTED, list_checked, list_property_ids, require_properties
from kubeproof.conformance.run.settings.unmet import report_unmet
from kubeproof.conformance.systems.kubernetes.rules.guarantees import translate_id


class Requirements(NamedTuple):
    """Each of the `properties` must be checked for every input that has it, and some input must have it."""

    properties: tuple[str, ...] = ()
    is_single: bool = False
    """If there is only one input, its own result reports a missing property."""
    skipped: tuple[str, ...] = ()
    """The properties of the inputs that `--base` may skip. No result needs to have them."""

    def apply(self, result: Result) -> Result:
        """Return the result as it is reported: it does not hold if it has checked less than is required."""
        if not present(result).has_passed:
            return result
        known = list_property_ids(result)
        required = [translate_id(name, known) for name in self.properties]
        return require_properties(result, [name for name in required if self.is_single or name in known])

    def report_unmatched(self, results: Sequence[Result]) -> list[Result]:
        """Return a result for each property that no result has checked, unless a result that fails tells about it."""
        if not self.properties:
            return []
        failed = [result for result in results if not present(result).has_passed]
        if self.is_single and failed:
            return []
        known = dict.fromkeys(name for result in results for name in list_property_ids(result))
        # A result can also pass with an expected violation, and `apply` does not change such a result.
        settled = {name for result in results for name in list_checked(result)}
        settled |= {name for result in failed for name in list_property_ids(result)}
        required = [translate_id(name, known) for name in self.properties if name not in self.skipped]
        proofs = [result.details for result in results if isinstance(result.details, ProofDetails)]
        unproven = [goal for proof in proofs for goal in proof.unproven_goals or ()]
        return report_unmet([_demand_property(name, known, unproven) for name in required if name not in settled], results)


def _demand_property(name: str, known: Collection[str], unproven: Collection[str]) -> Demand:
    if name in unproven:
        problem = f"{name} is required, but its design declares it with proven=False"
        return Demand(DemandKind.PROPERTY, name, problem, "remove that to prove it, or require it of `kubeproof explore`")
    if name in known:
        return Demand(DemandKind.PROPERTY, name, f"{name} is required, but was not checked for any input")
    return Demand(DemandKind.PROPERTY, name, f"no input has the required property {name}{suggest_similar(name, known)}")


class RequirementPresenter(Presenter[Details]):
    """A demand that no input has used. Its subject is that name, and no file to cite."""

    @classmethod
    def diagnose_together(cls, presenters: Sequence[Self], *, is_named: bool) -> Diagnosis:  # noqa: ARG003
        return Diagnosis(tuple(problem for presenter in presenters for problem in presenter.list_problems()))


def decide_expectation(result: Result, *, is_met: bool) -> Verdict:
    """Return the verdict for CI on a scenario or mutant that states its own outcome."""
    account = Account([AS_EXPECTED])
    if not is_met:
        account.findings.append(Finding(AS_EXPECTED, result.message))
    return decide(account).verdict
