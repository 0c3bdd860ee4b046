"""Tells the mappings of the steps of a cluster, and finds the request behind each entry and each write of etcd."""

from collections.abc import Sequence

from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.systems.kubernetes.in_process.events import Decoder
from kubeproof.conformance.systems.kubernetes.objects.fields import name, namespace
from kubeproof.conformance.systems.kubernetes.objects.history import Flags
from kubeproof.conformance.systems.kubernetes.objects.writes import NO_REQUEST
from kubeproof.conformance.systems.kubernetes.simulation.following.elections import ElectionMapping
from kubeproof.conformance.systems.kubernetes.simulation.following.store import StoreMapping
from kubeproof.conformance.systems.kubernetes.simulation.following.tally import Tally
from kubeproof.conformance.systems.kubernetes.simulation.following.writers import Writers
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.candidate import NAMESPACE
from kubeproof.impl.control_plane.cluster import Cluster
from kubeproof.impl.control_plane.messages import Call, Events, StoreAnswer, StoreCall, StoreEvents
from kubeproof.impl.control_plane.steps import Steps
from kubeproof.impl.etcd.encoding import decode_request
from kubeproof.impl.etcd.requests import Response as StoreResponse
from kubeproof.impl.node.machine import POD_ADDRESSES
from kubeproof.impl.raft.types import Entry, EntryType
from kubeproof.impl.store.mvcc import Store
from kubeproof.impl.store.records import Event, EventType, KeyValue, is_tombstone


class Following(Steps):
    """Follows a new cluster, whose world has not run yet. It works only when the cluster does, so a fork inherits its state."""

    def __init__(self, cluster: Cluster) -> None:
        world = cluster.world
        options = cluster.options
        self._cluster = cluster
        self._members = {member.name: member for member in cluster.etcd}
        self._components = {component.name: component for component in cluster.components}
        self._store = StoreMapping(world, [*self._members], [server.name for server in cluster.servers])
        self._election = Tally("election", "writes of an elector", world)
        self._elections = {
            lease: ElectionMapping([each for each in cluster.components if each.lease == lease], self._election)
            for lease in dict.fromkeys(component.lease for component in cluster.components)
        }
        schedulers = tuple(profile.scheduler_name for profile in options.flags.scheduler.profiles)
        self._writers = Writers(world, Flags(options.times.silence_s, POD_ADDRESSES, schedulers))
        self._clients: dict[int, tuple[StoreCall, Call]] = {}
        """The call of a client for which a server has sent a message, by the id of that."""
        self._messages: dict[int, StoreCall] = {}
        """By the id that a member has given to the request."""
        self._member_ids = [member.id for member in cluster.etcd]
        self._revisions = dict.fromkeys(self._members, 1)
        self._latest_revision = 1
        self._stored: dict[bytes, KeyValue] = {}
        self._decoder = Decoder()
        cluster.connections.steps = self

    def conclude(self) -> Account:
        """Return the result so far, in which each specification is a property. The run may go on."""
        account = self._store.tally.build_account()
        account.extend(self._election.build_account())
        account.extend(self._writers.build_account())
        return account

    # ---- clients

    def client_sends(self, client: str, request: Request) -> None:
        component = self._components.get(client)
        if component:
            self._elections[component.lease].send(component, request)
        if request.method != "GET":
            self._writers.send(client, self._identify(client), request)

    def client_gets(self, client: str, request: Request, response: Response) -> None:
        if component := self._components.get(client):
            self._elections[component.lease].receive(component, request, response)
        if response.code >= 300:
            return
        if request.method != "GET":
            self._writers.succeed(request)
        elif component and "items" in response.body:
            self._writers.list_again(self._identify(client), request.path.rpartition("/")[2], response.body)

    def client_sees(self, client: str, request: Request, events: Events) -> None:
        if events.events:
            self._writers.see(self._identify(client), request.path.rpartition("/")[2], events.events[-1].object)

    def client_starts_work(self, client: str) -> None:
        self._writers.start_work(self._identify(client))

    def _identify(self, client: str) -> str:
        """Return the identity of an elected process, which is new with each start, or "" for another client."""
        component = self._components.get(client)
        return component.candidate.identity if component and component.candidate else ""

    def elector_has_acted(self, component: str) -> None:
        elected = self._components[component]
        self._elections[elected.lease].compare(elected)

    # ---- API servers

    def server_asks(self, server: str, call: Call | None, message: StoreCall) -> None:
        if call and call.request.method != "GET":
            self._clients[id(message)] = message, call
        if not self._store.has_stopped:
            self._store.ask(server, call, message)

    def server_gets(self, server: str, message: StoreAnswer | StoreEvents) -> None:
        if not self._store.has_stopped:
            self._store.receive(server, message)

    def server_responds(self, server: str, call: Call, response: Response) -> None:
        if not self._store.has_stopped:
            self._store.respond(server, call, response)

    def server_ends(self, server: str) -> None:
        self._store.crash(server)

    # ---- etcd

    def member_gets(self, id_: int, message: StoreCall) -> None:
        self._messages[id_] = message

    def member_reads(self, member: str, id_: int, response: StoreResponse) -> None:
        if not self._store.has_stopped and id_ in self._messages:
            self._store.serve(member, self._messages[id_], response)

    def member_has_applied(self, member: str, entry: Entry | None) -> None:
        running = self._members[member].member
        assert running
        server = running.server
        store = server.kv.store
        before = self._revisions[member]
        self._revisions[member] = store.revision
        if entry is None:
            if self._member_ids != (ids := [each.id for each in self._cluster.etcd]):
                self._member_ids = ids
                self._restore(server.applied_index, store)
            if not self._store.has_stopped:
                self._store.load(member, server.applied_index, store)
            return
        changes = [pair for _, pair in store.history_since(before + 1)] if store.revision > before else []
        # An alarm, such as for a lack of space, makes all members refuse the entry.
        cause = None if server.alarms.alarms and not changes else self._find_cause(entry)
        if not self._store.has_stopped:
            self._store.apply(member, entry.index, cause, changes, store)
        if changes and store.revision > self._latest_revision:
            self._latest_revision = store.revision
            _, call = self._clients.get(id(cause), (None, None))
            self._take_changes(changes, call.request if call else NO_REQUEST)

    def _restore(self, index: int, store: Store) -> None:
        pairs, *_ = store.range(b"\0", b"")  # The empty key has the record that raises the revision.
        if {pair.key: pair for pair in pairs} == self._stored:
            self._store.restore(index)
            return
        for tally in (self._store.tally, self._election, *self._writers.tallies.values()):
            tally.omit("etcd is restored from a backup that lacks applied writes", "no specification has such a step")
        self._cluster.connections.steps = Steps()

    def _find_cause(self, entry: Entry) -> StoreCall | None:
        if entry.type is not EntryType.EntryNormal or not entry.data:
            return None
        id_, _ = decode_request(entry.data)
        return self._messages.get(id_)

    def _take_changes(self, changes: Sequence[KeyValue], request: Request) -> None:
        now = self._cluster.options.begin_s + self._cluster.world.now_ms / 1000
        for pair in changes:
            previous = self._stored.pop(pair.key, None)
            if not is_tombstone(pair):
                self._stored[pair.key] = pair
            event = Event(EventType.DELETE if is_tombstone(pair) else EventType.PUT, pair, previous)
            write = self._decoder.decode(event, request, now)
            if write is None:
                continue
            if write.kind == "leases" and namespace(write.value) == NAMESPACE and name(write.value) in self._elections:
                self._elections[name(write.value)].apply(write)
            self._writers.apply(write)
