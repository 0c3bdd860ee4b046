"""Follows the leader election of the replicas in one test, and decides when a lock changes hands.

The replicas campaign with their own code. The harness only makes that repeatable and fast:

- A lock expires when the test wants a takeover, and not after its duration.
- A standby's read of the lock is *postponed*, so that it can be served at that moment, instead of a retry period later.
- Only the replica that the test has appointed gets the lock. The write of any other one fails.

What a replica does against the rules of an election is kept as a `Breach`, which leadership.py turns into a finding.

An elector that ignores an empty holder, and waits by its own clock, makes these tests slower.

A busy machine can still keep a leader from renewing a short Lease. If a leader exits although no fault has cut it off, and its
Lease has just gone without a renewal for two thirds of its duration, the test is repeated. If that happens in three tries, the
result is `UNKNOWN`.
"""

import asyncio
from collections.abc import Callable
from typing import NamedTuple

from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster
from kubeproof.conformance.operators.harness.control_plane.endpoint import Call
from kubeproof.conformance.operators.harness.control_plane.locks import read_election_record, read_lock, read_lock_for_life
from kubeproof.conformance.operators.harness.control_plane.server import LEASES, derive_object_key, only_updates_times
from kubeproof.conformance.operators.harness.inputs import OF_LEADERSHIP, OperatorTest
from kubeproof.conformance.operators.harness.record import Breach, BreachCause, Key, Lock, RecordedWrite, Term
from kubeproof.conformance.operators.harness.replicas.replica import CAMPAIGNS, LEADS, Replica
from kubeproof.conformance.operators.harness.timeline.log import Log
from kubeproof.conformance.operators.harness.timing.points import make_stable_name
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_object_name
from kubeproof.conformance.systems.kubernetes.objects.writes import Write

USUAL_DURATION_S = 15
"""The duration of a lock that states none."""
POSTPONED_SHARE = 0.2
"""A read waits for at most this share of the lock's duration. At its usual timers, client-go gives it a third."""
SHORT_DURATION_S = 60
"""With a lock of up to this duration, a test about leadership can afford to wait for a retry period."""
DEADLINE_SHARE = 2 / 3
"""A renewal is overdue after this share of the lock's duration, as with the usual timers of client-go."""


class _Read(NamedTuple):
    """A postponed read of a lock."""

    replica: Replica
    serve: Callable[[], None]
    timer: asyncio.TimerHandle


