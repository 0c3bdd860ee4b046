"""The moments at which a fault hurts a store, each with its reason, and with the steps that bring a member there.

A member spends nearly all its time in states from which it recovers trivially, so a kill at a random time tests little. etcd's
own robustness tests reach the other states with failpoints, which need a special build. These moments need only a released
binary, and some of them only etcd's API, so that `conform store` and `--custom-fault` can aim a user's own faults, too.
"""

import time
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext, suppress
from enum import Enum
from random import Random
from typing import NamedTuple

from kubeproof.conformance.record.etcd.client import Failed, HashRequest
from kubeproof.conformance.record.etcd.endpoint import Endpoint
from kubeproof.conformance.record.etcd.load import CATCH_UP_S, Load
from kubeproof.conformance.record.etcd.server import FILE_TOO_LARGE, Member
from kubeproof.conformance.record.etcd.traffic import SHORT_TTL_S
from kubeproof.conformance.record.etcd.watcher import Watcher
from kubeproof.conformance.record.etcd.workload import WRITES, make_conditional_write
from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.impl.etcd.requests import DefragmentRequest
from kubeproof.impl.store.requests import DeleteRangeRequest

COMPACTION_BATCH = 2
CATCH_UP_ENTRIES = 100
SMALL_LIMITS = {"snapshot-count": 100, "snapshot-catchup-entries": CATCH_UP_ENTRIES, "compaction-batch-limit": COMPACTION_BATCH}
"""With these flags, a short recording has snapshots, and compactions that take several commits."""
LOGGER = {"logger": "zap"}
"""With the default logger of 3.4, each response waits for a lock that a member holds while it reports a failed write."""
DEFAULT_CATCH_UP_ENTRIES = 5000
"""A leader keeps so many entries from before its snapshot. Before 3.5.14, no flag changes that."""
ENTRIES_IN_FLIGHT = 800
"""A paused member may find 512 messages in its socket, and the leader's snapshot may be 100 entries old."""
BURST = 200
BURST_S = 1.0
"""A burst of hashes may occupy a member for so long. Each reads the whole database."""
LINGER_S = 0.5
"""How long a member may take to acknowledge a write that has failed. A correct one never does."""
OUTRUN_S = 90.0
"""How long the peers of an absent member may accept none of the entries for its snapshot."""
ELECTION_S = 30.0
SYNC_S = 0.25
"""A member looks at the watches that are behind every 100 ms."""
COMPACTIONS = frozenset(["Compact"])


class Need(Enum):
    """What a moment needs besides etcd's API."""

    PROCESS = "a member that kubeproof has started"
    LINUX = "Linux"
    PEERS = "at least three members"
    COMPACTION = "--compact"
    STRESS = "--stress"
    """These two are a user's consent to discard the history of a running store, and to slow all its clients."""


class Aim(NamedTuple):
    """The members that a fault may hit, under a load. `process` is that of the only one, if we have started it."""

    load: Load
    members: Sequence[Endpoint]
    random: Random
    process: Member | None = None


class Moment(NamedTuple):
    """A state of a member in which a fault is to hit it."""

    name: str
    """It follows the noun of a fault, as in "a kill at a write"."""
    reason: str
    reach: Callable[[Aim], AbstractContextManager[bool]]
    """Brings the members to the moment, and says whether they have done what it asked. The fault belongs into the block."""
    needs: tuple[Need, ...] = ()
    faults: tuple[str, ...] = ("kill",)
    """The faults that it suits, the best first."""
    tries: int = 1
    """How often a recording aims at it at least. The narrower a moment is, the more often a fault misses it."""
    evidence: bytes = b""
    """What the log of a member has after its recovery, if the fault has hit the moment."""
    is_for_leader: bool = False
    during_outage: Callable[[Aim], None] | None = None
    """Runs while the member is away, and so decides for how long that is."""


@contextmanager
def _fail_next_write(aim: Aim) -> Iterator[bool]:
    """A member stops at the first write that fails. So that is to be a put of ours, whose loss the clients would notice."""
    assert aim.process is not None
    load = aim.load
    put = {"key": load.workload.claim_spare_key(), "value": load.make_unique_value()}
    with load.hold(COMPACTIONS):
        with load.hold(WRITES):
            _call_each(aim, HashRequest())  # It commits the database, or else a periodic commit might fail first.
            # A signal could leave the lock of the future held (threads.py), or that of the member's log.
            with defer_signals(), ThreadPoolExecutor(1) as pool, aim.process.fail_writes():
                wait([pool.submit(load.send, aim.members[0], "Put", put)], LINGER_S)
        yield True


