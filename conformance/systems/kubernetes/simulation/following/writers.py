"""Gives each write of a simulated cluster to the oracles of the scheduler's and the controllers' specifications.

These are the oracles of `kubeproof check --spec` (logs/specifications/), on a history that lacks nothing: it has each write in
etcd's order, with the process that has sent it. As in logs, a cache may have any earlier version of an object, but its owner must
account for its own writes. Here these are exactly the writes of which the process knew the success when it sent the next one.
Where the release does not wait for its own writes, that explains a write only if the watch had not delivered them.

The oracles of versions are left out. Apart from those of NOT_FOLLOWED, they check the API server, as store.py does.
"""

from bisect import bisect_right
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cache
from itertools import count
from math import inf

from kubeproof.conformance.refinement.judge import StepChecker
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import Audited
from kubeproof.conformance.systems.kubernetes.logs.history.gaps import Reading, RecordedStore
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import WriteOracle
from kubeproof.conformance.systems.kubernetes.logs.specifications.registry import OF_VERSIONS, OF_WRITES
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, name
from kubeproof.conformance.systems.kubernetes.objects.history import Flags, History
from kubeproof.conformance.systems.kubernetes.objects.sentences import compose_sentence, describe_object_change
from kubeproof.conformance.systems.kubernetes.objects.states import Version
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.real_writes import deciding
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import Decision, make_step_checker
from kubeproof.conformance.systems.kubernetes.simulation.following.tally import Tally
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.sim.world import World
from kubeproof.models import catalogue

OF_API_SERVERS = ("api", "admission", "conditional_binding", "coordinated_election", "end_to_end")
"""The specifications that are about no scheduler or controller."""
ORACLES = [oracle for oracle in OF_WRITES if oracle.name not in OF_API_SERVERS]
NOT_FOLLOWED = {oracle.name for oracle in OF_VERSIONS} - {oracle.name for oracle in ORACLES} - {*OF_API_SERVERS}
UNOBSERVED = {oracle.name: oracle.unobserved for oracle in deciding.ORACLES}
"""By specification, the kinds of which the release may miss its own writes, each with the hypothesis that excludes that."""
CACHED_DECISIONS = 5000
_DECISIONS = count(1)


class _CompleteStore(RecordedStore):
    def _has_all(self, _kind: str, _index: str, _value: str) -> bool:
        return True


@dataclass(slots=True)
class _Sent:
    """A write request of a client. Its times are positions in the order of all requests and responses."""

    request: Request
    client: str
    process: str
    sent_at: int
    cached: Mapping[str, int]
    """By kind, the last revision that its sender's watch had delivered when the work started."""
    succeeded_at: float = inf
    versions: list[Version] = field(default_factory=list)


