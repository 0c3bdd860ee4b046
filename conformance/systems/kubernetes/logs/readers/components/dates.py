"""Completes the timestamps of component logs, so that lines from different files can be compared.

klog and syslog write neither a year nor a time zone, and some tools print the latest line first. Once all files are read,
reader.py has this module infer the missing years and zones from the other lines, convert all times to UTC, and restore the
order in which each log was written.

For Raft, times decide nothing except the order of one member's files.
"""

from bisect import bisect
from collections.abc import Sequence
from itertools import chain, pairwise

from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.times import is_plausible, move_to_nearest_year


def complete_dates(logs: Sequence[Log], near: float | None) -> None:
    """Complete all entries in place. A time without a year gets the one that puts it closest to the other lines, or to `near`."""
    entries = [entry for log in logs for entry in log.entries]
    times = chain(
        (entry.time for entry in entries if entry.has_year),
        (zone.seconds for log in logs for zone in log.zones),
        [near] if near else (),
        (entry.time for entry in entries),
    )
    near = next(filter(is_plausible, times), 0.0)
    for entry in entries:
        if not entry.has_year:
            entry.time = move_to_nearest_year(entry.time, near)
    for log in logs:
        _take_own_zone(log)
    _guess_zone(logs)
    for log in logs:
        _put_in_order(log.entries)


def _take_own_zone(log: Log) -> None:
    """Apply the zones that a log names to its other lines.

    After a change to summer time, the latest zone before a line counts.
    """
    zones = sorted(log.zones)
    local_times = [zone.seconds + (zone.ahead_s or 0) for zone in zones]
    for entry in log.entries:
        if zones and not entry.has_zone:
            local_time = entry.time + (entry.ahead_s or 0)
            zone = zones[max(0, bisect(local_times, local_time) - 1)]
            entry.time = local_time - (zone.ahead_s or 0)
            entry.has_zone = True


def _guess_zone(logs: Sequence[Log]) -> None:
    """Give logs without a zone that of other logs, or UTC as in containers: whichever puts them closer to those logs."""
    known = [entry.time for log in logs for entry in log.entries if entry.has_zone]
    unknown = [entry for log in logs for entry in log.entries if not entry.has_zone]
    if not known or not unknown:
        return
    first = min(known)
    last = max(known)
    choices = [[entry.time for entry in unknown]]
    for ahead_s in {zone.ahead_s or 0 for log in logs for zone in log.zones}:
        choices.insert(0, [entry.time + (entry.ahead_s or 0) - ahead_s for entry in unknown])
    times = min(choices, key=lambda times: sum(max(first - time, time - last, 0) for time in times))
    for entry, time in zip(unknown, times, strict=True):
        entry.time = time


def _put_in_order(entries: list[Entry]) -> None:
    """Reverse a log that is latest first, as from `journalctl -r` or a cloud.

    Then fix times that etcd 3.4 cuts to whole seconds.
    """
    steps = [later.time - earlier.time for earlier, later in pairwise(entries)]
    if sum(step <= -1 for step in steps) > sum(step >= 1 for step in steps):
        entries.reverse()
    for earlier, later in pairwise(entries):
        if later.is_whole and 0 < earlier.time - later.time < 1:
            later.time = earlier.time
