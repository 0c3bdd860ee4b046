"""`kubeproof.verify`: all checks of a repository's configuration, as a Python function."""

from __future__ import annotations

from contextlib import ExitStack
from dataclasses import replace

from kubeproof.conformance.commands.requirements import decide_ci_verdict
from kubeproof.conformance.commands.verify.job import HERE, Verification, share_limits
from kubeproof.conformance.commands.verify.project import OWN_FILE, read_project
from kubeproof.conformance.library.outcomes import Outcome, Outcomes, make_outcome
from kubeproof.conformance.run.releases import GivenRelease, read_release
from kubeproof.conformance.run.verdict import InvalidInput, exit_code


def verify(
    *,
    base: str | None = None,
    release: GivenRelease = None,
    keep_steps: bool = False,
    jobs: int | None = None,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
) -> Outcomes[Outcome]:
    """Check all that the configuration in the current folder names. The time limit is for all.

    With `base`, a commit, only what is new in manifests fails. Raises InvalidInput if there is no valid configuration.
    """
    project = read_project(HERE)
    if project is None:
        raise InvalidInput(OWN_FILE, None, "expected a configuration in the current folder; run `kubeproof init`")
    limits = share_limits(time_limit_s, memory_limit_mb)
    chosen = None if release is None else read_release(release)
    verification = Verification(project, limits, base, release=chosen, jobs=jobs, keep_steps=keep_steps)
    required = verification.make_requirements()
    results = []
    outcomes: Outcomes[Outcome] = Outcomes()
    with ExitStack() as resources:
        for job in verification.generate_jobs(resources):
            result = required.apply(job.run(limits()))
            results.append(result)
            outcomes.append(make_outcome(Outcome, replace(result, verdict=decide_ci_verdict(result)), job.lines))
    outcomes.extend(make_outcome(Outcome, result) for result in required.report_unmatched(results))
    verification.end(exit_code(outcome.verdict for outcome in outcomes))
    return outcomes
