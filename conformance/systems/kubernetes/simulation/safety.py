"""The safety monitor of a cluster simulation: checks the rules of rules/ on each committed write and cloud call.

The rules need a single history of writes, each with the request that caused it. But a simulated cluster has several API servers
and etcd members, and requests can time out. So the monitor notes each transaction that an API server proposes, and matches it
with the change when the first etcd member applies that.

It also tells the rules how stale a cache and how skewed a clock may be, so that they tolerate what the faults explain.
"""

from bisect import bisect_right
from collections.abc import Callable, Mapping, Sequence
from itertools import pairwise
from math import inf

from kubeproof.conformance.run.results.findings import AnyFinding
from kubeproof.conformance.systems.kubernetes.in_process.events import Decoder
from kubeproof.conformance.systems.kubernetes.in_process.server import OWN
from kubeproof.conformance.systems.kubernetes.objects.fields import at, name
from kubeproof.conformance.systems.kubernetes.objects.history import Flags, History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.checker import (
    Checker,
    describe,
    is_violated,
    load_all_rules,
    select_rules_with,
)
from kubeproof.conformance.systems.kubernetes.rules.rule import BODIES, CLOUD, FLAGS, REFERENCE, Check, Mismatch
from kubeproof.conformance.systems.kubernetes.simulation.broken import PropertyViolated, find_printed_id
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.cloud.cloud import Cloud, State
from kubeproof.impl.control_plane.cluster import Cluster
from kubeproof.impl.control_plane.messages import Call
from kubeproof.impl.control_plane.program import TIMEOUT_S, get_request_timeout
from kubeproof.impl.node.machine import POD_ADDRESSES
from kubeproof.impl.store.mvcc import Store
from kubeproof.impl.store.records import Event, EventType, KeyValue, is_tombstone
from kubeproof.impl.store.requests import PutRequest, TxnRequest

RULES = select_rules_with(CLOUD, FLAGS, BODIES, REFERENCE)
LAG_S = 60
"""No fault delays a cache for longer."""
FRESH_S = 11
"""How long a leader may act on what it has read: 7 s, plus a request timeout."""
CLOUD_LAG_S = 31
"""The same for a read of the cloud, which may already be 20 s old."""