@contextmanager
def _defragment(aim: Aim) -> Iterator[bool]:
    """Defragment under load, and then once more with the last writes uncommitted. A later commit could repair the damage."""
    load = aim.load
    with load.hold(COMPACTIONS):
        with load.hurry():
            is_served = _call_each(aim, DefragmentRequest())
        if not is_served:
            yield False
            return
        with load.hold(WRITES):
            # Nobody would notice if a conditional write were applied twice. There are two, since a periodic commit may take one.
            for _ in range(2):
                load.send(aim.members[0], "Put", {"key": load.workload.claim_spare_key(), "value": load.make_unique_value()})
            yield _call_each(aim, DefragmentRequest())


@contextmanager
def _keep_defragmenting(aim: Aim) -> Iterator[bool]:
    """The database is small, so one defragmentation follows the other."""
    with aim.load.hurry():
        burst = aim.members[0].client.send_burst(DefragmentRequest(), BURST // 4)
        is_served = burst.wait(1) > 0
        time.sleep(aim.random.uniform(0, 0.02))
        yield is_served and burst.is_in_flight


@contextmanager
def _compact_everything(aim: Aim) -> Iterator[bool]:
    """Compact an idle store at its latest revision, which is a deletion. A first such compaction shows how long one takes."""
    load = aim.load
    with load.hold(WRITES):
        _compact(aim, _write(aim), is_physical=True)
        revision = _write_and_delete(aim)
        started = time.monotonic()
        _compact(aim, revision, is_physical=True)
        duration_s = time.monotonic() - started
        with load.watch(aim.members, [revision]):
            _write(aim)
            load.sleep(SYNC_S)
        _compact(aim, _write(aim), is_physical=True)
        revision = _write_and_delete(aim)
        due = time.monotonic() + duration_s * aim.random.uniform(0.65, 1.05)  # Its last batch is the most delicate one.
        is_started = _compact(aim, revision, is_physical=False)
        time.sleep(max(0, due - time.monotonic()))
        yield is_started


@contextmanager
def _force_commits(aim: Aim) -> Iterator[bool]:
    """A member commits its database before each hash, also while it is applying an entry."""
    with aim.load.hold(COMPACTIONS), ExitStack() as stack:
        started = time.monotonic()
        if not _call_each(aim, HashRequest()):
            yield False
            return
        count = max(2, min(BURST, int(BURST_S / (time.monotonic() - started))))
        stack.enter_context(aim.load.hurry())
        bursts = [member.client.send_burst(HashRequest(), count) for member in aim.members]
        yield bursts[0].wait(count // 2) > 0 and bursts[0].is_in_flight


@contextmanager
def _keep_watches_open(aim: Aim) -> Iterator[bool]:
    """Have watches of the past, the present and the future live through the snapshot. A compaction would cancel them."""
    load = aim.load
    with load.hold(COMPACTIONS), load.watch(aim.members, [load.latest, 0, load.latest + 10_000]) as (from_past, *_):
        load.sleep(SYNC_S)
        _await_delivery(aim, from_past)
        yield True
        _await_delivery(aim, from_past)


def _await_delivery(aim: Aim, watcher: Watcher) -> None:
    """Make a change, and wait for its event. After a pause, a member may serve reads seconds before its watches catch up."""
    revision = _write(aim) or aim.load.latest
    aim.load.wait(lambda: watcher.next_revision > revision, CATCH_UP_S)
    aim.load.sleep(SYNC_S)


def _outrun(aim: Aim) -> None:
    """Fill Raft's log with deletions of an absent key, until the leader has discarded entries that the member lacks."""
    arguments = aim.process.arguments if aim.process else ()
    is_short = any("snapshot-catchup-entries" in argument for argument in arguments)
    absent = DeleteRangeRequest(f"{aim.load.workload.claim_spare_key()}/absent".encode())
    missing = ENTRIES_IN_FLIGHT + (CATCH_UP_ENTRIES if is_short else DEFAULT_CATCH_UP_ENTRIES)
    peers = [member for member in aim.load.members.all if member not in aim.members]
    deadline = time.monotonic() + OUTRUN_S
    while missing > 0 and time.monotonic() < deadline:
        if aim.process is None and aim.load.members.down.isdisjoint(aim.members):
            return  # A user's command decides when the member comes back.
        if accepted := aim.random.choice(peers).client.send_burst(absent, BURST).wait():
            missing -= accepted
            deadline = time.monotonic() + OUTRUN_S
        aim.load.sleep(0.02)


def _outlast_leadership(aim: Aim) -> None:
    """Wait until another member serves a read, and then until the short leases have expired by the old leader's clock."""
    aim.load.read_at([member for member in aim.load.members.all if member not in aim.members], ELECTION_S)
    aim.load.sleep(1.5 * SHORT_TTL_S)


MOMENTS = (
    Moment(
        "at a write",
        "What a member has acknowledged before it was on disk is lost.",
        _fail_next_write,
        needs=(Need.PROCESS, Need.LINUX),
        tries=3,
        evidence=FILE_TOO_LARGE,
    ),
    Moment(
        "after a defragmentation",
        "It commits and replaces the database outside the usual path, so the data may not match the index of its last entry.",
        _defragment,
        needs=(Need.STRESS,),
        tries=2,
    ),
    Moment(
        "within a defragmentation",
        "It leaves a partial copy of the database, which the next start or defragmentation must not use.",
        _keep_defragmenting,
        needs=(Need.PROCESS,),  # It blocks a member for as long as it has requests, which a user's store must be spared.
    ),
    Moment(
        "within a compaction",
        "It takes several commits, and removes the revisions from which a member restores its state.",
        _compact_everything,
        needs=(Need.COMPACTION,),
        tries=3,
        evidence=b"resume scheduled compaction",
    ),
    Moment(
        "among forced commits",
        "A commit may save one half of an entry, so that the member skips it or applies it again.",
        _force_commits,
        needs=(Need.STRESS,),
        tries=3,
    ),
    Moment(
        "long enough for a snapshot",
        "The member replaces its whole store, with its leases and under its open watches.",
        _keep_watches_open,
        needs=(Need.STRESS, Need.PEERS),
        faults=("pause", "kill", "restart"),
        evidence=b"restored snapshot [index",
        during_outage=_outrun,
    ),
    Moment(
        "long enough to lose its leadership",
        "It comes back in the belief that it still decides which reads are current, and which leases have expired.",
        lambda _: nullcontext(True),
        needs=(Need.PROCESS, Need.PEERS),
        faults=("pause",),
        evidence=b"became follower",
        is_for_leader=True,
        during_outage=_outlast_leadership,
    ),
)


def select_moments(available: Collection[Need]) -> tuple[list[Moment], list[str]]:
    """Return the moments whose needs are met, and a sentence for each of the others."""
    selected = []
    omitted = []
    for moment in MOMENTS:
        if lacking := [need.value for need in moment.needs if need not in available]:
            omitted.append(describe_omission(moment, " and ".join(lacking)))
        else:
            selected.append(moment)
    return selected, omitted


def describe_omission(moment: Moment, lacking: str) -> str:
    """Say why no fault was aimed at a moment."""
    return f"not tried: a fault {moment.name}, which needs {lacking}"


def describe_moments(tried: Sequence[str], reached: Sequence[str]) -> str:
    """Say how many of the faults that were aimed at each moment have hit it. The arguments have a name for each fault."""
    tries = Counter(tried)
    counts = [f"{reached.count(moment.name)} of {tries[moment.name]} {moment.name}" for moment in MOMENTS if tries[moment.name]]
    return f"faults that hit their moment: {', '.join(counts)}"


def _call_each(aim: Aim, request: object) -> bool:
    """Send a request that changes no key to one member after the other, and return whether all have served it."""
    with suppress(Failed):
        for member in aim.members:
            member.client.call(request)
        return True
    return False


def _write(aim: Aim, *, deletes: bool = False) -> int:
    """Change the spare key as Kubernetes would. Returns the revision of the change, or 0 if that has failed."""
    load = aim.load
    key = load.workload.claim_spare_key()
    found = load.send(aim.members[0], "Range", {"key": key}).get("kvs", [{}])
    value = None if deletes else load.make_unique_value()
    resp = load.send(aim.members[0], "Txn", make_conditional_write(key, found[0].get("mod_revision", 0), value))
    return int(resp["header"]["revision"]) if resp.get("succeeded") else 0


def _write_and_delete(aim: Aim) -> int:
    """Delete the spare key of a store that was just compacted, and return that revision, or 0.

    The deletion is to fill the last batch of a compaction. Only then is that batch committed before the compaction's end is.
    """
    keys = int(aim.load.send(aim.members[0], "Range", aim.load.workload.keys | {"count_only": True}).get("count", 0))
    for _ in range(-(keys + 1) % COMPACTION_BATCH):
        _write(aim)
    return _write(aim, deletes=True)


def _compact(aim: Aim, revision: int, *, is_physical: bool) -> bool:
    """Compact at a revision unless it is 0, and return whether that was accepted."""
    return revision > 0 and bool(aim.load.send(aim.members[0], "Compact", {"revision": revision, "physical": is_physical}))
