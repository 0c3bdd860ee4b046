"""The steps of a cluster that has an API server, one controller manager and the garbage collector. It knows no design.

A step has a cause, such as a user's write, and goes on until the leader is idle. Without a fault, its cache is current whenever
a turn starts. A step has a variant for each fault at each point on its way:

- A watch starts to lag just before an event. With a second fault, it delivers only some events, or expires and lists again.
- A write is held up. Meanwhile users act, and another leader may start. When the write arrives, its sender completes its turn.
- A write fails without an effect.
- The leader crashes after a write, or while it is idle. Users may act before the next one starts.
"""

from collections.abc import Sequence
from enum import StrEnum
from typing import NamedTuple

from kubeproof.conformance.designs.exploration.server import Exchange, Memo, Server
from kubeproof.conformance.designs.exploration.store import Change, Store
from kubeproof.conformance.designs.exploration.turns import SOON_S, Listing, Process, Start, Turn, Turns
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.process import Unrest

TURNS_MAX = 50
REQUESTS_MAX = 1000
"""A controller that needs more turns or requests for one step never becomes idle, since the cluster has only a few objects."""
QUIET_S = 600
QUIET_TIMERS = 3
"""A wait ends without a write when it has lasted so long, and so many timers have fired. Most delays are at most 6 minutes."""
LATENESS = 3
FAILED = Response(500, {"kind": "Status", "code": 500, "message": "etcdserver: request timed out"})


class FaultKind(StrEnum):
    """What can go wrong."""

    LAG = "lag"
    EXPIRY = "expired watch"
    HOLD = "held write"
    ERROR = "error"
    CRASH = "crash"


class Fault(NamedTuple):
    """A fault, with the folder whose watch lags, or the write that is held up or fails."""

    kind: FaultKind
    folder: str = ""
    write: Memo | None = None


class World(NamedTuple):
    """The state of the cluster between two steps."""

    store: Store
    now: float
    leader: Process | None = None
    """None while no leader runs, or while it waits for its held write."""
    undelivered: tuple[Change, ...] = ()
    lagging: frozenset[str] = frozenset()
    held: Turn | None = None
    is_replaced: bool = False
    """Whether another leader has started since that write was held up."""

    @property
    def is_calm(self) -> bool:
        """Whether a leader runs, and no fault lasts."""
        return self.leader is not None and not self.lagging and self.held is None


Log = tuple[Exchange | Fault | None, ...]
"""The leader's requests and the faults, in their order. None stands for the start of a turn."""


class Reaction(NamedTuple):
    """What the controller manager does in a step, and where that leads."""

    world: World
    log: Log = ()
    faults: int = 0
    unrest: str = ""
    """Why the step never ends, if so."""

    def add_fault(self, fault: Fault, world: World) -> Reaction:
        """Return this reaction with a further fault, which leads to a world."""
        return Reaction(world, (*self.log, fault), self.faults + 1)


