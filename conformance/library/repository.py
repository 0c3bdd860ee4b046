"""`kubeproof.verify` and `verify_design`: all checks of a repository's configuration, or those of one design."""

from kubeproof.conformance.commands.designs.job import make_jobs
from kubeproof.conformance.commands.designs.options import DesignOptions
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.commands.verify.choice import choose_project
from kubeproof.conformance.commands.verify.job import Verification, check_shipped
from kubeproof.conformance.commands.verify.options import VerifyOptions
from kubeproof.conformance.library.arguments import Names, Path, format_path, list_names, open_execution, read_arguments
from kubeproof.conformance.library.outcomes import Outcome, Outcomes, make_ci_outcome
from kubeproof.conformance.run.results.verdict import exit_code
from kubeproof.conformance.run.settings.releases import GivenRelease, check_release


def verify(
    *files: Path,
    base: str | None = None,
    release: GivenRelease = None,
    keep_steps: bool = False,
    jobs: int | None = None,
    shipped: bool = False,
    quick: bool = False,
    part: str | None = None,
    ray: str | None = None,
    out: Path | None = None,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
) -> Outcomes[Outcome]:
    """Check all that the configuration names, or only the manifests in `files`. The time limit is for all.

    The configuration is the nearest one above the files or the current folder. Its folder is the current one meanwhile.
    With `base`, a commit, only what is new in manifests fails. Raises InvalidInput if there is no valid configuration.
    With `shipped`, what ships with kubeproof is checked instead, or with `quick` the main job. `part` limits that to one
    part of the control plane, such as "scheduler".
    """
    chosen = check_release(release)
    options = VerifyOptions(quick, shipped, not shipped, base, chosen, keep_steps, time_limit_s, memory_limit_mb, part)
    options.files = list_names(files)
    with open_execution(time_limit_s, memory_limit_mb, jobs, ray, out) as opened:
        project, execution = choose_project(options, opened)
        if project is None:
            groups = check_shipped(options, execution)
            return Outcomes(make_ci_outcome(Outcome, present(result)) for _, results in groups for result in results)
        verification = Verification(project, options, execution)
        required = verification.make_requirements()
        presenters = [job.present(required.apply(job.run(verification.limits()))) for job in verification.generate_jobs()]
        presenters += map(present, required.report_unmatched([presenter.result for presenter in presenters]))
        verification.end(exit_code(presenter.ci_verdict for presenter in presenters))
        return Outcomes(make_ci_outcome(Outcome, presenter) for presenter in presenters)


def verify_design(
    design: Path,
    *logs: Path,
    samples: Path | None = None,
    forbid: Names = (),
    release: GivenRelease = None,
    cache_lag_s: float | None = None,
    out: Path | None = None,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
    **bounds: int,
) -> Outcomes[Outcome]:
    """Prove a design of a built-in controller, explore the reference against it, and check audit logs against it.

    This is an entry of `designs` in kubeproof.toml. The `bounds` of the exploration are `steps`, `waits` and `faults`.
    The hazards in `forbid` count as violations. The limits are for each of the checks. What cannot be read is `invalid`.
    """
    options = read_arguments(
        DesignOptions,
        "verify_design",
        files=list_names(design),
        logs=list_names(logs),
        samples=format_path(samples),
        set=bounds,
        forbid=list_names(forbid),
        release=release,
        cache_lag=cache_lag_s,
    )
    with open_execution(time_limit_s, memory_limit_mb, None, None, out) as execution:
        jobs = make_jobs(options, execution)
        return Outcomes(make_ci_outcome(Outcome, job.present(job.run(execution.limits()))) for job in jobs)
