"""The mapping from the members of etcd and the API servers of a simulated cluster to models/end_to_end.

    a server gets a version, by a read or a watch     read
    it sends a transaction                            send_creation, send_update, send_binding, send_removal, ...
    a member applies an entry                         deliver, then apply or reject
    a server learns of a success                      acknowledge
    it sends a linearizable read of one key           request_read
    a member serves that                              confirm_read, serve_read
    a server crashes                                  crash

A transaction whose outcome stays unknown is simply never acknowledged. A client may be told of a success only after an
acknowledgement, and a GET must return what a member has served for it.

In the specification, a member has the store that it gets by replaying its log. So entries that it applies again after a crash
are only delivered, and a snapshot stands for the entries that it skips. After both, its real store must be the specified one.
The specification has no other keys than those of objects, so writes are numbered, and all other entries count as `no_op`.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from operator import attrgetter
from typing import Any

import msgspec

from kubeproof.conformance.refinement.judge import NotAllowed
from kubeproof.conformance.systems.kubernetes.objects.fields import at, finalizers
from kubeproof.conformance.systems.kubernetes.objects.references import parse_object_reference
from kubeproof.conformance.systems.kubernetes.objects.writes import NO_REQUEST
from kubeproof.conformance.systems.kubernetes.refinement.end_to_end import Content
from kubeproof.conformance.systems.kubernetes.simulation.following.tally import Tally
from kubeproof.conformance.systems.kubernetes.simulation.following.transactions import (
    PREFIX,
    Read,
    Transaction,
    add_intent,
    is_target,
    name_key,
    split_swap,
)
from kubeproof.conformance.validation.following import NUMBERS, Follower
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.apiserver.storage.objects import end_of_prefix
from kubeproof.impl.control_plane.messages import Call, StoreAnswer, StoreCall, StoreEvents
from kubeproof.impl.sim.world import World
from kubeproof.impl.store.mvcc import Store
from kubeproof.impl.store.records import KeyValue, is_tombstone
from kubeproof.impl.store.requests import PutRequest, RangeRequest, RangeResponse, TxnResponse
from kubeproof.models import end_to_end as spec
from kubeproof.models.logic.formulas import Symbol
from kubeproof.models.mvcc import Revision

NO_OP = Transaction()


@dataclass(slots=True)
class _Serving:
    """What a server has done so far for the request of a client. Only the object that the request is for counts."""

    call: Call
    read: Read | None = None
    unsettled: Transaction | None = None
    """The last transaction, until it is acknowledged or the server has read the object again."""
    acknowledged: Transaction | None = None
    decided_on: int = 0
    """The last version that the server was allowed to remove."""


@dataclass(slots=True)
class _Server:
    awaited: dict[int, tuple[Transaction | Read, _Serving | None]] = field(default_factory=dict)
    """By the number of the request to etcd."""
    serving: dict[int, _Serving] = field(default_factory=dict)
    """By the id of the client's call."""