class Cluster:
    """Each method returns the reaction without a fault first, and then those with at most so many `faults`."""

    def __init__(self, server: Server, turns: Turns) -> None:
        self._server = server
        self._turns = turns
        self._failures: dict[Memo, Exchange] = {}

    def notify(self, world: World, store: Store, changes: Sequence[Change], faults: int) -> list[Reaction]:
        """React to the writes of another client, which have led to a store."""
        return self._settle(Reaction(self._apply(world, store, changes)), faults)

    def start(self, world: World, faults: int) -> list[Reaction]:
        """Start a new leader. It lists all objects, and has no memory."""
        world = World(world.store, world.now, held=world.held, is_replaced=world.held is not None)
        turn = self._turns.begin(Start(None, world.now, self._turns.list_watched(world.store)))
        return self._settle(Reaction(world, (None,)), faults, turn)

    def crash(self, world: World) -> Reaction:
        """End the idle leader."""
        return Reaction(world).add_fault(Fault(FaultKind.CRASH), _stop_leader(world))

    def land(self, world: World, faults: int) -> list[Reaction]:
        """Let the held write arrive, and its sender complete its turn. A former leader then exits."""
        turn = world.held
        assert turn is not None
        is_replaced = world.is_replaced
        world = world._replace(held=None, is_replaced=False)
        log: list[Exchange] = []
        while isinstance(turn.next, Memo) and (is_replaced or not log) and len(log) < REQUESTS_MAX:
            exchange, store = self._server.serve(world.store, turn.next, world.now)
            world = self._apply(world, store, exchange.changes, has_leader=not is_replaced)
            log.append(exchange)
            turn = self._turns.respond(turn, exchange)
        return self._settle(Reaction(world, tuple(log)), faults, None if is_replaced else turn)

    def catch_up(self, world: World, folder: str, faults: int) -> list[Reaction]:
        """Let a lagging watch deliver all its events."""
        return self._settle(Reaction(world._replace(lagging=world.lagging - {folder})), faults)

    def deliver_oldest(self, world: World, folder: str, faults: int) -> list[Reaction]:
        """Let a lagging watch deliver one event. That it then lags again is a further fault."""
        oldest = next(change for change in world.undelivered if change.new.folder == folder)
        others = tuple([change for change in world.undelivered if change is not oldest])
        return self._deliver(world._replace(undelivered=others), Fault(FaultKind.LAG, folder), oldest, faults)

    def expire(self, world: World, folder: str, faults: int) -> list[Reaction]:
        """End a lagging watch with 410 Gone, which is a further fault. Its informer lists again, and so misses the events."""
        others = tuple([change for change in world.undelivered if change.new.folder != folder])
        world = world._replace(undelivered=others, lagging=world.lagging - {folder})
        return self._deliver(
            world, Fault(FaultKind.EXPIRY, folder), Listing(folder, (*world.store.list_versions(folder),)), faults
        )

    def wait_for_write(self, world: World, faults: int, *, is_punctual: bool = False) -> list[Reaction]:
        """Let timers fire until the leader sends a write. There is no reaction if it stays quiet.

        If earlier timers have written nothing, a last reaction stops after these, so that users can act just before the write.

        A periodic pass would take a hundred turns. So unless it `is_punctual`, a timer fires late enough to multiply the time
        that has passed. Then even the most distant timer is reached in a few turns.
        """
        start = world.now
        end = max([start + QUIET_S, *(world.leader.timers if world.leader and not is_punctual else ())])
        log: Log = ()
        count = 0
        while count < QUIET_TIMERS or world.now < end:
            count += 1
            time = world.leader.next_time if world.leader else None
            if time is None:
                break
            earliest = world.now + SOON_S * (count > 1)  # A timer that is due again immediately must not stop the clock.
            if not is_punctual:
                earliest = max(earliest, start + LATENESS * (world.now - start))
            pauses = [Reaction(world, log)] if log else []
            world = world._replace(now=max(time, earliest))
            turn = self._turns.begin(Start(world.leader, world.now, (), world.undelivered))
            reactions = self._settle(Reaction(world, (None,)), faults, turn, hurried_at=world.store)
            if _has_write(reactions[0]) or reactions[0].unrest:
                return [reaction._replace(log=log + reaction.log) for reaction in reactions] + pauses
            world = reactions[0].world
            log += reactions[0].log
        return []

    def _deliver(self, world: World, fault: Fault, arrival: Change | Listing, faults: int) -> list[Reaction]:
        turn = self._turns.begin(Start(world.leader, world.now, (arrival,), world.undelivered))
        return self._settle(Reaction(world, (fault, None), faults=1), faults, turn)

    def _apply(self, world: World, store: Store, changes: Sequence[Change], *, has_leader: bool = False) -> World:
        """Return the world after some writes, whose events are on their way to the leader."""
        if not changes:
            return world
        undelivered = world.undelivered
        if has_leader or world.leader or (world.held and not world.is_replaced):
            watched = self._turns.watched
            undelivered += tuple([each for each in changes if each.new.folder in watched and (each.new.value or each.before)])
        return World(store, world.now, world.leader, undelivered, *world[4:])

    def _settle(
        self, reaction: Reaction, faults: int, turn: Turn | None = None, hurried_at: Store | None = None
    ) -> list[Reaction]:
        """Go on until the leader is idle, at first with a turn that has started. It has last retried with `hurried_at`."""
        variants: list[Reaction] = []
        try:
            for _ in range(TURNS_MAX):
                if turn:
                    reaction = self._complete(reaction, faults, turn, variants)
                world = reaction.world
                leader = world.leader
                if leader is None:
                    return [reaction, *variants]
                arrived = tuple([change for change in world.undelivered if change.new.folder not in world.lagging])
                if reaction.faults < faults:
                    for folder in dict.fromkeys(change.new.folder for change in arrived):
                        lagging = world._replace(lagging=world.lagging | {folder})
                        variants += self._settle(reaction.add_fault(Fault(FaultKind.LAG, folder), lagging), faults)
                hurries = not arrived and not leader.has_work
                if hurries:
                    # A retry that has changed nothing would fail again.
                    if leader.next_time is None or leader.next_time > world.now + SOON_S or hurried_at is world.store:
                        return [reaction, *variants]
                    hurried_at = world.store
                delayed = tuple([change for change in world.undelivered if change.new.folder in world.lagging])
                turn = self._turns.begin(Start(leader, world.now, arrived, delayed, hurries))
                reaction = Reaction(world._replace(undelivered=delayed), (*reaction.log, None), reaction.faults)
            raise Unrest(f"it still has work after {TURNS_MAX} turns")
        except Unrest as unrest:
            return [reaction._replace(unrest=str(unrest))]

    def _complete(self, reaction: Reaction, faults: int, turn: Turn, variants: list[Reaction]) -> Reaction:
        """Run a turn of the leader to its end, and add the reactions with a fault in it to the `variants`."""
        while isinstance(memo := turn.next, Memo):
            world = reaction.world
            if len(reaction.log) > REQUESTS_MAX:
                raise Unrest(f"it still sends requests after {REQUESTS_MAX:,} of them")
            may_fail = reaction.faults < faults and memo.request.method != "GET"
            if may_fail:
                if world.held is None:
                    variants.append(reaction.add_fault(Fault(FaultKind.HOLD, write=memo), world._replace(leader=None, held=turn)))
                failure = self._failures.setdefault(memo, Exchange(memo.request, FAILED))
                failed = reaction.add_fault(Fault(FaultKind.ERROR, write=memo), world)
                variants += self._settle(failed, faults, self._turns.respond(turn, failure))
            exchange, store = self._server.serve(world.store, memo, world.now)
            world = self._apply(world, store, exchange.changes, has_leader=True)
            reaction = Reaction(world, (*reaction.log, exchange), reaction.faults)
            if may_fail and exchange.changes:
                variants.append(reaction.add_fault(Fault(FaultKind.CRASH), _stop_leader(world)))
            turn = self._turns.respond(turn, exchange)
        world = reaction.world
        return Reaction(World(world.store, world.now, memo, *world[3:]), reaction.log, reaction.faults)


def _has_write(reaction: Reaction) -> bool:
    """Return whether the controller sends a write, whatever its effect."""
    return any(isinstance(each, Exchange) and each.request.method != "GET" for each in reaction.log)


def _stop_leader(world: World) -> World:
    return World(world.store, world.now, held=world.held, is_replaced=world.is_replaced)
