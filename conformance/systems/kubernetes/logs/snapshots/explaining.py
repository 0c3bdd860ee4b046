"""Explains the writes in audit logs with the help of snapshots."""

from collections.abc import Callable, Iterable

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.kubernetes.logs.snapshots.baseline import Baseline
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import WriteAccount
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call, Settings
from kubeproof.conformance.systems.kubernetes.write_validation.engine import explain_writes


def explain_from_snapshots(
    calls: Iterable[Call], baseline: Baseline, settings: Settings, jobs: int, limits: Limits, progress: Callable[[int], None]
) -> tuple[WriteAccount, list[str]]:
    """Return the account of the writes, and a remark on each kind of input that was not used."""
    presumed = baseline.listed.keys() - baseline.complete
    settings = settings._replace(listed=baseline.listed, presumed=presumed, sightings=baseline.sightings)
    start, hints = baseline.summarize()
    account = explain_writes(calls, settings, jobs=jobs, check=limits.check, start=start, hints=hints, progress=progress)
    remarks = baseline.describe_foreign()
    if any(write.gap and write.has_body for write in account.deviations):
        remarks += baseline.describe_late()
    for place in [place for place in account.invalid if place < 0]:
        remarks.append(f"{baseline.paths[~place]}: an object was not used: {shortened(account.invalid.pop(place))}")
    return account, remarks
