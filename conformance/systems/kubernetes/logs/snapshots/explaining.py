"""Explains the writes in audit logs with the help of snapshots.

The engine knows only certain and unknown objects. So it first takes all that the snapshots suggest for certain. If it then finds
a violation, it runs again without the presumptions, and the violation stands only if it is found again.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

from kubeproof.conformance.run.gaps import Gap, GapKind
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import shortened
from kubeproof.conformance.systems.kubernetes.explain.accounts import WriteAccount
from kubeproof.conformance.systems.kubernetes.explain.calls import Call, Settings
from kubeproof.conformance.systems.kubernetes.explain.engine import explain_writes
from kubeproof.conformance.systems.kubernetes.explain.subjects import SUBJECTS
from kubeproof.conformance.systems.kubernetes.logs.readers.sources import Sources
from kubeproof.conformance.systems.kubernetes.logs.snapshots.baseline import Baseline, Trust
from kubeproof.conformance.systems.kubernetes.logs.snapshots.mentions import Mentions
from kubeproof.conformance.systems.kubernetes.logs.snapshots.reading import decode_recorded, read_snapshot
from kubeproof.conformance.systems.kubernetes.logs.snapshots.recorded import Recorded

PRESUMED = Gap(GapKind.UNSETTLED, "it is wrong unless the snapshot omits objects, or they have changed between it and the logs")


def explain_from_snapshots(
    list_calls: Callable[[], Iterable[Call]],
    recorded: Recorded,
    files: Sources,
    settings: Settings,
    jobs: int,
    limits: Limits,
) -> tuple[WriteAccount, list[str]]:
    """Return the account of the writes, and a remark on each kind of input that was not used."""
    snapshots = [read_snapshot(dump, limits) for dump in recorded.dumps]
    snapshots += [decode_recorded(files.locate(listed.listing.place)[0], listed) for listed in recorded.collect_lists()]
    baseline = Baseline(snapshots, Mentions(list_calls()), recorded.span)

    def explain(trust: Trust, exempt: Iterable[str]) -> WriteAccount:
        known = settings._replace(listed=baseline.get_listed(trust), custom={*settings.custom, *exempt})
        return explain_writes(list_calls(), known, jobs=jobs, check=limits.check, start=baseline.summarize(trust))

    account = explain(Trust.PRESUMED, ())
    if suspects := list_suspects(account):
        again = explain(Trust.CERTAIN, {subject.name for subject in SUBJECTS} - suspects)
        proven = {deviation.place for deviation in again.deviations if not deviation.gap}
        account.deviations = [
            deviation if deviation.gap or deviation.place in proven else deviation._replace(gap=PRESUMED)
            for deviation in account.deviations
        ]
    remarks = [
        f"{path} was not used: it shares no object with the audit logs, and may be of another cluster"
        for path in baseline.foreign[:1]
    ]
    for place in [place for place in account.invalid if place < 0]:
        remarks.append(f"{snapshots[~place].path}: an object was not used: {shortened(account.invalid.pop(place))}")
    return account, remarks


def list_suspects(account: WriteAccount) -> set[str]:
    """Return the controllers with a write that is a violation if all presumptions are true."""
    return {deviation.controller for deviation in account.deviations if not deviation.gap}
