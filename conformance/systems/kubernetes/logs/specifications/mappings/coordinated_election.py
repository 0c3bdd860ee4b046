"""Maps the writes of Leases with the strategy OldestEmulationVersion in logs to models/coordinated_election.py."""

from __future__ import annotations

from collections.abc import Iterator
from fractions import Fraction
from functools import lru_cache
from math import floor

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import format_timestamp, measure_seconds_between
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Request
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import Lease, LeaseSpec
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import NO_ELECTORS
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.judge import Judge, Suspicion
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.runs import Run, list_if
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import VersionOracle
from kubeproof.conformance.systems.kubernetes.logs.specifications.score import Score
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Proposal, Tuples
from kubeproof.models import coordinated_election as spec

STRATEGY = "OldestEmulationVersion"
NEEDS = f"consecutive writes of a Lease with the strategy {STRATEGY}, with their bodies"
CHOICES = "the candidate that the API server names is the best that has responded, and a leader stops its work in time"
HOLDER, OTHER = 0, 1


@lru_cache(1 << 10)
def _explain(action: str, candidate: int, *, is_held: bool, is_preferred: bool, remaining_s: int, is_late: bool) -> Run:
    """Only the order of the durations matters. A renewal `is_late` if its Lease has expired when it is stored."""
    state: Tuples = {
        spec.lease_duration.symbol: [(Fraction(2),)],
        spec.grant_duration.symbol: [(Fraction(1),)],
        spec.work_time.symbol: [(Fraction(0),)],
        spec.offset_max.symbol: [(Fraction(1),)],
        spec.remaining: [(Fraction(remaining_s),)],
        spec.holder: list_if(is_held, HOLDER),
        spec.preferred: list_if(is_preferred, OTHER),
    }
    arguments = {"n": candidate, "offset": Fraction(2 if is_late else 0)}
    calls: list[Proposal] = [("start", arguments), (action, arguments)]
    return Run.of(spec.coordinated_election, state, calls)


def _iter_runs(old: LeaseSpec, new: LeaseSpec, write: Request, *, is_of_server: bool) -> Iterator[Run]:
    named = new.holder_identity
    remaining_s = 0
    is_late = False
    if not is_of_server:
        # A response may not have reached its sender.
        actions = ["renew", "renew_unanswered"] if named else ["release"]
        age_s = measure_seconds_between(new.renew_time or "", format_timestamp(write.ended))
        is_late = bool(named) and (age_s or 0) >= (new.lease_duration_seconds or 0)
    elif new.renew_time == old.renew_time and named == old.holder_identity:
        actions = ["prefer"]
        named = new.preferred_holder
    else:
        actions = ["grant"]
        # The new time is that of the server's clock, after it has compared the old one with that.
        passed_s = measure_seconds_between(old.renew_time or "", new.renew_time or "")
        if old.holder_identity and passed_s is not None:
            remaining_s = max((old.lease_duration_seconds or 0) - floor(passed_s), 0)
    candidate = OTHER if named and named != old.holder_identity else HOLDER
    is_held = bool(old.holder_identity) or not named
    is_preferred = bool(old.preferred_holder)
    for action in actions:
        yield _explain(action, candidate, is_held=is_held, is_preferred=is_preferred, remaining_s=remaining_s, is_late=is_late)


class _Grants(Rule):
    """Compares each version of a coordinated Lease with the one that it has replaced."""

    resources = ("leases",)
    on_heartbeat = ""

    def __init__(self, score: Score, shared: Shared) -> None:
        super().__init__(shared)
        self._score = score
        self._judge = Judge(score, self.history)

    def changed(self, version: Version, known: Version | None) -> None:
        write = version.write
        if write is None or not isinstance(version.object, Lease) or not version.exists:
            return
        new = version.object.spec
        if version.change == facts.ADDED:
            old = LeaseSpec()
        elif known is not None and known is version.before and version.is_direct and isinstance(known.object, Lease):
            old = known.object.spec
        else:
            return
        if (new.strategy if new.holder_identity else old.strategy) != STRATEGY:
            return
        if (old.holder_identity, old.renew_time, old.preferred_holder) == (
            new.holder_identity,
            new.renew_time,
            new.preferred_holder,
        ):
            return
        product = self.processes.actors[write.actor].product
        is_of_server = product == "kube-apiserver"
        if not is_of_server and (write.verb != "update" or product in NO_ELECTORS):
            self._score.omit("a client that is no elector has written a Lease")
        elif error := self._judge.check(_iter_runs(old, new, write, is_of_server=is_of_server)):
            what = f"{product} writes {version.what} for {new.preferred_holder or new.holder_identity}"
            evidence = [(known.place, f"{old.holder_identity} has it since {old.renew_time}")] if known else []
            hypothesis = f"that {spec.CLOCKS.sentence} ({spec.CLOCKS.name})" if error.guard == "clock_is_close" else ""
            self._judge.suspect(error, Suspicion(write.place, version.life, what, evidence, hypothesis=hypothesis))

    def end(self) -> None:
        self._judge.conclude()


ORACLES = (VersionOracle("coordinated_election", _Grants, NEEDS, CHOICES),)
