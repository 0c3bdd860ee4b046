"""Maps the writes of Leases with the strategy OldestEmulationVersion in logs to models/coordinated_election.py."""

from collections.abc import Iterable
from dataclasses import dataclass
from fractions import Fraction
from functools import lru_cache
from itertools import pairwise
from math import floor
from typing import NamedTuple

import msgspec

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import Window, format_timestamp, measure_seconds_between
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Outcome, Request
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import Lease, LeaseSpec
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import API_SERVER, NO_ELECTORS
from kubeproof.conformance.systems.kubernetes.logs.history.history import Life, Version
from kubeproof.conformance.systems.kubernetes.logs.readers.lines import DECODING_ERRORS
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.judge import Judge, Suspicion
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.runs import Run, list_if
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import VersionOracle
from kubeproof.conformance.systems.kubernetes.logs.specifications.score import Score
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Proposal, Tuples
from kubeproof.models import coordinated_election as spec
from kubeproof.models.hypotheses import CHECKS_HOLDER
from kubeproof.models.logic import Hypothesis

STRATEGY = "OldestEmulationVersion"
NEEDS = f"consecutive writes of a Lease with the strategy {STRATEGY}, with their bodies"
CHOICES = "each candidate that is better than the one which the API server names has missed its ping, and a leader stops in time"
NO_RESPONSE = "the logs do not show when a candidate has responded to its ping"
PING_S = 5
"""The API server waits so long for the response to a ping (electionDuration)."""
HOLDER, OTHER = 0, 1
_decode_lease = msgspec.json.Decoder(Lease).decode


class _Situation(NamedTuple):
    """What a write of `candidate`, or for it, finds. A renewal `is_late` if its Lease has expired when it is stored."""

    candidate: int = HOLDER
    is_held: bool = True
    is_preferred: bool = False
    remaining_s: int = 0
    is_late: bool = False


@dataclass(slots=True)
class _Ping:
    """A write of a LeaseCandidate by the API server, and the `response` that has directly replaced its version."""

    version: Version
    write: Request
    response: Request | None = None


@lru_cache(1 << 10)
def _explain(situation: _Situation, *actions: str) -> Run:
    """Only the order of the durations matters."""
    state: Tuples = {
        spec.lease_duration.symbol: [(Fraction(2),)],
        spec.grant_duration.symbol: [(Fraction(1),)],
        spec.work_time.symbol: [(Fraction(0),)],
        spec.offset_max.symbol: [(Fraction(1),)],
        spec.remaining: [(Fraction(situation.remaining_s),)],
        spec.holder: list_if(situation.is_held, HOLDER),
        spec.preferred: list_if(situation.is_preferred, OTHER),
    }
    arguments = {"n": situation.candidate, "offset": Fraction(2 if situation.is_late else 0)}
    calls: list[Proposal] = [(action, arguments) for action in ("start", *actions)]
    return Run.of(spec.coordinated_election, state, calls)


def _describe_lease(old: LeaseSpec, named: str | None) -> _Situation:
    candidate = OTHER if named and named != old.holder_identity else HOLDER
    return _Situation(candidate, bool(old.holder_identity) or not named, bool(old.preferred_holder))


def _measure_remaining(old: LeaseSpec, new: LeaseSpec) -> int:
    """The time of a grant is that of the server's clock, after it has compared the old one with that."""
    passed_s = measure_seconds_between(old.renew_time or "", new.renew_time or "")
    if not old.holder_identity or passed_s is None:
        return 0
    return max((old.lease_duration_seconds or 0) - floor(passed_s), 0)


def _get_record(lease: LeaseSpec) -> tuple[str | None, ...]:
    return lease.holder_identity, lease.renew_time, lease.preferred_holder


