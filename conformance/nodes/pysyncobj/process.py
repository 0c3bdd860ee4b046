"""Controls one `SyncObj` of the Raft library PySyncObj: fires its timers, delivers messages, and saves and loads its state.

The explorer has to return to earlier states, which the library does not support. So `read` and `load` copy its private
attributes, by their mangled names, to and from the hashable `Local`. The library's code is not changed. The object gets an
in-memory transport through the library's own interface, its clock is frozen, and it does not tick by itself.
"""

from collections import defaultdict
from collections.abc import Hashable, Mapping, Sequence
from pathlib import Path
from types import ModuleType
from typing import Any, NamedTuple

NOW = 1000.0
"""The time of the frozen clock, in seconds."""
NEVER = 1e9
FOLLOWER, CANDIDATE, LEADER = range(3)
"""The numbers of the package (_RAFT_STATE)."""
FIRST_INDEX = 1


class Local(NamedTuple):
    """The state that a node's behaviour depends on. `log` has the journal's triples: command, index, term.

    `commit`, `applied` and `stored_commit`, which is on disk, are indices. `next_index` and `match_index` are empty unless the
    node leads. They have the indices of the other nodes, in the order of their numbers.
    """

    role: int
    term: int
    voted_for: int
    votes: int
    leader: int
    log: tuple[tuple[bytes, int, int], ...]
    commit: int
    applied: int
    stored_commit: int
    next_index: tuple[int, ...] = ()
    match_index: tuple[int, ...] = ()


class Settings(NamedTuple):
    """The release, the number of members, and the sizes of a client's command and of a batch of entries."""

    version: str
    members: int
    command_bytes: int
    batch_bytes: int


class Process:
    """The object of a node, by its number. With a `journal` it starts from that file.

    `nodes` are the package's objects for all members. They are given only if the package uses its own transport, over TCP.
    """

    def __init__(
        self,
        module: ModuleType,
        settings: Settings,
        number: int,
        journal: Path | None = None,
        nodes: Sequence[Any] | None = None,
        **conf: object,
    ) -> None:
        module.monotonicTime = lambda: NOW  # type: ignore[attr-defined]
        self.nodes = nodes or [module.Node(f"n{member}") for member in range(1, settings.members + 1)]
        self._numbers = {node: member for member, node in enumerate(self.nodes, 1)}
        self._others = [node for node in self.nodes if self._numbers[node] != number]
        self.posted: list[tuple[int, Mapping[str, Any]]] = []
        configuration = module.SyncObjConf(
            autoTick=False,
            dynamicMembershipChange=False,
            appendEntriesBatchSizeBytes=settings.batch_bytes,
            journalFile=None if journal is None else str(journal),
            **conf,
        )
        transport = None if nodes else _make_transport(module, self._post)
        self._object = module.SyncObj(self.nodes[number - 1], self._others, configuration, transport=transport)
        self._set(raftElectionDeadline=NEVER, newAppendEntriesTime=NEVER)
        if transport is not None:
            self._object._poller = _NothingToPoll()
            self._set(connectedNodes=set(self._others))

    def _post(self, node: Any, message: Mapping[str, Any]) -> None:
        self.posted.append((self._numbers[node], message))

    # ---- events

    def campaign(self) -> None:
        """Let the election timeout pass."""
        self._set(raftElectionDeadline=0.0)
        self.tick()

    def heartbeat(self) -> None:
        """Let the heartbeat timeout pass: the node sends entries, or empty messages."""
        self._set(newAppendEntriesTime=0.0)
        self.tick()

    def propose(self, command: bytes) -> None:
        """Queue a client's command, and process the queue."""
        self._get("commandsQueue").put_nowait((command, None))
        self._object._checkCommandsToApply()

    def receive(self, sender: int, message: Mapping[str, Any]) -> None:
        """Deliver a message, without the tick that follows in the package's loop."""
        self._get("onMessageReceived")(self.nodes[sender - 1], message)

    def tick(self) -> None:
        """Run the package's loop once: time out, commit, apply, send."""
        self._object._onTick(0.0)

    # ---- local states

    def load(self, local: Local) -> None:
        """Load a local state."""
        is_leader = local.role == LEADER
        self._set(
            raftState=local.role,
            raftCurrentTerm=local.term,
            votedForNodeId=self.nodes[local.voted_for - 1].id if local.voted_for else None,
            votesCount=local.votes,
            raftLeader=self.nodes[local.leader - 1] if local.leader else None,
            raftCommitIndex=local.commit,
            raftLastApplied=local.applied,
            leaderCommitIndex=local.commit,
            raftNextIndex=dict(zip(self._others, local.next_index, strict=True)) if is_leader else {},
            raftMatchIndex=dict(zip(self._others, local.match_index, strict=True)) if is_leader else {},
            lastResponseTime=dict.fromkeys(self._others, NOW),
            raftElectionDeadline=NEVER,
            newAppendEntriesTime=NEVER,
            numOneSecondDumps=NEVER,
            recvTransmission="",
            commandsWaitingCommit=defaultdict(list),
            commandsWaitingReply={},
            transferInProgress=False,
        )
        self.journal._MemoryJournal__journal[:] = local.log
        self.posted = []

    def read(self, stored_commit: int) -> Local:
        """Read the local state. The object does not contain the commit index on disk, so the caller passes it."""
        role = self._get("raftState")
        leader = self._get("raftLeader")
        vote = self._get("votedForNodeId")
        ids = [None, *(node.id for node in self.nodes)]
        return Local(
            role,
            self._get("raftCurrentTerm"),
            ids.index(vote),
            self._get("votesCount") if role == CANDIDATE else 0,
            self._numbers[leader] if leader is not None else 0,
            tuple(self.journal[:]),
            self._get("raftCommitIndex"),
            self._get("raftLastApplied"),
            stored_commit,
            self._read_indices("raftNextIndex") if role == LEADER else (),
            self._read_indices("raftMatchIndex") if role == LEADER else (),
        )

    def _read_indices(self, name: str) -> tuple[int, ...]:
        return tuple([self._get(name)[node] for node in self._others])

    @property
    def journal(self) -> Any:
        """The node's journal."""
        return self._get("raftLog")

    def _get(self, name: str) -> Any:
        return getattr(self._object, f"_SyncObj__{name}")

    def _set(self, **values: Any) -> None:
        for name, value in values.items():
            setattr(self._object, f"_SyncObj__{name}", value)

    def destroy(self) -> None:
        """Close its files."""
        self._object._doDestroy()


class _NothingToPoll:
    def poll(self, timeout: float) -> None: ...


def _make_transport(module: ModuleType, post: Any) -> Any:
    class InMemoryTransport(module.Transport):  # type: ignore[misc, name-defined]
        ready = True

        def waitReady(self) -> None: ...  # noqa: N802 (its interface)

        def destroy(self) -> None: ...

        def send(self, node: Any, message: Mapping[str, Any]) -> bool:
            post(node, message)
            return True

    return InMemoryTransport(None, None, None)


def freeze_message(message: Mapping[str, Any]) -> Hashable:
    """Convert a message to a hashable value."""
    return tuple(sorted((key, tuple(value) if isinstance(value, list) else value) for key, value in message.items()))


def thaw_message(message: Any) -> dict[str, Any]:
    """Convert a hashable value back to the message."""
    return {key: list(value) if key == "entries" else value for key, value in message}
