"""The jobs of `kubeproof prove`. proofs/ runs the solver."""

from collections.abc import Iterable, Iterator
from functools import partial

from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.job import Job, split_job
from kubeproof.conformance.commands.options import reject_option
from kubeproof.conformance.commands.prove.options import ProveOptions
from kubeproof.conformance.commands.prove.presenter import ProofPresenter
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.settings.releases import GivenRelease
from kubeproof.conformance.run.text.progress import show_progress


def make_jobs(options: ProveOptions, execution: Execution, default_release: GivenRelease = None) -> Iterator[Job]:
    """Yield a job for each property or mutant."""

    def prove(limits: Limits) -> list[Result]:
        return [*prove_specifications(options, execution, limits, default_release)]

    return split_job(options.kind, " ".join(options.specs), prove, partial(ProofPresenter, explain=options.explain))


def prove_specifications(
    options: ProveOptions, execution: Execution, limits: Limits, default_release: GivenRelease = None, *, resumes: bool = False
) -> Iterable[Result]:
    """Yield each result when it is ready. If it `resumes`, what earlier runs have proven counts. Raises InvalidInput."""
    from kubeproof.conformance.commands.prove.demands import append_unmet, report_unchecked
    from kubeproof.conformance.proofs.custom import check_all_mutants, prove_all
    from kubeproof.conformance.proofs.custom_file import is_file_name
    from kubeproof.conformance.proofs.prove import load_hints
    from kubeproof.conformance.proofs.releases import read_releases
    from kubeproof.conformance.proofs.second_opinion import check_satisfiability, require_cvc5
    from kubeproof.conformance.proofs.work import ProofOptions
    from kubeproof.conformance.systems.kubernetes.rules.guarantees import find_ids
    from kubeproof.models.catalogue import LINKS, NAMES

    options.require_valid(has_cluster=execution.cluster is not None)
    releases = read_releases(options.release or default_release)
    opinion = None
    if options.second_opinion:
        require_cvc5()
        opinion = check_satisfiability
    names = tuple(options.specs) or NAMES
    is_unhinted = options.update_hints and not options.mutants
    hints = {} if is_unhinted else load_hints(set(names) & {*NAMES, *LINKS})
    noun = "mutants" if options.mutants else "obligations"

    def count(done: int, total: int) -> None:
        show_progress(f"{done:,} of {total:,} {noun}")

    # A user's file may change a shipped specification that it imports.
    keeps = resumes and not options.update_hints and not any(map(is_file_name, names))
    how = ProofOptions(
        execution.make_executor(),
        hints,
        options.update_hints,
        opinion,
        count,
        resumes=resumes,
        keeps=keeps,
        releases=releases,
        forbidden=options.forbid,
    )
    if options.mutants and options.property:
        if results := [*check_all_mutants(names, how, limits, find_ids(options.property))]:
            return [*results, *report_unchecked(options, results)]
        raise reject_option("--property", f"expected a property that a declared mutant violates, got {options.property!r}")
    if options.mutants:
        return check_all_mutants(names, how, limits)
    proofs = prove_all(names, options.property, how, limits, find_ids(options.property or ""))
    return append_unmet(options, map(releases.choice.mark, proofs))
