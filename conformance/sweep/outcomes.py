"""Notes what the clients and the administrators of a cluster would notice of a branch."""

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import NamedTuple

from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.sweep.building import ELECTED
from kubeproof.conformance.sweep.clients import describe_error
from kubeproof.conformance.sweep.given import ETCD
from kubeproof.conformance.sweep.playing import Player
from kubeproof.conformance.systems.kubernetes.objects.fields import at, has, name, node_of
from kubeproof.conformance.systems.kubernetes.objects.writes import CREATES, DELETES, Write
from kubeproof.conformance.systems.kubernetes.simulation.checks import CheckedCluster
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.control_plane.connection import Connection, get_collection
from kubeproof.impl.control_plane.messages import Call, Events
from kubeproof.impl.control_plane.workloads.rivals import is_final

EVICTORS = ("taint-eviction-controller", "node-controller", "pod-garbage-collector")


class Outcome(NamedTuple):
    """What an observer would say about a branch. Branches are grouped by it. SweepOutcome explains the fields."""

    elections: tuple[str, ...]
    created_pods: int
    has_unacknowledged_write: bool
    errors: tuple[str, ...] = ()
    relists: tuple[str, ...] = ()
    resumed: tuple[str, ...] = ()
    exits: tuple[str, ...] = ()
    remarks: tuple[str, ...] = ()
    is_finished: bool = True


class Witness:
    """Observes a settled cluster from now on."""

    def __init__(self, checked: CheckedCluster, player: Player | None) -> None:
        cluster = checked.cluster
        self._checked = checked
        self._player = player
        self._first_term = self._find_term()
        self._roles = {each.name: each.lease for each in cluster.components} | {
            each.name: "a kubelet" for each in cluster.kubelets
        }
        self._clients = {client.name: client for client in (*cluster.components, *cluster.kubelets)}
        self._listed: dict[Connection, set[str]] = {
            client.connection: client.connection.watched for client in self._clients.values() if client.connection
        }
        """What each process has listed since its start."""
        self._errors: set[str] = set()
        self._relists: set[str] = set()
        self._resumed: set[str] = set()
        self._exits: set[str] = set()
        self._watches = 0
        self._resuming: set[tuple[str, int]] = set()
        """The watches without a list that no server has accepted yet, by their client and number."""
        cluster.connections.taps.append(self._take_message)
        cluster.connections.responded = self._take_response
        if player:
            player.exited = self._exits.add
        else:
            for component in cluster.components:
                component.exited = partial(self._take_exit, component.lease, component.exited)

    def _take_exit(self, component: str, then: Callable[[], object]) -> None:
        self._exits.add(component)
        then()

    def _take_response(self, client: str, _request: Request, response: Response) -> None:
        if not is_final(response) and client in self._roles:
            self._errors.add(f"{self._roles[client]} gets {describe_error(response)}")

    def _take_message(self, sender: str, receiver: str, message: object) -> None:
        if self._resuming and isinstance(message, Events) and (receiver, message.number) in self._resuming:
            self._resuming.remove((receiver, message.number))
            if not message.has_ended:
                self._resumed.add(self._roles[receiver])
        if not (isinstance(message, Call) and sender in self._clients and message.request.is_set("watch")):
            return
        self._watches += 1
        connection = self._clients[sender].connection
        assert connection
        listed = self._listed.setdefault(connection, set())
        collection = get_collection(message.request)
        if not message.request.is_set("sendInitialEvents"):
            self._resuming.add((sender, message.number))
        elif collection in listed:
            self._relists.add(self._roles[sender])
        listed.add(collection)

    def _find_term(self) -> int:
        return max((each.member.node.raft.term for each in self._checked.cluster.etcd if each.member), default=0)

    def conclude(self, changes: Sequence[Write], errors: Iterable[str], *, is_finished: bool) -> Outcome:
        """Return the outcome of a branch with these writes, and these errors of users."""
        acquired = {name(write.value) for write in changes if write.kind == "leases" and at(write.new, "spec", "holderIdentity")}
        leaders = [component for component in ELECTED if component in acquired]
        if self._find_term() > self._first_term and any(member.is_leader for member in self._checked.cluster.etcd):
            leaders.insert(0, ETCD)
        unknown = {*map(id, self._checked.safety.unknown)}
        return Outcome(
            tuple(leaders),
            sum(write.kind == "pods" and write.old is None for write in changes),
            any(id(write.request) in unknown for write in changes),
            (*sorted({*errors}), *sorted(self._errors)),
            tuple(sorted(self._relists)),
            tuple(sorted(self._resumed - self._relists)),
            tuple(sorted(self._exits)),
            (*_list_remarks(changes), *self._list_missed_nodes()),
            is_finished,
        )

    def _list_missed_nodes(self) -> Iterable[str]:
        """Tell that a story says nothing about the pods of a node, since the scheduler has chosen others."""
        if self._player and (hit := self._player.hit_workers):
            used = {node_of(write.value) for write in self._checked.writes if write.kind == "pods"}
            if used.isdisjoint(hit):
                yield f"no pod runs on {join_with_and(sorted(hit))}; a story can hit {min(used - {''}, default='none')} instead"

    def summarize(self, changes: Sequence[Write]) -> object:
        """Return what is equal for branches with the same writes and watches. The order of concurrent writes is only noise."""
        return sorted(Counter((write.actor, write.kind, write.change) for write in changes).items()), self._watches


def _list_remarks(changes: Sequence[Write]) -> Iterable[str]:
    if any(write.kind == "nodes" and has(write.old, "Ready") and not has(write.new, "Ready") for write in changes):
        yield "a node is marked as not ready"
    if evicted := sum(write.kind == "pods" and write.change == DELETES and write.actor in EVICTORS for write in changes):
        yield f"{format_count(evicted, 'pod')} evicted from unreachable nodes"
    if created := sum(write.kind == "jobs" and write.change == CREATES for write in changes):
        yield format_count(created, "new Job")
    if any(write.kind == "jobs" and has(write.new, "Failed") for write in changes):
        yield "a Job fails"
