"""Says what a first plan leaves out: samples that cannot be used, and kinds of the operator that no step creates."""

import re
from collections.abc import Iterator, Sequence
from pathlib import Path

from kubeproof.conformance.operators.installation import get_group_kind
from kubeproof.conformance.operators.scaffold.repository import Repository
from kubeproof.conformance.operators.scaffold.samples import Sample, Samples
from kubeproof.conformance.run.text.english import join_with_and, shortened

EXPLAINED_MAX = 3
"""So many unusable samples get their reason. The others are only named."""
REASON_MAX = 300
OF_SAMPLES = re.compile(r"(^|/)(examples?|samples?)/")


def list_omissions(repository: Repository, samples: Samples, used: Sequence[Sample]) -> Iterator[str]:
    """Yield the notes for a plan that has these objects in its steps and its setup."""
    yield from _describe_unusable(repository, samples, used)
    for sample in used:
        if groups := samples.list_foreign_groups(sample):
            advice = "if the operator needs them, add their definitions to `setup`"
            yield f"{sample.path} names kinds of {join_with_and(groups)}, which the test cluster lacks: {advice}"
    missing = samples.definitions.keys() - {get_group_kind(sample.value) for sample in used}
    if used and missing:
        kinds = join_with_and(sorted(kind for _, kind in missing))
        noun = "kinds" if len(missing) > 1 else "kind"
        yield f"no step creates an object of the {noun} {kinds}: add steps if your users do"


def _describe_unusable(repository: Repository, samples: Samples, used: Sequence[Sample]) -> Iterator[str]:
    """Yield notes on the samples that are rejected or unreadable. Those that the plan's objects name come first."""
    needed: dict[Path, str] = {}
    others: dict[Path, str] = {}
    for sample, reason in samples.rejected:
        problem = f"the API server rejects it ({shortened(reason, REASON_MAX)})"
        users = [user for user in used if user.names(sample)]
        if users and all(user.identity != sample.identity for user in used):
            needed[sample.path] = f"{problem}; {users[0].manifest} needs it, so correct it, and create it in an earlier step"
        else:
            others.setdefault(sample.path, problem)
    kinds = [rf"kind\W+{kind}\b".encode() for _, kind in samples.definitions]
    for path, reason in repository.unreadable.items():
        if OF_SAMPLES.search(path.as_posix()) and any(re.search(kind, repository.read(path)) for kind in kinds):
            others[path] = f"it cannot be read ({shortened(reason, REASON_MAX)})"
    problems = needed | {path: problem for path, problem in others.items() if path not in needed}
    paths = [*problems]
    explained = max(EXPLAINED_MAX, len(needed))
    yield from (f"a sample in {path} is not used, since {problems[path]}" for path in paths[:explained])
    if further := paths[explained:]:
        yield f"samples that are rejected or unreadable are also in {join_with_and(map(str, further))}"