class Safety:
    """The monitor. `checked` has the properties that some write could have violated, `violations` the first violation of each."""

    def __init__(self, cluster: Cluster) -> None:
        schedulers = tuple(profile.scheduler_name for profile in cluster.options.flags.scheduler.profiles)
        flags = Flags(cluster.options.times.silence_s, POD_ADDRESSES, schedulers)
        self._timeout_s = get_request_timeout(cluster.connections)
        self._slack_s = self._timeout_s - TIMEOUT_S
        """How much later a write may arrive because no leader is fenced."""
        self.history = History(cluster.options.begin_s, Cloud(), flags=flags, skew_s=self._timeout_s)
        self.checker = Checker(RULES)
        self.checked: set[str] = set()
        self.violations: dict[str, PropertyViolated] = {}
        self.revision = 1
        self.applied: Callable[[KeyValue], object] = lambda _: None
        """Called with each committed change of a key."""
        self.committed: Callable[[Write, Sequence[Request]], object] = lambda *_: None
        """Called with each committed write of an object, and the requests that have proposed it."""
        self.excuses: Callable[[AnyFinding, Write], bool] = lambda *_: False
        """Whether a hazard explains that a controller's write breaks a rule. That is no violation then."""
        self._cluster = cluster
        self._decoder = Decoder()
        self._stored: dict[bytes, KeyValue] = {}
        self._proposals: dict[tuple[bytes, int, bytes], list[Request]] = {}
        """The requests that may have made a change, by its key, the revision that it replaces, and its value."""
        self.unknown: list[Request] = []
        """The requests whose outcome the leader does not know: they have timed out, or a former leader has sent them."""
        self._times: list[float] = []
        self._revisions: list[int] = []
        self._cloud_calls = 0
        self._routes_read_at = inf
        """The earliest time at which the route controller may have made its latest read, if it has made one."""
        cluster.connections.unanswered = self._take_failure
        for process in cluster.etcd:
            process.applied = self.take_store

    def take_proposal(self, call: Call, transaction: TxnRequest) -> None:
        """Note on whose behalf an API server tries to change a key."""
        for compare, change in zip(transaction.compare, transaction.success, strict=False):
            value = change.value if isinstance(change, PutRequest) else b""
            requests = self._proposals.setdefault((compare.key, compare.mod_revision, value), [])
            if all(request is not call.request for request in requests):  # One change counts once, however often it is sent.
                requests.append(call.request)
        if self._is_former_leader(call.sender):
            self.unknown.append(call.request)

    def _is_former_leader(self, sender: str) -> bool:
        for component in self._cluster.components:
            if component.name == sender and component.leads:
                lease = self.history.objects.get("leases", component.lease, "kube-system")
                return not str(at(lease, "spec", "holderIdentity")).startswith(f"{component.machine.name}_")
        return False

    def take_read(self, request: Request) -> None:
        """Note a read that has got its response."""
        if request.headers.get("user-agent", "").endswith("/route-controller"):
            self.catch_up()
            self._routes_read_at = self.history.now - self._timeout_s

    def take_store(self, store: Store) -> None:
        """Check the changes that this etcd member has applied before any other. Revisions may jump after a restore."""
        if store.revision <= self.revision and len(self._cluster.cloud.changes) == self._cloud_calls:
            return
        self.catch_up()
        for _, pair in store.history_since(max(self.revision + 1, store.compact_revision)):
            self._take_change(pair)
        self.revision = max(self.revision, store.revision)

    def catch_up(self) -> None:
        """Update the history's time and cloud state, and check the calls that the cloud has received meanwhile."""
        cluster = self._cluster
        history = self.history
        now = history.now = cluster.options.begin_s + cluster.world.now_ms / 1000
        history.forget_until(now - LAG_S - self._slack_s)
        known = history.cloud.state
        resources = cluster.cloud.state.resources
        past = known.past if resources is known.resources else (*known.past, (now, known.resources))
        history.cloud.state = State(
            resources, past=tuple([(end, old) for end, old in past if end > now - CLOUD_LAG_S - self._slack_s])
        )
        for call in cluster.cloud.changes[self._cloud_calls :]:
            history.read = bisect_right(self._times, max(self._routes_read_at, now - LAG_S - self._slack_s))
            self._note(self.checker.check_event(CLOUD, call, history))
        self._cloud_calls = len(cluster.cloud.changes)
        history.read = bisect_right(self._times, now - FRESH_S - self._slack_s)

    def find_revision(self, age_s: float) -> int:
        """Return the revision of the latest write that is at least so old."""
        count = bisect_right(self._times, self.history.now - age_s)
        return self._revisions[count - 1] if count else 0

    def take_clocks(self) -> None:
        """Update the bound on clock skew. The clocks of writer and reader may be off in opposite directions."""
        now = self._cluster.options.begin_s + self._cluster.world.now_ms / 1000
        error_s = max(abs(process.machine.wall - now) for process in self._cluster.connections.processes.values())
        self.history.skew_s = max(self.history.skew_s, self._timeout_s + 2 * error_s)

    def find_longest_gap(self) -> tuple[float, float]:
        """Return the start and the length of the longest time without a committed write, in seconds of the run."""
        begin_s = self._cluster.options.begin_s
        now = begin_s + self._cluster.world.now_ms / 1000
        gaps = ((earlier - begin_s, later - earlier) for earlier, later in pairwise([*self._times, now]))
        return max(gaps, key=lambda gap: gap[1], default=(0.0, 0.0))

    def _take_failure(self, request: Request) -> None:
        if not request.path.endswith("/binding"):  # the reference's scheduler goes on assuming such a pod
            self.unknown.append(request)
            self.history.note_failure(request)

    def _take_change(self, pair: KeyValue) -> None:
        self.applied(pair)
        previous = self._stored.pop(pair.key, None)
        if not is_tombstone(pair):
            self._stored[pair.key] = pair
        if previous:
            requests = self._proposals.pop((pair.key, previous.mod_revision, pair.value), [OWN])
        else:  # After a deletion, a late copy of this transaction would succeed again.
            requests = self._proposals.get((pair.key, 0, pair.value), [OWN])
        event = Event(EventType.DELETE if is_tombstone(pair) else EventType.PUT, pair, previous)
        write = self._decoder.decode(event, requests[0], self.history.now)
        if write is None:
            return
        if any(request is sent for request in self.unknown for sent in requests):
            write = write._replace(is_acknowledged=False)
        self.history.add(write)
        self.committed(write, requests)
        self._times.append(write.time)
        self._revisions.append(write.revision)
        self._note(self.checker.check_write(write, self.history), write)

    def _note(self, findings: Mapping[str, Check], write: Write | None = None) -> None:
        for id_, finding in findings.items():
            if finding:
                self.checked.add(find_printed_id(id_))
            elif is_violated(finding):
                names = [name(write.value)] if write else list_names(finding)
                broken = PropertyViolated(
                    find_printed_id(id_), describe(finding, write), request=write.request if write else None, names=names
                )
                if not (write and load_all_rules()[id_].actors and self.excuses(broken.finding, write)):
                    self.violations.setdefault(broken.property, broken)


def list_names(check: Check) -> list[str]:
    """Return the names of the objects that a rule has found to be wrong."""
    if not isinstance(check, Mismatch):
        return []
    return [name(value) for value in (check.about, *check.related) if value]