class Election:
    """The locks of the replicas, and their holders."""

    def __init__(self, test: OperatorTest, cluster: Cluster, log: Log) -> None:
        self._test = test
        self._cluster = cluster
        self._log = log
        self._holders: dict[Key, Replica | None] = {}
        """The contested locks."""
        self._renewals: dict[Key, float] = {}
        self._intervals_s: dict[Key, float] = {}
        """The time between the last two writes of each lock in the present term."""
        self._postponed: dict[Call, _Read] = {}
        self._breaches: dict[tuple[BreachCause, str], Breach] = {}
        self._own_locks: dict[Replica, Lock] = {}
        """The locks that standbys have taken, and that no leader has held."""
        self.postpones = all(fault.kind != "standby" for fault in test.faults)
        self.locks: dict[Key, Lock] = {}
        """All locks that leaders have acquired, as they have last written them."""
        self.terms: list[Term] = []
        self.abandoned: set[Key] = set()
        """The locks for life that have stayed with an evicted pod."""

    @property
    def breaches(self) -> tuple[Breach, ...]:
        """The first breach with each cause and resource."""
        return tuple(self._breaches.values())

    @property
    def contested(self) -> list[Lock]:
        """The locks for which the replicas compete."""
        return [self.locks[key] for key in self._holders]

    @property
    def longest(self) -> Lock | None:
        """The contested lock that lasts longest. Messages name it for all."""
        return max(self.contested, key=lambda lock: lock.duration_s, default=None)

    @property
    def renewed_at(self) -> float:
        """The real time of the last write of a contested lock."""
        return max(self._renewals.values(), default=0.0)

    def is_holder(self, replica: Replica) -> bool:
        """Whether a replica has acquired a contested lock that has neither been released nor expired since."""
        return replica in self._holders.values()

    def has_missed_renewal(self, replica: Replica) -> bool:
        """Whether a renewal of a replica is overdue, or its last one was. That may have arrived after it had given up."""
        now = self._cluster.wall.read()
        return any(
            0 < DEADLINE_SHARE * lock.duration_s < max(now - self._renewals[lock.key], self._intervals_s[lock.key])
            for lock in self.contested
            if self._holders[lock.key] is replica
        )

    def is_blocked(self, replica: Replica) -> bool:
        """Whether another replica has a contested lock."""
        return any(holder not in (None, replica) for holder in self._holders.values())

    def find_own_lock(self, replica: Replica) -> Lock | None:
        """Return the lock with which a standby has elected itself, if it has not requested the leader's."""
        return None if CAMPAIGNS in replica.milestones else self._own_locks.get(replica)

    def note_breach(self, cause: BreachCause, replica: Replica, action: str, resource: str = "") -> None:
        """Keep what a replica has done wrong, unless it is of the older version. The `action` follows its name in a sentence."""
        if not replica.is_older and (cause, resource) not in self._breaches:
            message = f"{self._log.name(replica)} {action}"
            self._breaches[cause, resource] = Breach(cause, message, self._cluster.step, resource)
            self._log.note("violation", message, replica)

    # ---- reads

    def list_requested(self, call: Call) -> list[Lock]:
        """Return the contested locks that a request is about."""
        attributes = call.attributes
        # A creation, a list and a watch have no name in their paths.
        has_no_name = call.resource == LEASES and not attributes.name
        return [
            lock
            for lock in self.contested
            if (call.resource, attributes.namespace) == lock.key[:2] and (has_no_name or attributes.name == lock.key.name)
        ]

    def receive(self, replica: Replica, call: Call, serve: Callable[[], None]) -> bool:
        """Note a request that has just arrived, and return whether it is postponed. If so, `serve` is called later."""
        if LEADS in replica.milestones or call.attributes.verb == "create" or not (locks := self.list_requested(call)):
            return False  # A creation may be that of another lock.
        is_first = CAMPAIGNS not in replica.milestones
        replica.milestones.add(CAMPAIGNS)
        if call.attributes.verb != "get" or not self._must_wait(replica, locks[0], is_first=is_first):
            return False
        delay_s = POSTPONED_SHARE * (locks[0].duration_s or USUAL_DURATION_S)
        self._postponed[call] = _Read(replica, serve, asyncio.get_running_loop().call_later(delay_s, self._resume, call))
        return True

    def is_postponing(self, replica: Replica) -> bool:
        """Whether a read of a replica is waiting."""
        return any(read.replica is replica for read in self._postponed.values())

    def _must_wait(self, replica: Replica, lock: Lock, *, is_first: bool) -> bool:
        if not self.postpones or replica.role == "former" or replica.is_paused:
            return False
        if replica.role == "leader" and not self.is_blocked(replica):
            return False
        if lock.duration_s and lock.holder == replica.host_name:  # It has restarted, and can renew the lock of its pod.
            return False
        is_about_leadership = any(fault.kind in OF_LEADERSHIP for fault in self._test.faults)
        # In these tests a standby must have observed another leader, since a program may act on that.
        return not (is_first and is_about_leadership and lock.duration_s <= SHORT_DURATION_S)

    def _resume(self, call: Call) -> None:
        read = self._postponed.pop(call)
        read.timer.cancel()
        if not read.replica.is_killed:
            read.serve()

    # ---- takeovers

    def expire(self, successor: Replica) -> None:
        """Let the locks of all other replicas expire, and serve the reads that this one has sent."""
        foreign = {key for key, holder in self._holders.items() if holder not in (None, successor)}
        if any(fault.is_evicted for fault in self._test.faults):
            self._abandon(foreign)
        for holder in dict.fromkeys(self._holders[key] for key in sorted(foreign)):
            assert holder
            ending = "is deleted with its pod" if self.longest and self.longest.is_for_life else "expires"
            if self.abandoned:
                ending = "stays with its evicted pod"
            self._log.note_role(holder, f"{self.longest} of {self._log.name(holder)} {ending}", "runs")
        self._cluster.release_locks(foreign - self.abandoned)
        self._holders |= dict.fromkeys(foreign)
        for call in [call for call, read in self._postponed.items() if read.replica is successor]:
            self._resume(call)

    def _abandon(self, keys: set[Key]) -> None:
        """Evict the pods that hold these locks for life. A Pod of the plan stays as it is, since states are compared."""
        for key in sorted(keys):
            lock = self.locks[key]
            if lock.is_for_life and Key("pods", key.namespace, lock.holder) in self._cluster.own_pods:
                self._cluster.evict_own_pod(key.namespace, lock.holder)
                self.abandoned.add(key)

    def pass_on(self, successor: Replica) -> None:
        """Give a new leader the locks that its pod already holds for life, as after a restart. It does not write them again."""
        held = [lock for lock in self.contested if self._holders[lock.key]]
        for lock in filter(None, (*held, self._own_locks.get(successor))):
            if lock.is_for_life and lock.holder == successor.pod_name:
                self.locks[lock.key] = lock
                self._note_holder(successor, lock)

    # ---- writes

    def admit(self, replica: Replica, write: Write) -> bool:
        """Note a write of a lock that is about to happen, and return whether it may take effect."""
        key = derive_object_key(write)
        if replica.role == "leader":
            self._note_leader_write(replica, key, write)
            return True
        if key not in self._holders:
            if (lock := self._read_lock(write, 0)) and not lock.is_personal:
                self._own_locks.setdefault(replica, lock)
            return True
        holder = self._holders[key]
        if holder is replica:
            return replica.role == "former"
        if write.old and write.new and read_election_record(write.old) == read_election_record(write.new):
            return True
        lock = self.locks[key]
        # A candidate may time a lock by its renewTime, which is older than the write. So only the first half is certain.
        is_valid = not lock.duration_s or self._cluster.wall.read() < self._renewals[key] + lock.duration_s / 2
        if holder and is_valid and not holder.is_killed:
            self._note_intrusion(replica, holder, lock, self._read_lock(write, 0))
        replica.may_exit = True
        return False

    def _read_lock(self, write: Write, step: int) -> Lock | None:
        for_life = write.new and read_lock_for_life(derive_object_key(write), write.new, self._cluster.pod_names, step)
        return for_life or read_lock(write, step)

    def _note_leader_write(self, replica: Replica, key: Key, write: Write) -> None:
        # A newer version may have another lock than its predecessor.
        is_electing = not replica.milestones & {LEADS, CAMPAIGNS} and any(lock.step == 0 for lock in self.locks.values())
        is_at_start = self._cluster.step == 0 or is_electing
        earlier = self.locks.get(key)
        lock = self._read_lock(write, earlier.step if earlier else 0 if is_at_start else self._cluster.step)
        if lock:
            self.locks[key] = lock
        if lock and lock.is_contested:
            self._note_holder(replica, lock)
        elif self._holders.get(key) is replica:
            self._holders[key] = None
            self._log.note_role(replica, f"{self._log.name(replica)} releases {self.locks[key]}", "runs")
        elif is_at_start:
            replica.milestones.add(LEADS)

    def _note_holder(self, replica: Replica, lock: Lock) -> None:
        now = self._cluster.wall.read()
        is_renewal = self._holders.get(lock.key) is replica and LEADS in replica.milestones
        self._intervals_s[lock.key] = now - self._renewals[lock.key] if is_renewal else 0
        if not self.is_holder(replica) or LEADS not in replica.milestones:
            self.terms.append(Term(replica.number, lock, self._cluster.step, len(self._cluster.writes), replica.is_waiting))
            self._log.note_role(replica, f"{self._log.name(replica)} acquires {lock}", "leads")
        self._holders[lock.key] = replica
        self._renewals[lock.key] = now
        replica.milestones.add(LEADS)
        replica.is_waiting = replica.may_exit = False

    def _note_intrusion(self, replica: Replica, holder: Replica, lock: Lock, written: Lock | None) -> None:
        rival = self._log.name(holder)
        if written is None:
            if replica.role == "standby":  # client-go lets a former leader do that (findings/client-go-leader-election.md).
                self.note_breach("foreign-release", replica, f"tries to release {lock}, although {rival} holds it")
        elif written.holder == lock.holder:
            self.note_breach("same-identity", replica, f"tries to renew {lock} of {rival}, since both have the same identity")
        else:
            self.note_breach("early-takeover", replica, f"tries to take {lock}, although {rival} has just renewed it")

    def check_write(self, replica: Replica, write: RecordedWrite) -> None:
        """Check a write of any other object. A webhook may write on each replica, and so may a standby that is starting."""
        if self._cluster.handler.is_waiting or only_updates_times(write.old, write.new) or not (lock := self.longest):
            return
        value = write.new or write.old or {}
        namespace, _, name = make_stable_name(value["metadata"]).rpartition("/")
        target = format_object_name(value["kind"], name, namespace)
        if replica.role == "standby" and replica.is_waiting:
            self.note_breach("standby-writes", replica, f"writes {target}, although it does not hold {lock}", write.key.resource)
        elif replica.role == "leader" and replica.is_stopping and not self.is_holder(replica):
            self.note_breach("early-release", replica, f"writes {target} after it has released {lock}", write.key.resource)
