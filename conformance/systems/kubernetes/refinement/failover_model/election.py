"""The refinement mapping from the leaders of the failover model to models/election, for all workloads.

With it, `explore failover --refines election` checks each write of a controller manager or scheduler as one of the work that its
Lease guards. The specification's resource rejects the write of a former leader, and Kubernetes does not.

The model has no clocks: a takeover is one move. The mapping spells it out with the default durations of the reference's elector,
and the successor presents its token immediately. The elector's own steps are checked in the system `election`.
"""

from collections.abc import Iterable, Iterator
from fractions import Fraction
from itertools import product

from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import CRASH, LEADERS, PAUSE
from kubeproof.conformance.systems.kubernetes.model.leadership import OPTIONS
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import (
    STUTTER,
    Abstraction,
    Elements,
    MappedStep,
    Proposal,
    Tuples,
)
from kubeproof.conformance.systems.kubernetes.refinement.failover_model.leaders import (
    DEPOSING,
    LEADER,
    PREDECESSOR,
    SUCCESSOR,
    find_sender,
    list_uncovered_faults,
)
from kubeproof.conformance.systems.kubernetes.refinement.failover_model.steps import (
    ONLY_MOVES,
    FailoverStep,
    build_failover_mapping,
)
from kubeproof.models import election as spec

CANDIDATES = PREDECESSOR, LEADER, SUCCESSOR
ACQUISITION = "acquisition"
ZERO = Fraction(0)


class Leaders(Abstraction):
    """Maps the Lease of the process that acts. A candidate's number is also the version with which it has acquired it."""

    specification = spec.election
    constants = {  # noqa: RUF012
        spec.version_0.symbol: 0,
        spec.clock_ratio.symbol: Fraction(1),
        spec.response_delay.symbol: ZERO,
        spec.rounding.symbol: ZERO,
    }

    def take(self, _writes: Iterable[Write], step: FailoverStep) -> MappedStep:
        move = step.move
        if move.task.process not in LEADERS:
            return STUTTER
        calls: list[Proposal] = []
        if move.effect and move.effect.changed:
            calls += _write(find_sender(step, move.holder))
        if move.name in DEPOSING:
            calls += _take_over(move.name)
        before: Tuples = {
            **_describe_lease(LEADER),
            **dict.fromkeys((spec.renew_wait, spec.release, spec.was_paused, spec.sent, spec.empty), ()),
            **dict.fromkeys((spec.timer, spec.lag), _give_each_candidate(0)),
            spec.renew: [LEADER],
            spec.working: [PREDECESSOR, LEADER],
        }
        return MappedStep.of(before, calls, _describe_lease(SUCCESSOR if move.name in DEPOSING else LEADER))

    def list_fixed_elements(self) -> Elements:
        return {spec.Candidate: CANDIDATES, spec.Version: (0, *CANDIDATES), spec.Request: [ACQUISITION]}

    def compute_rigid(self, elements: Elements) -> Tuples:
        clocks = [(passage, candidate, Fraction(passage)) for passage, candidate in product(elements[spec.Passage], CANDIDATES)]
        return {
            spec.lease_duration: _give_each_candidate(OPTIONS.lease_duration),
            spec.renew_deadline: _give_each_candidate(OPTIONS.renew_deadline),
            spec.retry_period: _give_each_candidate(OPTIONS.retry_period),
            spec.release_time: _give_each_candidate(0),
            spec.elapsed: clocks,
            spec.ticks: clocks,
            spec.sender: [(ACQUISITION, SUCCESSOR)],
            spec.over: [(ACQUISITION, LEADER)],
            spec.empties: (),
        }


def _give_each_candidate(duration: int) -> list[tuple[int, Fraction]]:
    return [(candidate, Fraction(duration)) for candidate in CANDIDATES]


def _describe_lease(holder: int) -> Tuples:
    tenures = [(candidate, candidate) for candidate in CANDIDATES if candidate <= holder]
    return {spec.lease_version: [(holder,)], spec.highest_token: [(holder,)], spec.holder: tenures, spec.fencing_token: tenures}


def _write(candidate: int) -> Iterator[Proposal]:
    yield "work_write", {"n": candidate}
    yield "resource_write", {"v": candidate}


def _take_over(fault: str) -> Iterator[Proposal]:
    yield "elector_start", {"n": SUCCESSOR}
    yield "lease_get", {"n": SUCCESSOR, "v": LEADER}
    if fault in (CRASH, PAUSE):
        yield "process_pause" if fault == PAUSE else "elector_stop", {"n": LEADER}
        yield "time_passes", {"p": OPTIONS.lease_duration}
    else:
        yield "time_passes", {"p": OPTIONS.renew_deadline}
        yield "elector_lose", {"n": LEADER}
        yield "elector_stop", {"n": LEADER}
        yield "time_passes", {"p": OPTIONS.lease_duration - OPTIONS.renew_deadline}
    yield "elector_try", {"n": SUCCESSOR, "r": ACQUISITION}
    yield "lease_update", {"r": ACQUISITION, "w": SUCCESSOR}
    yield "elector_acquired", {"n": SUCCESSOR, "r": ACQUISITION, "w": SUCCESSOR}
    yield from _write(SUCCESSOR)


ELECTION = build_failover_mapping(Leaders, list_uncovered_faults, sight=ONLY_MOVES)._replace(
    lacks_for_goals=lambda _: ["a time without a leader, and a takeover is one step here"]
)
