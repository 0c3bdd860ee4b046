"""Decides which differences of a plan count.

A first run hurries, so a slow cache can make a right cluster look wrong. A lost write counts immediately, and so does a write
that is wrong on caches of any age. Any other difference counts when a second, slower run has it, too. That may
be on another object or before another rest, which only the keys for `--accepted` tell apart.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import NamedTuple

from kubeproof.conformance.conform.cluster.checker.checking import check_trace
from kubeproof.conformance.conform.cluster.comparison.failovers import DURABLE
from kubeproof.conformance.conform.cluster.keys import make_wide_key
from kubeproof.conformance.conform.cluster.player import Played
from kubeproof.conformance.conform.cluster.trace.trace import Trace
from kubeproof.conformance.operators.harness.record import find_witness
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.findings import AnyFinding
from kubeproof.conformance.run.settings.acceptance import make_key
from kubeproof.impl.release import Release

REPETITIONS = 2


class Sighting(NamedTuple):
    """A difference in one run. It `is_certain` if no slowness can cause it, and `is_explained` if a stale cache allows it."""

    key: str
    played: Played
    is_certain: bool
    is_explained: bool

    @property
    def finding(self) -> AnyFinding:
        return self.played.differences[self.key]


def repeat_plan(
    first: Played, replay: Callable[[], Played], confirmed: set[str], release: Release, limits: Limits | None = None
) -> tuple[Played, list[Sighting]]:
    """Add the keys that count to `confirmed`. Return the run that shows them best, and the other differences."""
    known = {*confirmed}
    runs = [first]
    sightings: list[Sighting] = []
    while True:
        earlier = {make_wide_key(sighting.finding) for sighting in sightings if sighting.key not in confirmed}
        new = _list_sightings(runs[-1], release, limits)
        confirmed.update([sighting.key for sighting in new if sighting.is_certain or make_wide_key(sighting.finding) in earlier])
        sightings += new
        if len(runs) > REPETITIONS or all(sighting.key in confirmed for sighting in sightings):
            break
        runs.append(replay())
    # A run with only accepted differences must not displace one that has confirmed a new difference.
    with_new = [run for run in runs if not (confirmed - known).isdisjoint(run.differences)] or runs
    best = max(reversed(with_new), key=lambda run: (sum(key in confirmed for key in run.differences), -len(run.differences)))
    counted = [finding for finding in best.account.findings if finding.excuse or make_key(finding) in confirmed]
    best = best._replace(account=replace(best.account, findings=counted))
    return best, [sighting for sighting in sightings if sighting.key not in best.differences]


def _list_sightings(played: Played, release: Release, limits: Limits | None) -> list[Sighting]:
    if not played.differences:
        return []
    # Without rests, nothing bounds the age of a cache.
    trace = Trace()
    for action, args in played.lines:
        if action != "rest":
            trace.add(action, args)
    lenient = check_trace(trace, release, limits=limits)
    violated = {finding.property for finding in lenient.findings if not finding.excuse}
    kept = {*lenient.checked} - violated - lenient.outside.keys()
    sightings = []
    for key, finding in played.differences.items():
        witness = find_witness(finding)
        is_write = bool(witness and witness.write)
        is_certain = finding.property == DURABLE or (is_write and finding.property in violated)
        sightings.append(Sighting(key, played, is_certain, is_explained=is_write and finding.property in kept))
    return sightings
