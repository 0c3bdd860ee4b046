"""The options of `kubeproof prove` that only some proofs use: a release, and a second opinion."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from kubeproof.conformance.commands.prove.options import ProveOptions
from kubeproof.conformance.proofs.releases import read_etcd_release
from kubeproof.conformance.run.demands import Demand, DemandKind
from kubeproof.conformance.run.details.proof import ProofDetails
from kubeproof.conformance.run.unmet import report_unmet
from kubeproof.conformance.run.verdict import Result, Verdict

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
        yield from report_unmet(_list_unused(options, proofs), results)


def _list_unused(options: ProveOptions, proofs: Sequence[ProofDetails]) -> Iterator[Demand]:
    if options.release is not None:
        fixes = [fix for proof in proofs for each in proof.hypotheses or () for fix in each.fixed_in or ()]
        etcd = read_etcd_release(options.release)
        # A release of Kubernetes comes with one of etcd.
        if not any(etcd is None or fix.startswith(etcd.product) for fix in fixes):
            yield RELEASE
    if options.second_opinion and not any(proof.confirmed for proof in proofs):
        yield SECOND_OPINION