class StoreMapping:
    """Follows a run until the first step that the specification forbids, or does not describe."""

    def __init__(self, world: World, members: Sequence[str], servers: Iterable[str]) -> None:
        self.tally = Tally(spec.end_to_end.name, "acknowledged writes", world)
        self._members = members
        self._servers = {name: _Server() for name in servers}
        self._offset = 0
        """The index in the specification minus that in the log, which starts anew after a restore."""
        self._numbers = {0: 0}
        """The number of each write, by its revision."""
        self._writes: list[KeyValue] = [KeyValue()]
        self._contents: dict[bytes, Content | None] = {b"": None}
        self._keys: set[bytes] = set()
        self._other_keys: set[bytes] = set()
        """The keys without an object, such as those of allocated addresses."""
        self._requests: dict[int, tuple[StoreCall, Transaction | Read]] = {}
        """By the id of the message."""
        self._entries: list[tuple[Transaction, int]] = [(NO_OP, 0)]
        """Each entry with the number of its write, or 0, as the first member has applied it."""
        self._state = Follower(spec.end_to_end, {Revision: NUMBERS}, self._describe_rigid())

    def _describe_rigid(self) -> dict[Symbol, Any]:
        fields = (spec.key, spec.content, spec.base, spec.version, spec.decided_on)
        marks = (spec.deletes, spec.binds, spec.finalizes, spec.in_background, spec.creates_on_update)
        contents: dict[bytes, Any] = self._contents
        return {
            **{symbol: attrgetter(symbol.name) for symbol in (*fields, *marks)},
            spec.revision_0.symbol: lambda: 0,
            spec.no_node.symbol: lambda: "",
            spec.no_op.symbol: lambda: NO_OP,
            spec.successor: lambda index, following: index + 1 == following,
            spec.read_key: attrgetter("key"),
            spec.uid: lambda value: contents[value].uid,
            spec.node: lambda value: contents[value].node,
            spec.finalized: lambda value: contents[value].is_finalized,
            spec.awaits_collector: lambda value: contents[value].awaits_collector,
            spec.terminating: lambda value: contents[value].is_terminating,
        }

    @property
    def has_stopped(self) -> bool:
        """Whether the state of the specification no longer corresponds to the cluster. It must then get no further steps."""
        return bool(self.tally.finding or self.tally.omitted)

    # ---- API servers

    def ask(self, server: str, call: Call | None, message: StoreCall) -> None:
        """Map a request that a server sends to etcd."""
        request = message.request
        own = self._servers[server]
        step: Transaction | Read
        if isinstance(request, RangeRequest) and not (request.range_end or request.serializable or request.revision):
            serving = self._find_serving(own, call, request.key)
            step = Read(self._add_key(request.key))
            self._state.take("request_read", step)
        elif (swap := split_swap(request)) and self._is_about_object(swap[1]):
            base, change = swap
            serving = self._find_serving(own, call, change.key)
            step = Transaction(self._add_key(change.key), base=self._find_number(base))
            step.deletes = not isinstance(change, PutRequest)
            step.content = change.value if isinstance(change, PutRequest) else self._get_value(step.base)
            named = add_intent(step, serving.call.request if serving else NO_REQUEST)
            if serving:
                serving.unsettled = step
                # The second write of a request, such as the removal after the mark, is based on its first.
                step.version = 0 if serving.acknowledged else self._find_number(named)
            try:
                self._send(server, step, serving)
            except NotAllowed as error:
                sender = f" for {call.sender}" if call else ""
                what = f"{server} sends etcd {step.describe()}{sender}" + (f", based on resourceVersion {base}" if base else "")
                self._reject(what, error, step.key)
        else:
            return
        own.awaited[message.number] = step, serving
        self._requests[id(message)] = message, step

    def _find_serving(self, server: _Server, call: Call | None, key: bytes) -> _Serving | None:
        if call is None or not key.startswith(PREFIX) or not is_target(call.request, key):
            return None
        return server.serving.setdefault(id(call), _Serving(call))

    def _is_about_object(self, change: Any) -> bool:
        if isinstance(change, PutRequest) and not self._is_object(change.key, change.value):
            self._other_keys.add(change.key)
        return change.key not in self._other_keys

    def _send(self, server: str, transaction: Transaction, serving: _Serving | None) -> None:
        state = self._state
        old = self._get_value(transaction.base)
        if not transaction.base and not transaction.deletes:
            state.take("send_creation", transaction)
        elif not old:
            raise NotAllowed("send_update", "compares_what_was_read", None, "")
        elif not transaction.deletes:
            state.take("send_binding" if transaction.binds else "send_update", server, transaction, old)
        elif serving and serving.decided_on and not state.is_enabled("send_removal", server, transaction, old):
            transaction.decided_on = serving.decided_on
            state.take("send_overtaken_removal", server, transaction, old, self._get_value(serving.decided_on))
        else:
            state.take("send_removal", server, transaction, old)
            if serving:
                serving.decided_on = transaction.base

    def receive(self, server: str, message: StoreAnswer | StoreEvents) -> None:
        """Map what a server learns from etcd."""
        member = message.sender
        if isinstance(message, StoreEvents):
            self._read(server, member, [event.kv for response in message.responses for event in response.events])
            return
        answer = message.answer
        step, serving = self._servers[server].awaited.pop(message.number, (None, None))
        if isinstance(answer, RangeResponse):
            if isinstance(step, Read) and step.result != answer.kvs:
                self._serve(member, step, answer)
            if isinstance(step, Read) and serving:
                serving.read = step
                serving.unsettled = None
            self._read(server, member, answer.kvs)
        elif isinstance(answer, TxnResponse) and isinstance(step, Transaction):
            if answer.succeeded and answer.header:
                self._acknowledge(server, member, step, answer.header.revision, serving)
                return
            found = [pair for response in answer.responses if isinstance(response, RangeResponse) for pair in response.kvs]
            self._read(server, member, found)
            if serving and step.deletes and not found:  # Another request has removed the object, which is as good.
                serving.unsettled = None

    def _read(self, server: str, member: str, pairs: Iterable[KeyValue]) -> None:
        for pair in pairs:
            if self._is_object(pair.key, pair.value):
                try:
                    self._state.take("read", server, member, self._find_number(pair.mod_revision), pair.key, pair.value)
                except NotAllowed as error:
                    self._reject(f"{member} shows {server} {_describe_pair(pair)}", error, pair.key)

    def _acknowledge(self, server: str, member: str, transaction: Transaction, revision: int, serving: _Serving | None) -> None:
        number = self._find_number(revision)
        try:
            self._state.take("acknowledge", member, number, transaction)
        except NotAllowed as error:
            what = f"{member} tells {server} that {transaction.describe()} has made resourceVersion {revision}"
            self._reject(what, error, transaction.key)
            return
        self.tally.accepted += 1
        self._read(server, member, [self._writes[number]])
        if serving:
            serving.acknowledged = transaction
            serving.unsettled = None

    def respond(self, server: str, call: Call, response: Response) -> None:
        """Compare the response to a client with what etcd has told the server."""
        serving = self._servers[server].serving.pop(id(call), None) or _Serving(call)
        if call.request.method == "GET":
            self._check_read(server, serving, response)
        elif response.code >= 300:
            return
        elif unsettled := serving.unsettled:
            what = f"{server} tells {call.sender} that {unsettled.describe()} has succeeded, without an acknowledgement by etcd"
            self._reject(what, NotAllowed("acknowledge", "was_applied", None, ""), unsettled.key)
        elif (last := serving.acknowledged) and last.deletes and last.finalizes and finalizers(response.body):
            # Only the response shows whether a patch has left a finalizer.
            try:
                self._send(server, replace(last, finalizes=False), None)
            except NotAllowed as error:
                self._reject(f"{server} has removed {name_key(last.key)} for an update that leaves a finalizer", error, last.key)

    def _check_read(self, server: str, serving: _Serving, response: Response) -> None:
        request = serving.call.request
        body = response.body
        if request.query.get("resourceVersion") or not isinstance(body, dict):
            return
        name = parse_object_reference(request.path).get("name")
        version = at(body, "metadata", "resourceVersion")
        if response.code == 200 and name and version and at(body, "metadata", "name") == name:
            got = [int(version)]
            news = f"resourceVersion {version}"
        elif response.code == 404 and name and at(body, "details", "name") == name:
            got = []
            news = "NotFound"
        else:
            return
        if serving.read is None or got != [pair.mod_revision for pair in serving.read.result or ()]:
            what = f"{server} responds with {news} to a GET of {request.path} by {serving.call.sender}"
            error = NotAllowed("serve_read", "confirmed", None, "")
            self.tally.reject(f"{what}, without a linearizable read that has this result", error, name)

    def crash(self, server: str) -> None:
        """Map the crash of a server."""
        self._servers[server] = _Server()
        self._state.take("crash", server)

    # ---- members

    def apply(self, member: str, index: int, cause: StoreCall | None, changes: Sequence[KeyValue], store: Store) -> None:
        """Map an entry that a member has applied, with the request that it contains if that was not refused, and its effect."""
        _, step = self._requests.get(id(cause), (None, NO_OP))
        transaction = step if isinstance(step, Transaction) else NO_OP
        changes = [pair for pair in changes if self._changes_object(pair)]
        index += self._offset
        state = self._state
        try:
            state.take("deliver", member, index, transaction)
            if index <= state.get(spec.applied, member):
                self._compare_store(member, index, store)
            elif not changes:
                self._advance(member, index, transaction, 0)
            elif transaction is NO_OP and index == len(self._entries):
                self._take_other_write(member, cause, changes[0].key)
            else:
                self._advance(member, index, transaction, self._add_write(changes[0]))
                value = b"" if transaction.deletes else transaction.content
                if [(pair.key, pair.value) for pair in changes] != [(transaction.key, value)]:
                    raise NotAllowed("apply", None, spec.contains, "its store has got another change")
        except NotAllowed as error:
            what = "which writes no object" if transaction is NO_OP else transaction.describe()
            effect = f"makes resourceVersion {changes[0].mod_revision}" if changes else "changes nothing"
            self._reject(f"{member} applies entry {index - self._offset}, {what}, and {effect}", error, transaction.key)

    def _take_other_write(self, member: str, cause: StoreCall | None, key: bytes) -> None:
        """Stop at a write that is no compare-and-swap of an API server. The hypothesis excuses only other senders."""
        if cause and cause.sender in self._servers:
            what = f"{member} changes {name_key(key)} for {cause.sender}, without comparing its resourceVersion"
            self._reject(what, NotAllowed("send_update", "compares_what_was_read", None, ""), key)
        else:
            what = f"{member} changes {name_key(key)} without a compare-and-swap of an API server"
            self.tally.omit(what, f"the theorem assumes that {spec.ONLY_API_SERVERS.sentence.partition(';')[0]}")

    def _advance(self, member: str, index: int, transaction: Transaction, number: int) -> None:
        if number:
            self._state.take("apply", member, index, transaction, number)
        else:
            self._state.take("reject", member, index, transaction)
        if index == len(self._entries):
            self._entries.append((transaction, number))

    def load(self, member: str, index: int, store: Store) -> None:
        """Map a store that a member has loaded from its disk or from a snapshot, and which has the log up to an index."""
        index += self._offset
        try:
            if index >= len(self._entries):
                raise NotAllowed("install_snapshot", None, spec.applied, "no member has applied that entry")
            for skipped in range(self._state.get(spec.applied, member) + 1, index + 1):
                transaction, number = self._entries[skipped]
                self._state.take("deliver", member, skipped, transaction)
                self._advance(member, skipped, transaction, number)
            self._compare_store(member, index, store)
        except NotAllowed as error:
            self._reject(f"{member} loads a store with the entries up to {index - self._offset}", error, b"")

    def restore(self, index: int) -> None:
        """Continue with a new log, whose store at an index is a backup with all writes."""
        self._offset = len(self._entries) - 1 - index

    def _compare_store(self, member: str, index: int, store: Store) -> None:
        """Raise NotAllowed if a member that has replayed its log has other objects than in the specification."""
        if index < self._state.get(spec.applied, member):
            return
        objects = self._list_objects(store)
        for key in sorted(self._keys | objects.keys()):
            pair = objects.get(key)
            number = self._find_number(pair.mod_revision) if pair else 0
            if not self._state.get(spec.mod_revision, member, key, number) or (pair and pair.value != self._get_value(number)):
                what = f"has {_describe_pair(pair)}" if pair else f"lacks {name_key(key)}"
                raise NotAllowed("apply", None, spec.mod_revision, f"its store {what}, unlike the result of the log")

    def serve(self, member: str, cause: StoreCall, response: object) -> None:
        """Map a linearizable read that a member serves."""
        _, read = self._requests.get(id(cause), (None, None))
        if isinstance(read, Read) and isinstance(response, RangeResponse):
            self._serve(member, read, response)

    def _serve(self, member: str, read: Read, response: RangeResponse) -> None:
        read.result = response.kvs
        if read.key in self._other_keys:
            return
        pair = response.kvs[0] if response.kvs else KeyValue()
        try:
            self._state.take("confirm_read", member, read)
            self._state.take("serve_read", member, read, self._find_number(pair.mod_revision), pair.value)
        except NotAllowed as error:
            result = f"resourceVersion {pair.mod_revision}" if response.kvs else "NotFound"
            self._reject(f"{member} serves a linearizable read of {name_key(read.key)} with {result}", error, read.key)

    # ---- elements

    def _add_key(self, key: bytes) -> bytes:
        if key not in self._keys:
            self._keys.add(key)
            for member in self._members:
                self._state.put(spec.mod_revision, (member, key, 0), True)
        return key

    def _add_write(self, pair: KeyValue) -> int:
        if pair.mod_revision not in self._numbers:
            self._numbers[pair.mod_revision] = len(self._writes)
            self._writes.append(pair)
        return self._numbers[pair.mod_revision]

    def _find_number(self, revision: int) -> int:
        """Return the number of the write that has made a revision. If none has, no write will ever get that number."""
        return self._numbers.get(revision, -revision)

    def _get_value(self, number: int) -> bytes:
        return self._writes[number].value if number > 0 else b""

    def _is_object(self, key: bytes, value: bytes) -> bool:
        if not key.startswith(PREFIX):
            return False
        if value not in self._contents:
            decoded = msgspec.json.decode(value)
            self._contents[value] = Content.of(decoded) if "kind" in decoded else None
        return self._contents[value] is not None

    def _changes_object(self, pair: KeyValue) -> bool:
        if is_tombstone(pair):
            return pair.key in self._keys and pair.key not in self._other_keys
        return self._is_object(pair.key, pair.value)

    def _list_objects(self, store: Store) -> dict[bytes, KeyValue]:
        pairs, *_ = store.range(PREFIX, end_of_prefix(PREFIX.decode()))
        return {pair.key: pair for pair in pairs if self._is_object(pair.key, pair.value)}

    def _reject(self, what: str, error: NotAllowed, key: bytes) -> None:
        self.tally.reject(what, error, name_key(key).rpartition("/")[2])


def _describe_pair(pair: KeyValue) -> str:
    return f"{name_key(pair.key)} at resourceVersion {pair.mod_revision}"
