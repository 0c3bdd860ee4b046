"""Translates each Lease in logs of Kubernetes for `kubeproof check --spec election`, and names what that leaves out."""

from collections.abc import Iterable, Sequence, Sized
from itertools import chain

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import Actor
from kubeproof.conformance.systems.kubernetes.logs.readers.sources import Sources
from kubeproof.conformance.systems.kubernetes.logs.translation.identities import SharedIdentity, find_shared_identities
from kubeproof.conformance.systems.kubernetes.logs.translation.leases import Interference, Leases, LeaseWrite
from kubeproof.conformance.systems.kubernetes.logs.translation.steps import Election, Pause, split_at_new_durations
from kubeproof.conformance.validation.translation import Translation

BY_PAUSE = "the specification explains that only by a pause, and guarantees nothing for a paused leader"
NO_LEASES = "the logs have no two consecutive writes of an election's Lease: audit `leases` at the level RequestResponse"


def translate_leases(leases: Leases, files: Sources, limits: Limits) -> Translation:
    """Translate the Leases that were collected from some files."""
    translation = Translation(files.events)
    sequences = [sequence for sequence in leases.sequences if len(sequence.writes) > 1]
    pauses = []
    untimed = []
    for part in chain.from_iterable(map(split_at_new_durations, sequences)):
        limits.check()
        election = Election(part, files.locate)
        translation.logs.append(election.log)
        translation.assumptions += election.assumptions
        pauses += election.pauses
        if part.has_bodies:
            untimed += election.untimed
    if untimed:
        translation.remarks.append(_describe_untimed(untimed, files))
    shared = [found for sequence in sequences for found in find_shared_identities(sequence, leases.processes.actors)]
    _report_shared_identities(translation, shared, files)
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


def _describe_untimed(takeovers: Sequence[LeaseWrite], files: Sources) -> str:
    file, line = files.locate(takeovers[0].place)
    what = f"the logs do not show how long {takeovers[0].sender} has waited for the Lease"
    return f"{file}:{line}: {what}{_count_others(takeovers)}, so it is assumed to have expired"


def _report_shared_identities(translation: Translation, shared: Sequence[SharedIdentity], files: Sources) -> None:
    """Add a gap for each Lease that has two leaders unless two clients are one. Otherwise only name that assumption."""
    doubtful = {found.lease: found for found in reversed(shared) if found.is_in_turns or found.is_cut_short}
    for lease, identity, place, client, other, is_in_turns, _ in doubtful.values():
        file, line = files.locate(place)
        clients = _name_clients(other, client)
        if is_in_turns:
            what = f"{clients} renew Lease {lease} in turns, both as {identity}"
        else:
            what = f"{clients} write Lease {lease} as {identity}, and it is taken over before the first one's renewal expires"
        reason = f"{file}:{line}: {what}: if these are two processes, both lead; give each its own identity"
        translation.gaps.append(Gap(GapKind.UNSETTLED, reason, place=(file, line)))
    if shared and not doubtful:
        lease, identity, place, client, other, *_ = shared[0]
        file, line = files.locate(place)
        what = f"{_name_clients(other, client)} write Lease {lease} as {identity}{_count_others(shared)}"
        translation.remarks.append(f"{file}:{line}: {what}, and are taken for one process that has restarted or reconnected")


def _name_clients(first: Actor, second: Actor) -> str:
    if str(first) != str(second):
        return f"{first} and {second}"
    return f"two credentials of {first}" if first.server == second.server else f"clients of two API servers, both {first},"


def _count_others(cases: Sized) -> str:
    return f" (and {len(cases) - 1:,} more like it)" if len(cases) > 1 else ""


def _report_overlap(pause: Pause, files: Sources) -> Gap:
    """Return the gap for two active leaders, since the theorem about one leader does not cover a paused one."""
    file, line = files.locate(pause.activity.place)
    what = f"{pause.leader} writes after {pause.activity.successor} has taken Lease {pause.lease}"
    return Gap(GapKind.UNSETTLED, f"{file}:{line}: {what}: {BY_PAUSE}; check it without --spec", place=(file, line))


def _describe_pauses(pauses: list[Pause], files: Sources) -> str:
    lease, leader, duration_ms, activity = max(pauses, key=lambda pause: pause.activity.after_ms - pause.duration_ms)
    file, line = files.locate(activity.place)
    return (
        f"{file}:{line}: {leader} writes {activity.after_ms / 1000:.1f} s after it renewed Lease {lease} for "
        f"{duration_ms // 1000} s{_count_others(pauses)}: {BY_PAUSE}"
    )
