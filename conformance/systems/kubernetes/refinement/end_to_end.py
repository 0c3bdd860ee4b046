"""The refinement mapping from API servers to models/end_to_end: the path of each write, and linearizable reads.

With it, `explore --refines end_to_end` checks the guards of the theorem that an API server evaluates: the resourceVersion, the
finalizers and the node of a pod. A write is a read, a transaction, its delivery, its application and its acknowledgement, all
at one member. The specification has one revision for each write, so the writes are numbered in their order.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, ClassVar, NamedTuple

from kubeproof.conformance.systems.kubernetes.model.api import RESTART, Got, Sent
from kubeproof.conformance.systems.kubernetes.model.programs import Answered
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, finalizers, is_deleted, name, node_of, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import NO_REQUEST, Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.api import UPDATES, is_kept
from kubeproof.conformance.systems.kubernetes.refinement.store import (
    ApiServerStep,
    StoreAbstraction,
    build_store_mapping,
    format_object_path,
)
from kubeproof.impl.apiserver.messages import Request
from kubeproof.models import end_to_end as spec
from kubeproof.models.logic import Function
from kubeproof.models.mvcc import Revision
from kubeproof.models.raft import Index
from kubeproof.models.reads import Read

MEMBER = "member"
SERVER = "server"


class Content(NamedTuple):
    """What the specification knows of a stored object."""

    uid: str = ""
    node: str = ""
    is_finalized: bool = False
    awaits_collector: bool = False
    is_terminating: bool = False

    @classmethod
    def of(cls, value: Object) -> Content:
        """Return the content of an object."""
        return cls(uid(value), node_of(value), bool(finalizers(value)), not is_kept(value), is_deleted(value))


class Transaction(NamedTuple):
    """A request of the specification. Its versions are numbers of writes, and 0 is none."""

    key: str = ""
    content: Content = Content()
    base: int = 0
    version: int = 0
    decided_on: int = 0
    deletes: bool = False
    binds: bool = False
    finalizes: bool = False
    in_background: bool = False
    creates_on_update: bool = False


class WritePath(StoreAbstraction):
    """The store of one member. Which requests it has got before the present step stays unknown."""

    specification = spec.end_to_end
    constants: ClassVar[Mapping[Function, Any]] = {
        spec.index_0.symbol: 0,
        spec.revision_0.symbol: 0,
        spec.no_node.symbol: "",
        spec.no_op.symbol: Transaction(),
    }

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._keys = {*map(format_object_path, writes)}
        self._made: dict[int, Write] = {}
        """The writes so far, by their numbers."""
        self._latest: dict[str, int] = {}
        """The number of the latest write of each key that exists."""

    def list_fixed_elements(self) -> Elements:
        return {spec.Request: [Transaction()], spec.Content: [Content()], Index: [0], Revision: [0]}

    def compute_rigid(self, elements: Elements) -> Tuples:
        requests = elements[spec.Request]
        contents = {*elements[spec.Content], *(request.content for request in requests)}
        fields = (spec.key, spec.content, spec.base, spec.version, spec.decided_on)
        marks = (spec.deletes, spec.binds, spec.finalizes, spec.in_background, spec.creates_on_update)
        return {
            **{field: [(request, getattr(request, field.name)) for request in requests] for field in fields},
            **{mark: [request for request in requests if getattr(request, mark.name)] for mark in marks},
            spec.successor: [(index - 1, index) for index in elements[Index] if index],
            spec.read_key: [(key, key) for key in elements[Read]],
            spec.uid: [(content, content.uid) for content in contents],
            spec.node: [(content, content.node) for content in contents],
            spec.finalized: [content for content in contents if content.is_finalized],
            spec.awaits_collector: [content for content in contents if content.awaits_collector],
            spec.terminating: [content for content in contents if content.is_terminating],
        }

    def compute_state(self) -> Tuples:
        puts = [(number, format_object_path(write), Content.of(write.new)) for number, write in self._made.items() if write.new]
        return {
            spec.applied: [(MEMBER, len(self._made))],
            spec.revision: [(MEMBER, len(self._made))],
            spec.mod_revision: [(MEMBER, key, self._latest.get(key, 0)) for key in self._keys],
            spec.contains: [(MEMBER, *put) for put in puts],
        }

    def get_prior_facts(self) -> Tuples:
        return {spec.asked: ()}

    def follow(self, writes: Sequence[Write], step: ApiServerStep) -> Iterator[Proposal]:
        sent = step.sent
        answers = [body.answer for body in step.sends if isinstance(body, Answered)]
        response = next((answer for answer in answers if isinstance(answer, Got)), None)
        first = len(self._made)
        for position, write in enumerate(writes, start=1):
            if sent is not None and sent.meanwhile and position < len(writes):
                yield from self._explain_write(write._replace(request=_find_rival(sent, write)), None, len(self._made), step)
            else:
                yield from self._explain_write(write, response, first, step)
        if sent == RESTART:
            yield "crash", {"s": SERVER}
        elif sent is not None and sent.method == "GET" and response is not None:
            yield from self._explain_read(sent.to_request(), response, step)

    def _explain_write(self, write: Write, response: Got | None, first: int, step: ApiServerStep) -> Iterator[Proposal]:
        """Map a write of a request that has arrived after the write with the number `first`."""
        key = format_object_path(write)
        is_raced = step.sent is not None and bool(step.sent.meanwhile)
        request = write.request if _is_target(write.request, write) else NO_REQUEST
        options = read_options(write._replace(request=request))
        named = at(options, "preconditions", "resourceVersion") or at(options, "metadata", "resourceVersion")
        base = self._latest.get(key, 0)
        if base > first and not is_raced:
            named = None  # The second write of a request names the version of its first.
        transaction = Transaction(
            key,
            Content.of(write.value),
            base,
            self._find_number(key, named, step),
            deletes=write.new is None,
            binds=request.path.endswith("/binding") or write.request.path.endswith("/bindings"),
            finalizes=request.method in UPDATES and not (response and finalizers(response.body)),
            in_background=write.kind == "events" or is_in_background(options),
            creates_on_update=request.method in UPDATES,
        )
        decided_on = self._find_decision(transaction, first) if is_raced else 0
        transaction = transaction._replace(decided_on=decided_on)
        yield from self._send(transaction)
        number = len(self._made) + 1
        self._made[number] = write
        self._latest[key] = 0 if transaction.deletes else number
        yield "deliver", {"m": MEMBER, "i": number, "q": transaction}
        yield "apply", {"m": MEMBER, "i": number, "q": transaction, "r": number}
        yield "acknowledge", {"m": MEMBER, "q": transaction, "r": number}

    def _send(self, transaction: Transaction) -> Iterator[Proposal]:
        if not transaction.base:
            yield "send_creation", {"q": transaction}
            return
        for number in filter(None, (transaction.decided_on, transaction.base)):
            yield "read", {"s": SERVER, "m": MEMBER, "r": number, "k": transaction.key, "c": self._get_content(number)}
        arguments = {"s": SERVER, "q": transaction, "c": self._get_content(transaction.base)}
        if transaction.decided_on:
            yield "send_overtaken_removal", {**arguments, "old": self._get_content(transaction.decided_on)}
        elif transaction.deletes:
            yield "send_removal", arguments
        else:
            yield "send_binding" if transaction.binds else "send_update", arguments

    def _find_decision(self, transaction: Transaction, first: int) -> int:
        """Return the version before a race if a removal can have been decided on it, else 0."""
        read = max((number for number in self._list_numbers(transaction.key) if number <= first), default=0)
        if not transaction.deletes or read in (0, transaction.base):
            return 0
        old = self._get_content(read)
        return read if (old.is_terminating if transaction.finalizes else old.awaits_collector) else 0

    def _explain_read(self, request: Request, response: Got, step: ApiServerStep) -> Iterator[Proposal]:
        """Map a GET of one object that is ever written, if it names no resourceVersion."""
        key = next((format_object_path(write) for write in self.writes if _is_path_of(request.path, write)), None)
        if key is None or request.query.get("resourceVersion") or response.code not in (200, 404):
            return
        is_found = response.code == 200
        number = self._find_number(key, at(response.body, "metadata", "resourceVersion"), step) if is_found else 0
        yield "request_read", {"g": key}
        yield "confirm_read", {"m": MEMBER, "g": key}
        yield "serve_read", {"m": MEMBER, "g": key, "r": number, "c": Content.of(response.body) if is_found else Content()}

    def _find_number(self, key: str, version: str | None, step: ApiServerStep) -> int:
        """Return the number of the write that has given a key this resourceVersion, or else that of another write."""
        if version in (None, "", "0"):
            return 0
        numbers = [number for number in self._list_numbers(key) if step.shows(self._made[number].revision) == version]
        return max(numbers, default=len(self._made) + 1)

    def _list_numbers(self, key: str) -> list[int]:
        return [number for number, write in self._made.items() if format_object_path(write) == key]

    def _get_content(self, number: int) -> Content:
        return Content.of(self._made[number].value)


def _is_path_of(path: str, write: Write) -> bool:
    """Whether a path is that of the written object itself."""
    *scope, _ = format_object_path(write).split("/")[1:]
    return path.endswith("/".join(["", *scope, write.kind, name(write.value)]))


def _is_target(request: Request, write: Write) -> bool:
    """Whether a request is for the written object, its subresource or its collection. The server makes other writes itself."""
    paths = request.path, request.path.rpartition("/")[0], f"{request.path}/{name(write.value)}"
    return any(_is_path_of(path, write) for path in paths)


def _find_rival(sent: Sent, write: Write) -> Request:
    """Return the request that has made a write while another one was served."""
    return next((request for request in map(Sent.to_request, sent.meanwhile) if _is_target(request, write)), NO_REQUEST)


def read_options(write: Write) -> Object:
    """Return the object in a request, or the options of a deletion. These are in the query only if there is no body."""
    body = write.body or dict(write.request.query)
    return body.get("deleteOptions", body) if isinstance(body, dict) else {}


def is_in_background(options: Object) -> bool:
    return options.get("propagationPolicy") == "Background" or options.get("orphanDependents") in (False, "false")


WRITE_PATH = build_store_mapping(WritePath)
