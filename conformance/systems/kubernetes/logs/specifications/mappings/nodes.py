"""Maps the Leases of nodes, and the writes that declare a node unreachable, to models/nodes.py."""

from collections import defaultdict, deque
from collections.abc import Iterator
from fractions import Fraction
from functools import partial
from math import ceil
from typing import Any, NamedTuple

from kubeproof.conformance.run.results.findings import Excuse
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Request
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import IN_NODE_LEASES, Lease, Node
from kubeproof.conformance.systems.kubernetes.logs.history.history import Life, Version
from kubeproof.conformance.systems.kubernetes.logs.history.tallies import LONGEST_LAG_S
from kubeproof.conformance.systems.kubernetes.logs.rules.evictions import UNREACHABLE, is_overdue
from kubeproof.conformance.systems.kubernetes.logs.rules.hazards import TOLERATED, UNFENCED
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.judge import Judge, Suspicion
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.runs import Run
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import VersionOracle
from kubeproof.conformance.systems.kubernetes.logs.specifications.score import Score
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.rules.nodes import NODE_CONTROLLER
from kubeproof.models import nodes as spec

SHORT_GRACE_S = 25
"""This is half the default of --node-monitor-grace-period, which no log has. A kubelet renews twice within it."""
CHOICES = (
    f"the grace period may be as short as {SHORT_GRACE_S} s (--node-monitor-grace-period), or shorter still if a Lease "
    "expires or its renewal is overdue before that; the controller may also have missed a node's last renewal"
)
NEEDS = "a node that is declared unreachable, after two renewals of its Lease with their bodies"


def _explain(grace_s: int, first_age_s: int, last_age_s: int) -> Iterator[Run]:
    """Yield the runs in which the controller has observed the first of the last two renewals, and neither."""
    lengths = [Fraction(seconds) for seconds in (grace_s, first_age_s - last_age_s, last_age_s)]
    state: Tuples = {
        spec.grace.symbol: [(Fraction(grace_s),)],
        spec.delay.symbol: [(Fraction(last_age_s),)],
        spec.node: [("first", "node"), ("last", "node")],
        spec.length: [*enumerate(lengths)],
    }
    first: list[Proposal] = [("start", {}), ("time_passes", {"p": 0}), ("renew", {"r": "first"})]
    rest: list[Proposal] = [("time_passes", {"p": 1}), ("renew", {"r": "last"}), ("time_passes", {"p": 2})]
    yield Run.of(spec.nodes, state, [*first, ("observe", {"r": "first"}), *rest, ("evict", {"n": "node"})])
    yield Run.of(spec.nodes, state, [*first, *rest, ("evict", {"n": "node"})])


def _is_unreachable(version: Version | None) -> bool:
    """Whether a node has the condition or the taint for that."""
    node = version.object if version else None
    if not isinstance(node, Node):
        return False
    is_unknown = any((each.type, each.status) == ("Ready", "Unknown") for each in node.status.conditions or ())
    return is_unknown or any((each.key, each.effect) == (UNREACHABLE, "NoExecute") for each in node.spec.taints or ())


class _Renewal(NamedTuple):
    """It `is_set_back` if an earlier version of the Lease had a renewTime that was as late."""

    write: Request
    duration_s: int
    is_set_back: bool


class _Heartbeats(Rule):
    """A renewal that the logs lack can only make a node seem more silent."""

    resources = ("leases", "nodes")

    def __init__(self, score: Score, shared: Shared) -> None:
        super().__init__(shared)
        self._judge = Judge(score, self.history)
        self._renewals: defaultdict[str, deque[_Renewal]] = defaultdict(partial(deque, maxlen=2))
        """By node, the last two renewals."""
        self._latest_times: dict[str, str] = {}
        """By node, the latest renewTime so far. The controller remembers it for as long as the node exists."""
        self._unreachable: dict[Life, float] = {}
        """When each node was last seen as unreachable. Its taint may follow from a cache that still has that."""

    def changed(self, version: Version, known: Version | None) -> None:
        life = version.life
        write = version.write
        if type(version.object) is Lease:
            if life.name.startswith(IN_NODE_LEASES):
                self._take_lease(version, version.object, known)
            return
        if _is_unreachable(known):
            self._unreachable[life] = self.clocks.now
        elif known and write and write.sender == NODE_CONTROLLER and _is_unreachable(version):
            is_cached = write.began - self._unreachable.get(life, 0) < LONGEST_LAG_S
            if write.subresource == "status" or (version.is_direct and not is_cached):
                self._check(version, write)

    def retired(self, life: Life) -> None:
        self._unreachable.pop(life, None)
        if life.resource == "leases":
            self._renewals.pop(life.name, None)
        else:
            self._latest_times.pop(IN_NODE_LEASES + life.name[1:], None)

    def end(self) -> None:
        self._judge.conclude()

    def _take_lease(self, version: Version, lease: Lease, known: Version | None) -> None:
        name = version.life.name
        time = lease.spec.renew_time or ""
        latest = self._latest_times.get(name, "")
        self._latest_times[name] = max(latest, time)
        if version.write is not None and _is_later(lease, known):
            self._renewals[name].append(_Renewal(version.write, lease.spec.lease_duration_seconds or 0, time <= latest))

    def _check(self, version: Version, write: Request) -> None:
        renewals = self._renewals.get(IN_NODE_LEASES + version.life.name[1:], deque())
        if len(renewals) < 2:
            return
        (first, duration_s, is_set_back), (last, _, _) = renewals
        grace_s = min(duration_s, SHORT_GRACE_S)
        if grace_s <= 0:
            return
        first_age_s = max(ceil(write.ended - first.began + self.clocks.compute_margin(first.clock, write.clock)), 1)
        last_age_s = min(max(ceil(write.ended - last.began), 0), first_age_s - 1)
        if is_overdue(write.ended - last.began, duration_s):
            grace_s = min(grace_s, first_age_s)
        if error := self._judge.check(_explain(grace_s, first_age_s, last_age_s)):
            what = f"{write.sender} declares {version.what} unreachable {write.ended - last.began:.0f} s after a renewal"
            evidence = [(first.place, "it renews its Lease"), (last.place, "it renews its Lease again")]
            evidence.append((write.place, f"this is wrong unless --node-monitor-grace-period is less than {grace_s} s"))

            def is_proven() -> bool:
                return write.ended - first.began + self.clocks.compute_margin(first.clock, write.clock) < grace_s

            excuse = partial(self._find_former_leader, write)
            suspicion = Suspicion(write.place, version.life, what, evidence, is_proven, find_excuse=excuse)
            self._judge.suspect(error, suspicion._replace(hypothesis="later_renewals") if is_set_back else suspicion)

    def _find_former_leader(self, write: Request) -> Excuse[Any] | None:
        """Excuse the write of a leader that was paused until it had lost its Lease, and has taken that time for silence."""
        process = self.processes.actors[write.actor].process
        for leader in self.unfenced.values():
            is_then = min(leader.writes).time - CLOCKS_DIFFER_S <= write.ended <= leader.latest + CLOCKS_DIFFER_S
            if leader.process == process and is_then:
                return TOLERATED[UNFENCED]
        return None


def _is_later(lease: Lease, known: Version | None) -> bool:
    """Whether a version of a Lease is a renewal. The controller ignores one whose time has not advanced."""
    earlier = known.object.spec.renew_time if known and isinstance(known.object, Lease) else None
    return (lease.spec.renew_time or "") > (earlier or "")


ORACLES = (VersionOracle("nodes", _Heartbeats, NEEDS, CHOICES),)
