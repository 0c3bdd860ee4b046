"""Tells all results of a command as one: their Diagnosis, whether they fail, and the time that they took."""

from collections.abc import Iterable, Sequence
from datetime import datetime

import click
import msgspec
from msgspec import structs

from kubeproof.conformance.report.diagnosis import Diagnosis, merge
from kubeproof.conformance.report.features import diagnose_acceptance
from kubeproof.conformance.report.fields import get_kept_time
from kubeproof.conformance.report.presenter import AnyPresenter, list_joint_counts
from kubeproof.conformance.report.screen import format_screen
from kubeproof.conformance.run.settings.releases import choose_release


def diagnose_all(presenters: Sequence[AnyPresenter], *, is_named: bool = False) -> Diagnosis:
    """Return the diagnosis of any results. Those with the same kind of presenter may share causes and tables.

    Each part names its input if there are several, or if `is_named`.
    """
    groups: dict[type[AnyPresenter], list[AnyPresenter]] = {}
    for presenter in presenters:
        groups.setdefault(type(presenter), []).append(presenter)
    is_named |= len({presenter.result.subject for presenter in presenters}) > 1
    parts = [
        _set_kind(type_.diagnose_together(group, is_named=is_named), group[0].result.kind) for type_, group in groups.items()
    ]
    caveats = tuple(presenter.caveat for presenter in presenters)
    # These come first, since the text shortens a long scope.
    stand_ins = tuple(choose_release(presenter.details.cluster_release or None).caveat for presenter in presenters)
    whole = merge([structs.replace(part, scope=(*stand_ins, *part.scope, *caveats)) for part in parts])
    if acceptances := [*diagnose_acceptance(presenter.result for presenter in presenters)]:
        whole = merge([whole, *acceptances])
    if len(parts) > 1:
        return structs.replace(whole, counts=list_joint_counts(presenters))
    return whole


def _set_kind(diagnosis: Diagnosis, kind: str) -> Diagnosis:
    problems = tuple(structs.replace(problem, kind=problem.kind or kind) for problem in diagnosis.problems)
    return structs.replace(diagnosis, problems=problems)


def has_failed(presenters: Iterable[AnyPresenter]) -> bool:
    """Return whether the exit code of these results is not 0."""
    return not all(presenter.has_passed for presenter in presenters)


def format_time(presenters: Sequence[AnyPresenter], seconds: float | None = None) -> str:
    """Return when the work was done if the cache has supplied all results, or else how long it took."""
    kept = [get_kept_time(presenter.result) for presenter in presenters]
    if kept and all(kept):
        return f"cached result of {datetime.fromisoformat(min(kept)):%Y-%m-%d %H:%M} UTC"
    if seconds is None:
        seconds = sum(presenter.result.seconds for presenter in presenters)
    return f"{seconds:.1f} s"


def format_plain_text(presenters: Sequence[AnyPresenter], *, is_verbose: bool = False, offers_verbose: bool = True) -> str:
    """Return what a command with just these results prints into a pipe."""
    time = format_time(presenters)
    lines = format_screen(
        diagnose_all(presenters),
        has_failed=has_failed(presenters),
        time=time,
        is_verbose=is_verbose,
        offers_verbose=offers_verbose,
    )
    return click.unstyle("\n".join(lines))


def describe_as_json(presenter: AnyPresenter) -> dict[str, object]:
    """Return the object that `--json` prints: the fields of the result, and all that the text says about it."""
    return presenter.result.as_json() | {"diagnosis": msgspec.to_builtins(diagnose_all([presenter]), enc_hook=str)}
