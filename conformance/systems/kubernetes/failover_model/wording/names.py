"""Gives pods, nodes and leaders names that stay the same along a path of the failover model.

Symmetry reduction renumbers pods and nodes at every step, and a state does not say which replica is leader. A reader needs
stable names. `Names` has those of one state, and `follow` carries them over a move: it applies the renamings, and counts the
changes of leader. Replicas are interchangeable, so the next leader is simply the next replica that can be.

People read numbers from 1, as in all other commands. Runs and the Python API number from 0, since programs depend on that.
"""

from collections.abc import Hashable, Iterable, Mapping

from msgspec import Struct
from msgspec.structs import replace

from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import MANAGER, SCHEDULER, USER, Task
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import TOKEN
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import CURRENT, FORMER, NETWORK, Delay, State
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import EXIT, Move

TAKEOVERS = faults.CRASH, faults.PAUSE, faults.PARTITION, faults.MACHINE, faults.REPLACE
"""The moves in which a leader loses its Lease."""


class Names(Struct, frozen=True):
    """The names in a state of a cluster with this `workload`, so many `masters` and this topology of `etcd`.

    - `tokens` has the name of each pod and node, and `pods` counts the pods that have got one.
    - `leaders` has the number of the replica that leads each kind of process, and `former` that of the last one to be paused.
      The kinds in `paused` have a former leader that has not exited.
    - `holders` has each delay of the state, in order, with the process that it belongs to, or else its kind of holder. The sender
      of a request on the network may have exited since.
    - `lost` has the numbers of the lost control-plane nodes, and `lost_processes` the leaders that were lost with them.
    - `positions` has the numbers of the machines with which a roster has started: the leader first, and the lost ones last.
    - `first_number` ends the name of the first node, machine and process.
    """

    workload: str
    masters: int
    etcd: str
    tokens: Mapping[str, str] = {}
    pods: int = 0
    leaders: Mapping[str, int] = {}
    former: Mapping[str, int] = {}
    paused: frozenset[str] = frozenset()
    holders: tuple[tuple[Delay, str], ...] = ()
    lost: tuple[int, ...] = ()
    lost_processes: frozenset[str] = frozenset()
    etcd_leader: int = 0
    elections: int = 0
    restores: int = 0
    positions: tuple[int, ...] = ()
    first_number: int = 0

    def include(self, state: State, move: Move | None = None) -> Names:
        """Return the names with new ones for the pods of a state that have none, and for those that its move creates."""
        tokens = [token for item in state.items for token in item.tokens]
        if move is not None and move.effect is not None:
            written = [exchange.served.after for exchange in move.effect.exchanges if exchange.has_changed]
            tokens += [token for item in written if item is not None for token in item.tokens]
        return self._add(tokens)

    def follow(self, state: State, move: Move) -> Names:
        """Return the names in the state after a move."""
        during = self.include(state, move)
        names = during._follow_leaders(move)._follow_machines(state, move)
        for renaming in filter(None, move.renamings):
            names = names._add(renaming)
            names = replace(names, tokens={new: names.tokens[old] for old, new in renaming.items()})
        return names._assign_holders(move.after, during._list_carried(move))

    def number_machine(self, position: int) -> int:
        """Return the number of a machine of the roster."""
        return self.positions[position] if position < len(self.positions) else position

    def name_replica(self, kind: str, number: int) -> str:
        """Return the name of one of several equal things, such as the second scheduler. The numbers here count from 0."""
        return f"{kind}-{number + self.first_number}"

    def name_token(self, token: str) -> str:
        """Return the name of a pod or a node."""
        return self.tokens.get(token, token)

    def replace_tokens(self, text: str) -> str:
        """Return a text with the names of the pods and nodes that it mentions."""
        return TOKEN.sub(lambda found: self.name_token(found[0]), text)

    def name_process(self, task: Task, holder: str = CURRENT) -> str:
        """Return the process that runs a task."""
        kind = task.process
        if kind in (MANAGER, SCHEDULER):
            replicas = self.former if holder == FORMER else self.leaders
            return self.name_replica(kind, replicas.get(kind, 0))
        return USER if kind == USER else f"kubelet-{self.name_token(task.node)}"

    def name_successor(self, move: Move) -> str:
        """Return the process that takes over in a move of `TAKEOVERS`."""
        return self._follow_leaders(move).name_process(move.task)

    def name_mover(self, move: Move) -> str:
        """Return the process whose task acts in a move. Of several former leaders, that is the one whose delay it uses."""
        if move.ended is not None and move.holder in (FORMER, NETWORK):
            return self.name_holder(move.ended)
        return self.name_process(move.task)

    def name_holder(self, delay: Delay) -> str:
        """Return the holder of a delay of the state. Of equal delays, a move uses the first."""
        return next(holder for held, holder in self.holders if held == delay)

    def _add(self, tokens: Iterable[str]) -> Names:
        new = [token for token in dict.fromkeys(tokens) if token not in self.tokens]
        if not new:
            return self
        names = dict(self.tokens)
        pods = self.pods
        for token in new:
            if token.startswith("node"):
                names[token] = self.name_replica("node", int(token.removeprefix("node-")))
            else:
                pods += 1
                names[token] = f"{self.workload}-{pods}"
        return replace(self, tokens=names, pods=pods)

    def _list_carried(self, move: Move) -> list[tuple[Hashable, str]]:
        """Return the delays that the next state may have, each as what identifies it there, and its process."""
        held = [*self.holders]
        if move.ended is not None:
            used = move.ended, self.name_holder(move.ended)
            held.remove(used)
            held.append((move.kept or move.ended, used[1]))
        if move.name in TAKEOVERS and move.name != faults.CRASH:
            heir = FORMER if move.name == faults.PAUSE else NETWORK
            held = [(delay._replace(holder=heir) if delay.holder == CURRENT else delay, name) for delay, name in held]
        if move.begun is not None:
            held.append((move.begun, self.name_process(move.begun.task, move.begun.holder)))
        return [(self._identify(delay), process) for delay, process in held]

    def _assign_holders(self, state: State, carried: list[tuple[Hashable, str]]) -> Names:
        holders = []
        for delay in state.delays:
            if delay.holder in (FORMER, NETWORK):
                _, holder = carried.pop([identity for identity, _ in carried].index(self._identify(delay)))
            else:
                holder = self.name_process(delay.task) if delay.holder == CURRENT else delay.holder
            holders.append((delay, holder))
        return replace(self, holders=tuple(holders))

    def _identify(self, delay: Delay) -> Hashable:
        """Return what tells a delay from others, and stays the same when it is renamed, outdated or cut short."""
        items = delay.items[:1] if delay.is_in_flight else delay.items
        copies = frozenset([(item.outdated.shape, *map(self.name_token, item.tokens)) for item in items])
        return delay.holder, delay.task.kind, self.name_token(delay.task.name), delay.collection, copies

    def _follow_leaders(self, move: Move) -> Names:
        kind = move.task.process
        if move.name == faults.RESTORE:
            return replace(self, paused=frozenset(), restores=self.restores + 1)
        if move.name == EXIT and self.name_mover(move) == self.name_process(move.task, FORMER):
            return replace(self, paused=self.paused - {kind})
        if move.name not in TAKEOVERS:
            return self
        old = self.leaders.get(kind, 0)
        new = self._choose_successor(move)
        if move.name == faults.PAUSE:
            former = {**self.former, kind: old}
            return replace(self, leaders={**self.leaders, kind: new}, former=former, paused=self.paused | {kind})
        lost = {self.name_process(move.task)} if move.name == faults.MACHINE else set()
        return replace(self, leaders={**self.leaders, kind: new}, lost_processes=self.lost_processes | lost)

    def _choose_successor(self, move: Move) -> int:
        """Return the next replica that is neither lost nor paused. The old leader comes last, and only if it can restart."""
        kind = move.task.process
        old = self.leaders.get(kind, 0)
        ring = [(old + distance) % self.masters for distance in range(1, self.masters + 1)]
        if move.name == faults.REPLACE:
            return ring[0]
        candidates = ring[:-1] if move.name in (faults.PAUSE, faults.MACHINE) else ring
        alive = [number for number in candidates if self.name_replica(kind, number) not in self.lost_processes]
        if move.name != faults.PAUSE and move.after.past.former:
            alive.sort(key=lambda number: number == self.former.get(kind))
        return (alive or ring)[0]

    def _follow_machines(self, state: State, move: Move) -> Names:
        """Count etcd's elections and the lost machines. A machine that is lost without an election does not have the leader."""
        lost_members = self.lost if self.etcd == faults.STACKED else ()
        if move.change and (roster := move.after.past.roster):
            if state.past.roster:
                return replace(self, elections=self.elections + (roster.leader not in (None, state.past.roster.leader)))
            positions = sorted(range(self.masters), key=lambda number: (number in lost_members, number != self.etcd_leader))
            return replace(self, positions=tuple(positions))
        if move.name == faults.ETCD_LEADER:
            ring = [(self.etcd_leader + distance) % self.masters for distance in range(1, self.masters + 1)]
            leader = next(member for member in ring if member not in lost_members)
            return replace(self, etcd_leader=leader, elections=self.elections + 1)
        if move.after.past.lost_machines > state.past.lost_machines:
            followers = [number for number in range(self.masters) if number not in (*self.lost, self.etcd_leader)]
            return replace(self, lost=(*self.lost, followers[-1]))
        if self.lost and not move.after.past.lost_machines:
            return replace(self, lost=(), lost_processes=frozenset())
        return self
