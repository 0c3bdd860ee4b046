"""Explains the writes in audit logs with the help of snapshots."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import shortened
from kubeproof.conformance.systems.kubernetes.explain.accounts import WriteAccount
from kubeproof.conformance.systems.kubernetes.explain.calls import Call, Settings
from kubeproof.conformance.systems.kubernetes.explain.engine import explain_writes
from kubeproof.conformance.systems.kubernetes.logs.readers.sources import Sources
from kubeproof.conformance.systems.kubernetes.logs.snapshots.baseline import Baseline
from kubeproof.conformance.systems.kubernetes.logs.snapshots.mentions import Mentions
from kubeproof.conformance.systems.kubernetes.logs.snapshots.reading import decode_recorded, read_snapshot
from kubeproof.conformance.systems.kubernetes.logs.snapshots.recorded import Recorded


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
    baseline = Baseline(snapshots, Mentions(list_calls()), recorded)
    settings = settings._replace(listed=baseline.listed, presumed=baseline.listed.keys() - baseline.complete)
    start, hints = baseline.summarize()
    account = explain_writes(list_calls(), settings, jobs=jobs, check=limits.check, start=start, hints=hints)
    remarks = baseline.describe_foreign()
    for place in [place for place in account.invalid if place < 0]:
        remarks.append(f"{snapshots[~place].path}: an object was not used: {shortened(account.invalid.pop(place))}")
    return account, remarks