class Writers:
    """Checks each write when etcd first applies it."""

    def __init__(self, world: World, flags: Flags) -> None:
        self._store = _CompleteStore(Audited())
        self._history = History(flags=flags, store=self._store)
        self.tallies = {oracle.name: Tally(oracle.name, oracle.needs, world) for oracle in ORACLES}
        self._position = 0
        self._requests: dict[int, _Sent] = {}
        """By the id of the request."""
        self._successes: list[_Sent] = []
        self._versions: list[Version] = []
        self._seen: dict[str, dict[str, int]] = {}
        self._cached: dict[str, Mapping[str, int]] = {}

    def see(self, process: str, kind: str, value: Object) -> None:
        """Note the last of some events that a watch has delivered."""
        if process and (version := at(value, "metadata", "resourceVersion")):
            self._seen.setdefault(process, {})[kind] = int(version)

    def list_again(self, process: str, kind: str, listed: Object) -> None:
        """Note a list. If an informer has got it from a server that lags, its cache goes back."""
        seen = self._seen.get(process, {})
        if kind in seen:
            seen[kind] = min(seen[kind], int(at(listed, "metadata", "resourceVersion") or 0))

    def start_work(self, process: str) -> None:
        """Note that a process starts to work with the events so far."""
        if process in self._seen:
            self._cached[process] = dict(self._seen[process])

    def send(self, client: str, process: str, request: Request) -> None:
        """Note a write request. `process` is the identity of its sender, if that is elected."""
        self._position += 1
        self._requests[id(request)] = _Sent(request, client, process, self._position, self._cached.get(process, {}))

    def succeed(self, request: Request) -> None:
        """Note that the sender of a write request learns of its success."""
        if sent := self._requests.get(id(request)):
            self._position += 1
            sent.succeeded_at = self._position
            self._successes.append(sent)
            _mark(sent.versions, is_acknowledged=True)

    def apply(self, write: Write) -> None:
        """Check the next write."""
        sent = self._requests.get(id(write.request)) or _Sent(write.request, "", "", self._position, {})
        write = write._replace(process=sent.process)
        self._history.now = write.time
        version = self._history.add(write)
        self._versions.append(version)
        if write.creates:
            self._store.note_creation(write)
        if oracles := _select_oracles(write.kind, write.actor, write.change):
            later = self._list_successes_after(sent.sent_at)  # A request may be applied long after its sender has given up.
            _mark(later, is_acknowledged=False)
            for oracle in oracles:
                if decision := self._decide(oracle, write, sent):
                    self._count(oracle, decision, write, sent.client)
            _mark(later, is_acknowledged=True)
        sent.versions.append(version)
        _mark([version], is_acknowledged=sent.succeeded_at < inf)

    def _decide(self, oracle: WriteOracle, write: Write, sent: _Sent) -> Decision | None:
        def decide() -> Decision | None:
            self._store.reading = Reading(0, oracle.monotone)
            return oracle.decide(_get_checker(oracle.name), write, self._history)

        unobserved = UNOBSERVED.get(oracle.name, {})
        # With a later `read`, the oracle assumes of no own write that the cache lacks it.
        self._history.read = self._history.count if unobserved else 0
        decision = decide()
        for kind, hypothesis in unobserved.items():
            if decision and decision.rejection:
                first = bisect_right(self._versions, sent.cached.get(kind, 0), key=lambda version: version.write.revision)
                missed = [each for each in self._versions[first:-1] if each.write.kind == kind and each.write.is_acknowledged]
                _mark(missed, is_acknowledged=False)
                if not (decide() or Decision()).rejection:
                    decision = decision._replace(hypothesis=hypothesis)
                _mark(missed, is_acknowledged=True)
        return decision

    def _list_successes_after(self, position: int) -> list[Version]:
        found = []
        for sent in reversed(self._successes):
            if sent.succeeded_at < position:
                break
            found += sent.versions
        return found

    def _count(self, oracle: WriteOracle, decision: Decision, write: Write, client: str) -> None:
        tally = self.tallies[oracle.name]
        error = decision.rejection
        if error is None and not decision.caveat:
            tally.accepted += decision.could_fail
            return
        sender = f"{write.actor} of {client}" if write.process and not client.startswith(write.actor) else client or "a client"
        what = compose_sentence(sender, [describe_object_change(write.old, write.new)])
        if error is None or decision.caveat:
            tally.omit(what, decision.caveat)
            return
        specification = catalogue.load(oracle.name)
        named = (each for each in specification.list_own_hypotheses() if each.name == decision.hypothesis)
        if assumed := specification.find_hypothesis(error.reason) or next(named, None):
            tally.omit(what, f"the specification assumes that {assumed.sentence} ({assumed.name})")
        elif decision.doubt:
            tally.doubt(what, error, decision.doubt)
        else:
            tally.reject(what, error, name(write.value))

    def build_account(self) -> Account:
        """Return the result so far."""
        account = Account(outside=dict.fromkeys(sorted(NOT_FOLLOWED), "only `kubeproof check --spec` follows it, in the trace"))
        for tally in self.tallies.values():
            account.extend(tally.build_account())
        return account


def _get_checker(specification: str) -> StepChecker:
    """Return a checker that the runs of a process share, as most steps recur. It keeps all states, so it is replaced at times."""
    if next(_DECISIONS) % CACHED_DECISIONS == 0:
        _make_checker.cache_clear()
    return _make_checker(specification)


@cache
def _make_checker(specification: str) -> StepChecker:
    return make_step_checker(catalogue.load(specification))


@cache
def _select_oracles(kind: str, actor: str, change: str) -> list[WriteOracle]:
    """Return the oracles that decide about such a write. One that names no kinds, actors or changes takes all."""
    return [
        oracle
        for oracle in ORACLES
        if kind in (oracle.kinds or [kind]) and actor in (oracle.actors or [actor]) and change in (oracle.changes or [change])
    ]


def _mark(versions: list[Version], *, is_acknowledged: bool) -> None:
    for version in versions:
        version.write = version.write._replace(is_acknowledged=is_acknowledged)
