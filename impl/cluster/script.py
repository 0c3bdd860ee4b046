"""A cluster in which a scenario chooses every step: deliveries, durable writes, campaigns and crashes."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import TypedDict, Unpack

from kubeproof.impl.cluster.cluster import NO_MEMBER_BUGS, Cluster
from kubeproof.impl.cluster.member import Member, MemberBugs
from kubeproof.impl.cluster.settings import Settings
from kubeproof.impl.cluster.watcher import Watcher
from kubeproof.impl.raft.types import Message, MessageType
from kubeproof.impl.sim.network import Held, HeldNetwork
from kubeproof.impl.sim.world import World

ROUNDS_MAX = 200
HOPS_A_TICK = 10


class Which(TypedDict, total=False):
    """Selects held messages by receiver, type, sender or a predicate. Omitted keys match every message."""

    to: int
    type_: MessageType
    from_: int
    where: Callable[[Message], bool]


class Script:
    """Nothing happens by itself: no clock runs, every message is held, and a disk syncs immediately unless it is held.

    Election timeouts still derive from the seed of `world`; they have no effect in scenarios without ticks.
    """

    def __init__(
        self, world: World, settings: Settings, bugs: MemberBugs = NO_MEMBER_BUGS, watcher: Watcher | None = None
    ) -> None:
        self.network = HeldNetwork() if watcher is None else HeldNetwork(watcher.network)
        self.cluster = Cluster(world, self.network, replace(settings, tick_ms=0), bugs, watcher)

    def member(self, id_: int) -> Member:
        """The member with this id."""
        return self.cluster.members[id_]

    def elect(self, id_: int, voters: Sequence[int]) -> None:
        """Make a member campaign, and deliver all resulting messages among `voters`."""
        self.member(id_).campaign()
        self.settle(*voters)

    def deliver(self, **which: Unpack[Which]) -> int:
        """Deliver the matching held messages, oldest first; the messages they cause stay held. Returns their number."""
        return self.network.deliver(_fits(**which))

    def drop(self, **which: Unpack[Which]) -> int:
        """Drop the matching held messages. Returns their number."""
        return self.network.drop(_fits(**which))

    def duplicate(self, **which: Unpack[Which]) -> int:
        """Hold a second copy of the matching held messages. Returns their number."""
        return self.network.duplicate(_fits(**which))

    def settle(self, *ids: int) -> None:
        """Deliver the held messages between these members, and those they cause, until none is left."""
        for _ in range(ROUNDS_MAX):
            if not self.network.deliver(lambda held: held.sender in ids and held.receiver in ids):
                return
        raise RuntimeError(f"members {ids} still exchange messages after {ROUNDS_MAX} rounds")

    def tick(self, id_: int, ticks: int) -> None:
        """Advance the clock of one member."""
        for _ in range(ticks):
            self.member(id_).tick()

    def tick_all(self) -> None:
        """Advance the clock of every running member by one tick."""
        for member in self.cluster.members.values():
            member.tick()

    def pass_timeout(self) -> None:
        """Let one election timeout pass in a healed network: every member ticks, and messages take a fraction of a tick."""
        for _ in range(self.cluster.settings.election_tick):
            self.tick_all()
            for _ in range(HOPS_A_TICK):
                self.deliver()
            self.pass_time()

    def pass_time(self) -> None:
        """Run the delayed actions: applying with `apply_ms`, and reports of sent snapshots."""
        self.cluster.world.run()

    def hold_disk(self, id_: int) -> None:
        """Keep the writes of this member from becoming durable until `release_disk`."""
        self.member(id_).store.disk.held = True

    def release_disk(self, id_: int) -> None:
        """Complete all requested syncs of this member, and all further ones immediately."""
        disk = self.member(id_).store.disk
        disk.held = False
        while disk.release():
            pass

    def release_sync(self, id_: int) -> None:
        """Complete the oldest sync of a member whose disk is held."""
        self.member(id_).store.disk.release()

    def crash(self, id_: int, kept_writes: int = 0) -> None:
        """Crash a member: only its first `kept_writes` unsynced writes survive."""
        self.member(id_).crash(kept_writes)

    def restart(self, id_: int) -> None:
        """Restart a crashed member from its stored state."""
        self.member(id_).store.disk.held = False
        self.member(id_).start()


def _fits(
    to: int | None = None,
    type_: MessageType | None = None,
    from_: int | None = None,
    where: Callable[[Message], bool] | None = None,
) -> Callable[[Held], bool]:
    def fits(held: Held) -> bool:
        return (
            (to is None or held.receiver == to)
            and (from_ is None or held.sender == from_)
            and (type_ is None or held.message.type is type_)
            and (where is None or where(held.message))
        )

    return fits
