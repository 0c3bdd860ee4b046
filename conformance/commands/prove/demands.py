"""What the user names for `kubeproof prove`, and only some proofs use, such as a release, a hazard or a second opinion."""

from collections.abc import Iterable, Iterator, Sequence

from kubeproof.conformance.commands.prove.options import ProveOptions
from kubeproof.conformance.commands.prove.text import split_subject
from kubeproof.conformance.proofs.custom_file import is_file_name
from kubeproof.conformance.proofs.releases import read_etcd_release
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.details.proof import ProofDetails, SolverDetails
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.names import suggest_similar
from kubeproof.conformance.run.settings.unmet import report_unmet

RELEASE = Demand(
    DemandKind.VALUE,
    "--release",
    "--release changes nothing, since these proofs assume nothing that a release of that product has fixed",
    "omit it, because they are the same for all releases",
)
SECOND_OPINION = Demand(
    DemandKind.VALUE, "--second-opinion", "--second-opinion has confirmed no obligation", "prove a property with it, or omit it"
)


def append_unmet(options: ProveOptions, pending: Iterable[Result]) -> Iterator[Result]:
    """Yield the results. If all hold, yield one for each option that none of them has used."""
    results = []
    for result in pending:
        results.append(result)
        yield result
    if all(result.verdict is Verdict.HOLDS for result in results):
        proofs = [result.get_details(ProofDetails) for result in results]
        yield from report_unchecked(options, results)
        yield from report_unmet([*_list_unused(options, proofs), *_list_unknown_hazards(options, results)], results)


def report_unchecked(options: ProveOptions, results: Sequence[Result]) -> list[Result]:
    """Return a result for each named specification that lacks the property. A file that lacks it is invalid already."""
    checked = {result.details.spec for result in results if isinstance(result.details, SolverDetails)}
    lacking = f"{'mutant for the ' if options.mutants else ''}property {options.property}"
    demands = [
        Demand(DemandKind.VALUE, name, f"nothing of {name} was checked, since it has no {lacking}", "do not name it")
        for name in options.specs
        if options.property and not is_file_name(name) and name not in checked
    ]
    return report_unmet(demands, results)


def _list_unknown_hazards(options: ProveOptions, results: Sequence[Result]) -> Iterator[Demand]:
    declared = [split_subject(result)[1] for result in results if result.get_details(ProofDetails).hazard]
    for name in options.forbid:
        if name not in declared:
            problem = f"{name} is forbidden, but no checked property is declared as this hazard{suggest_similar(name, declared)}"
            yield Demand(DemandKind.HAZARD, name, problem, "do not forbid it")


def _list_unused(options: ProveOptions, proofs: Sequence[ProofDetails]) -> Iterator[Demand]:
    # A specification that ships describes each release, also if its proofs are the same for all.
    if options.release is not None and options.specs and all(map(is_file_name, options.specs)):
        fixes = [fix for proof in proofs for each in proof.hypotheses or () for fix in each.fixed_in or ()]
        etcd = read_etcd_release(options.release)
        # A release of Kubernetes comes with one of etcd.
        if not any(etcd is None or fix.startswith(etcd.product) for fix in fixes):
            yield RELEASE
    if options.second_opinion and not any(proof.confirmed for proof in proofs):
        yield SECOND_OPINION
