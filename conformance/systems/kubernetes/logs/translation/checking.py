"""Reads logs of Kubernetes for `kubeproof check --spec election`, and translates each of their Leases."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from kubeproof.conformance.run.format import CheckedTrace, Recording
from kubeproof.conformance.run.gaps import Gap, GapKind
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.logs.bundles.check import check_inputs
from kubeproof.conformance.systems.kubernetes.logs.check import replay_recordings
from kubeproof.conformance.systems.kubernetes.logs.readers.sources import Sources
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Shared
from kubeproof.conformance.systems.kubernetes.logs.translation.leases import Interference, Leases
from kubeproof.conformance.systems.kubernetes.logs.translation.steps import Election, Pause
from kubeproof.conformance.validation.translation import CheckLog, Translation, check_translation

BY_PAUSE = "the specification explains that only by a pause, and guarantees nothing for a paused leader"
NO_LEASES = "the logs have no two consecutive writes of an election's Lease: audit `leases` at the level RequestResponse"


def check_logs(_format: str, inputs: Sequence[Recording], limits: Limits, check_log: CheckLog) -> CheckedTrace:
    """Check the Leases in files, folders and archives against the specification."""
    return check_inputs(inputs, lambda recordings: check_translation(translate(recordings, limits), check_log), (), limits)


def translate(recordings: Iterable[Recording], limits: Limits) -> Translation:
    """Translate files that belong to one history."""
    collectors: list[Leases] = []

    def make_collector(shared: Shared) -> Leases:
        collectors.append(Leases(shared))
        return collectors[0]

    files, paths = replay_recordings(recordings, limits, make_collector)
    leases = collectors[0]
    translation = Translation(files.events, remarks=files.remarks, files=paths)
    sequences = [sequence for sequence in leases.sequences if len(sequence.writes) > 1]
    pauses = []
    for sequence in sequences:
        limits.check()
        election = Election(sequence, files.locate)
        translation.logs.append(election.log)
        translation.assumptions += election.assumptions
        pauses += election.pauses
    translation.gaps += _report_interferences(leases.interferences, files)
    if not sequences:
        translation.gaps.append(Gap(GapKind.UNCHECKED, NO_LEASES))
    if overlaps := [pause for pause in pauses if pause.activity.successor]:
        translation.gaps.append(_report_overlap(overlaps[0], files))
    elif pauses:
        translation.remarks.append(_describe_pauses(pauses, files))
    if unread := sorted({sequence.lease for sequence in sequences if not sequence.has_bodies}):
        translation.remarks.append(f"the logs lack the bodies of {', '.join(unread)}, so only the order of versions is checked")
    if breaks := len(leases.sequences) - len({sequence.lease for sequence in leases.sequences}):
        translation.assumptions += breaks
        translation.remarks.append(f"writes that are not checked, because they follow none of an elector in the logs: {breaks:,}")
    return translation


def _report_interferences(interferences: Iterable[Interference], files: Sources) -> list[Gap]:
    """Return a gap for the first interference with each Lease."""
    gaps: dict[str, Gap] = {}
    for lease, what, place, limitation in interferences:
        file, line = files.locate(place)
        reason = f"{file}:{line}: Lease {lease}: {what}, and {limitation}"
        gaps.setdefault(lease, Gap(GapKind.UNREAD, reason, place=(file, line)))
    return list(gaps.values())


def _report_overlap(pause: Pause, files: Sources) -> Gap:
    """Return the gap for two active leaders, since the theorem about one leader does not cover a paused one."""
    file, line = files.locate(pause.activity.place)
    what = f"{pause.leader} writes after {pause.activity.successor} has taken Lease {pause.lease}"
    return Gap(GapKind.UNSETTLED, f"{file}:{line}: {what}: {BY_PAUSE}; check it without --spec", place=(file, line))


def _describe_pauses(pauses: list[Pause], files: Sources) -> str:
    lease, leader, duration_ms, activity = max(pauses, key=lambda pause: pause.activity.after_ms - pause.duration_ms)
    file, line = files.locate(activity.place)
    others = f" (and {len(pauses) - 1:,} more like it)" if len(pauses) > 1 else ""
    return (
        f"{file}:{line}: {leader} writes {activity.after_ms / 1000:.1f} s after it renewed Lease {lease} for "
        f"{duration_ms // 1000} s{others}: {BY_PAUSE}"
    )