class _Grants(Rule):
    """Compares each version of a coordinated Lease with the one that it has replaced."""

    resources = ("leases", "leasecandidates")
    on_heartbeat = ""

    def __init__(self, score: Score, shared: Shared) -> None:
        super().__init__(shared)
        self._score = score
        self._judge = Judge(score, self.history)
        self._pings: dict[str, _Ping] = {}
        """By the name of a LeaseCandidate, the ping that is its latest version."""

    def changed(self, version: Version, known: Version | None) -> None:
        if version.life.resource == "leasecandidates":
            self._take_candidacy(version)
            return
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
        if (new.strategy if new.holder_identity else old.strategy) != STRATEGY or _get_record(old) == _get_record(new):
            return
        product = self._get_product(write)
        what = f"{product} writes {version.what} for {new.preferred_holder or new.holder_identity}"
        evidence = [(known.place, f"{old.holder_identity} has it since {old.renew_time}")] if known else []
        suspicion = Suspicion(write.place, version.life, what, evidence)
        if product == API_SERVER:
            self._check_choice(old, new, write, suspicion)
        elif write.verb != "update" or product in NO_ELECTORS:
            self._score.omit("a client that is no elector has written a Lease")
        elif new.holder_identity:
            self._check_renewal(old, new, write, suspicion)
        else:
            self._check_release(old, write, suspicion._replace(what=f"{product} releases {version.what}"))

    def responded(self, outcome: Outcome, window: Window) -> None:
        """Take a renewal that has failed. After a timeout, a later read may show that it was applied."""
        request = outcome.request
        if outcome.resource != "leases" or request.verb != "update" or self._get_product(request) in (API_SERVER, *NO_ELECTORS):
            return
        try:
            sent = _decode_lease(outcome.sent).spec
        except DECODING_ERRORS:  # The audit policy may omit the body, and an invalid one may be why it has failed.
            return
        if sent.strategy != STRATEGY or not sent.holder_identity:
            return
        if outcome.result in (facts.CONFLICT, facts.REJECTED):
            self._judge.check([_explain(_Situation(), "read")], writes=0)
        if outcome.result != facts.UNKNOWN:
            return
        for before, version in pairwise(self.history.list_versions_since("leases", outcome.name, window.first)):
            is_applied = not version.write and isinstance(version.object, Lease) and version.object.spec == sent
            if is_applied and before.at == request.expected and isinstance(before.object, Lease):
                situation = _describe_lease(before.object.spec, sent.holder_identity)
                what = f"{self._get_product(request)} writes {version.what} for {sent.holder_identity}"
                self._check([_explain(situation, "renew_unanswered")], Suspicion(request.place, version.life, what))

    def retired(self, life: Life) -> None:
        if life.resource == "leasecandidates":
            self._pings.pop(life.name, None)

    def end(self) -> None:
        self._judge.conclude()

    def _get_product(self, request: Request) -> str:
        return self.processes.actors[request.actor].product

    def _take_candidacy(self, version: Version) -> None:
        """An API server updates a LeaseCandidate only to ping it."""
        ping = self._pings.pop(version.life.name, None)
        write = version.write
        if write is None or write.verb != "update":
            return
        if self._get_product(write) == API_SERVER:
            self._pings[version.life.name] = _Ping(version, write)
        elif ping and write.expected == ping.version.at:
            ping.response = write
            if write.began - ping.write.ended > PING_S:
                self._judge.check([_explain(_Situation(), "miss_ping", "acknowledge")], writes=0)

    def _check(self, runs: Iterable[Run], suspicion: Suspicion) -> None:
        if error := self._judge.check(runs):
            if error.guard == "clock_is_close":
                suspicion = suspicion._replace(hypothesis=_name_hypothesis(spec.CLOCKS))
            self._judge.suspect(error, suspicion)

    def _check_renewal(self, old: LeaseSpec, new: LeaseSpec, write: Request, suspicion: Suspicion) -> None:
        """A response may not have reached its sender."""
        age_s = measure_seconds_between(new.renew_time or "", format_timestamp(write.ended))
        situation = _describe_lease(old, new.holder_identity)._replace(is_late=(age_s or 0) >= (new.lease_duration_seconds or 0))
        self._check([_explain(situation, "renew"), _explain(situation, "renew_unanswered")], suspicion)

    def _check_release(self, old: LeaseSpec, write: Request, suspicion: Suspicion) -> None:
        """Only its renewals tell which process the holder is. A former leader that still releases is client-go's known flaw."""
        lease = suspicion.about.name
        holder = old.holder_identity or ""
        writers = self.processes.holders.get(lease, {}).get(holder, ())
        has_renewed = any(self.processes.actors[actor].product != API_SERVER for actor in writers)
        role = self.processes.find_role(write.actor, lease)
        own = role.identities if role else frozenset()
        situation = _describe_lease(old, None)._replace(candidate=OTHER if has_renewed and holder not in own else HOLDER)
        if own:
            suspicion = suspicion._replace(hypothesis=_name_hypothesis(CHECKS_HOLDER))
        self._check([_explain(situation, "release")], suspicion)

    def _check_choice(self, old: LeaseSpec, new: LeaseSpec, write: Request, suspicion: Suspicion) -> None:
        """The logs may lack the response to a ping. So only a later response proves that the named candidate was silent."""
        if (new.holder_identity, new.renew_time) == (old.holder_identity, old.renew_time):
            action = "prefer"
            named = new.preferred_holder
            situation = _describe_lease(old, named)
        else:
            action = "grant"
            named = new.holder_identity
            situation = _describe_lease(old, named)._replace(remaining_s=_measure_remaining(old, new))
        runs = [_explain(situation, action)]
        ping = self._pings.get(f"{suspicion.about.name.partition('/')[0]}/{named}")
        is_silent = ping is not None and write.began - ping.write.ended > PING_S and not self._judge.find_error(runs)
        if ping and is_silent and (error := self._judge.find_error([_explain(situation, "miss_ping", action)])):

            def is_proven() -> bool:
                return ping.response is not None and self.clocks.precedes(write, ping.response)

            evidence = [(ping.write.place, f"{named} is pinged, and has not responded since")]
            self._judge.suspect(error, suspicion._replace(evidence=evidence, is_proven=is_proven, lack=NO_RESPONSE))
        else:
            self._check(runs, suspicion)


def _name_hypothesis(hypothesis: Hypothesis) -> str:
    return f"that {hypothesis.sentence} ({hypothesis.name})"


ORACLES = (VersionOracle("coordinated_election", _Grants, NEEDS, CHOICES),)
