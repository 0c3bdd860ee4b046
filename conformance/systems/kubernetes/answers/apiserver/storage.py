"""Judges recorded answers of Kubernetes' storage layer: requests on one store, each with its answer and with wrong ones.

A consistent or exact read has one right answer, that of the reference. A read that is only "not older than" a version may show
any state from that version on, so each of those is right. A page may have the continue token of etcd or that of the watch cache.
What a recording lists as `wrong` must be none of the right answers.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import product
from typing import Any, Literal

from msgspec import Struct, ValidationError, convert, field

from kubeproof.conformance.run.format import CannotBeJudged
from kubeproof.conformance.systems.kubernetes.answers.apiserver.comparison import Comparison, Described, Difference
from kubeproof.conformance.systems.kubernetes.answers.apiserver.same_answers import (
    SAME_ANSWERS,
    Asked,
    OtherAnswer,
)
from kubeproof.conformance.systems.kubernetes.answers.comparing import ComparingChecker
from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.selectors import InvalidSelector, fields_of, parse_fields, parse_labels
from kubeproof.impl.apiserver.storage import ContinueToken, ListOptions, Preconditions, VersionMatch
from kubeproof.impl.apiserver.storage.objects import Object, parsed_version, prepared
from kubeproof.impl.store import Server, StoreError
from kubeproof.impl.store.errors import ErrCompacted, ErrFutureRev
from kubeproof.impl.store.requests import CompactionRequest, Request, Response

Answer = dict[str, Any]
MATCHES = {each.value: each for each in VersionMatch}


class Token(Struct):
    """A continue token, decoded."""

    key: str
    resource_version: int = field(name="resourceVersion")


class Options(Struct, rename="camel", forbid_unknown_fields=True):
    """Options of List and Watch. How a watch begins makes no difference where it is opened before the first write."""

    recursive: bool = False
    resource_version: str = ""
    resource_version_match: str = ""
    limit: int = 0
    continue_: Token | str = field(name="continue", default="")
    label_selector: str = ""
    field_selector: str = ""
    allow_watch_bookmarks: bool = False
    send_initial_events: bool | None = None


class Wanted(Struct, rename="camel", forbid_unknown_fields=True):
    """Preconditions."""

    uid: str = ""
    resource_version: str = ""


class Returned(Struct, forbid_unknown_fields=True):
    """The result of a caller's function: an object or an error."""

    object: Answer | None = None
    error: str | None = None

    def __post_init__(self) -> None:
        if (self.object is None) == (self.error is None):
            raise ValueError("expected an object or an error")


class StepRequest(Struct, rename="camel", forbid_unknown_fields=True):
    """A call of the storage interface. What a caller's function does is recorded by its results."""

    op: Literal["Create", "Update", "Delete", "Compact", "Get", "List", "Watch"]
    key: str = ""
    object: Answer = {}
    cached: Answer | None = None
    preconditions: Wanted = field(default_factory=Wanted)
    ignore_not_found: bool = False
    update_of_nothing: Returned | None = None
    update_of_stored: Returned | None = None
    update_of_cached: Returned | None = None
    validate_stored: str = ""
    validate_cached: str = ""
    resource_version: str = ""
    options: Options = field(default_factory=Options)


class ShownObject(Struct):
    """The metadata of an object, or a list of such."""

    namespace: str = ""
    name: str = ""
    items: list[ShownObject] = []


class ShownEvent(Struct):
    """An event of a watch."""

    object: ShownObject


class Shown(Struct):
    """What an answer has if it has it. It is compared as it was recorded, with all else that it has."""

    error: str | None = None
    object: ShownObject | None = None
    events: list[ShownEvent] = []


class Step(Struct):
    """A line of the recording."""

    step: str
    request: StepRequest
    answer: Answer
    event: Answer | None = None
    wrong: list[Answer] = []

    def __post_init__(self) -> None:
        try:
            convert([self.answer, *self.wrong], list[Shown])
        except ValidationError as error:
            raise ValueError(f"a response: {error}") from None

    def __str__(self) -> str:
        return f"{self.step}: {self.request.op} {self.request.key}".rstrip()


NOT_RIGHT = Described("an incorrect response")


class _RejectedByCaller(storage.StorageError):
    """The caller's function has returned an error."""


class _IllegalOption(Exception):
    """An option has a value that the storage interface does not have."""


ERRORS: dict[type[storage.StorageError], str] = {
    storage.AlreadyExists: "AlreadyExists",
    storage.BadRequest: "BadRequest",
    storage.EmptyKey: "EmptyKey",
    storage.Expired: "Expired",
    storage.InvalidKey: "InvalidKey",
    storage.InvalidVersion: "Invalid",
    storage.PreconditionFailed: "PreconditionFailed",
    storage.TooLargeResourceVersion: "TooLargeResourceVersion",
    storage.VersionOnCreate: "ResourceVersionSetOnCreate",
    _RejectedByCaller: "Rejected",
}


OF_OBJECTS = ("AlreadyExists", "NotFound", "PreconditionFailed", "Rejected")
"""Errors that depend on what has become of an object."""


class StorageChecker(ComparingChecker):
    """Judges the steps in order. `events` counts those that are accepted."""

    def __init__(self) -> None:
        super().__init__(SAME_ANSWERS, "the trace has no response")
        self._server = Server.alone()
        self._history = Server.alone()  # the same writes, and nothing is compacted
        self._changes: list[tuple[str, Answer]] = []
        self._writes: dict[int, Asked] = {}
        """What has made each resourceVersion."""

    @property
    def revision(self) -> int:
        """The newest resourceVersion."""
        return self._server.store.revision

    def take(self, line: int, step: Step) -> None:
        """Judge a step. Raises OtherAnswer or CannotBeJudged."""
        right, event = self.right(step.request, step.answer)
        if step.answer not in right:
            nearest, difference = _nearest(right, step.answer)
            raise OtherAnswer(line, str(step), difference, self._excluding(step, nearest, right))
        if event is not None:
            self._writes[int(event["object"]["resourceVersion"])] = Asked(line, str(step))
        if event != step.event:
            raise OtherAnswer(line, str(step), Difference("event", event, step.event))
        # An answer may be wrong for something that a recording does not show, such as the token of an Expired error.
        for wrong in [each for each in step.wrong if each != step.answer]:
            if wrong in (self.right(step.request, wrong)[0] if step.request.op == "Watch" else right):
                raise OtherAnswer(line, str(step), Difference("wrong", NOT_RIGHT, wrong))
        self.has_compared = True
        self.events += 1

    def _excluding(self, step: Step, nearest: Answer, right: Sequence[Answer]) -> list[Asked]:
        """The fewest writes that exclude a wrong answer: of one object that it shows otherwise, those that made it so.

        That is one, the last before the state that is read. If the object is missing from a read of any state from a version on,
        it is all writes since, as it existed in all of these states. None are needed if the request itself excludes the answer.
        """
        if {nearest.get("error"), step.answer.get("error")} - {None, *OF_OBJECTS}:
            return []
        expected = _shown(nearest)
        seen = _shown(step.answer)
        name = next((name for name in (*expected, *seen) if expected.get(name) != seen.get(name)), None)
        key = step.request.key.strip("/")
        changes = [
            int(event["object"]["resourceVersion"])
            for changed, event in self._changes
            if (changed.strip("/") == key if name is None else _name(event["object"]) == name)
        ]
        states = [nearest] if name in seen else right
        first = min((int(_shown(each)[name].get("resourceVersion", 0)) for each in states if name in _shown(each)), default=0)
        begin = changes.index(first) if first in changes else max(0, len(changes) - 1)
        end = begin + 1 if name in seen else len(changes)
        return [self._writes[each] for each in changes[begin:end] if each in self._writes]

    def right(self, request: StepRequest, answer: Answer) -> tuple[list[Answer], Answer | None]:
        """All right answers, and the event that a watch on everything shows. A recorded watch says how far it goes."""
        try:
            return self._right(request, answer)
        except (_IllegalOption, InvalidSelector, ErrCompacted, ErrFutureRev):
            # The storage interface gives these errors no type, so recorders name them as they like.
            error = answer.get("error")
            return [{"error": "BadRequest" if error in (None, "", *OF_OBJECTS) else error}], None

    def _right(self, request: StepRequest, answer: Answer) -> tuple[list[Answer], Answer | None]:
        match request.op:
            case "Get":
                return self._gets(request), None
            case "List":
                return self._lists(request), None
            case "Watch":
                return [_answered(lambda: self._watched(request, answer.get("through", 0)))], None
        before = self._server.store.revision
        right = _answered(lambda: self._written(request))
        if request.op == "Compact" or self._server.store.revision == before:
            return [right], None
        existed = bool(self._state(request.key, before).items)
        kind = "DELETED" if request.op == "Delete" else "MODIFIED" if existed else "ADDED"
        event = {"type": kind, "object": right["object"]}
        self._changes.append((prepared(request.key), event))
        return [right], event

    # ---- writes

    def _written(self, request: StepRequest) -> Answer:
        preconditions = Preconditions(request.preconditions.uid, request.preconditions.resource_version)
        cached = None if request.cached is None else _object(request.cached)
        match request.op:
            case "Create":
                return {"object": _flat(storage.run(storage.create(request.key, _object(request.object)), self._answer))}
            case "Update":
                change = _changing(request)
                update = storage.update(request.key, change, preconditions, cached, ignore_not_found=request.ignore_not_found)
                return {"object": _flat(storage.run(update, self._answer))}
            case "Delete":
                deletion = storage.delete(request.key, preconditions, _validating(request), cached)
                return {"object": _flat(storage.run(deletion, self._answer))}
        storage.run(storage.compact(parsed_version(request.resource_version)), self._answer)
        return {}

    def _answer(self, request: Request) -> Response | StoreError:
        """Answer as etcd, and let the history have the same revisions."""
        if not isinstance(request, CompactionRequest):
            self._history.answer(request, 0)
        return self._server.answer(request, 0)

    # ---- reads

    def _gets(self, request: StepRequest) -> list[Answer]:
        def newest() -> Answer:
            found = storage.get(request.key, request.resource_version, ignore_not_found=request.ignore_not_found)
            return {"object": _flat(storage.run(found, self._answer))}

        answer = _answered(newest)
        if not request.resource_version or answer.get("error", "NotFound") != "NotFound":
            return [answer]
        right = [answer]
        for revision in self._states(request.resource_version):
            items = self._state(request.key, revision).items
            missing = {"object": {}} if request.ignore_not_found else {"error": "NotFound", "errorResourceVersion": revision}
            right.append({"object": _flat(items[0])} if items else missing)
        return right

    def _lists(self, request: StepRequest) -> list[Answer]:
        options = _options(request.options)
        right = [_answered(lambda: _list(storage.run(storage.list_(request.key, options), self._answer)))]
        if "error" in right[0] and right[0]["error"] not in ("Expired", "TooLargeResourceVersion"):
            return right
        if (
            request.options.resource_version_match not in MATCHES
            and options.resource_version
            and not (options.recursive and options.continue_)
        ):
            raise _IllegalOption  # it is read only with a version, and before the store is (pkg/storage/util.go)
        if "error" in right[0]:
            return right
        # A cache ignores the limit of a list at version 0.
        limits = {options.limit, 0} if options.resource_version == "0" else {options.limit}
        if storage.is_exact(options) or not options.resource_version:
            at = [options]
        else:
            states = self._states(options.resource_version)
            at = [options._replace(resource_version=str(each), match=VersionMatch.EXACT) for each in states]
        return right + [page for each, limit in product(at, limits) for page in self._pages(request.key, each, limit)]

    def _pages(self, key: str, options: ListOptions, limit: int) -> Iterator[Answer]:
        """The right responses to a list of one state. They differ in the token (pkg/storage/testing/correctness/model.go)."""
        page = self._list_history(key, options._replace(limit=limit))
        yield _list(page)
        if not page.continue_:
            return
        if not key.endswith("/"):
            # The watch cache cuts off the key as the caller gave it, so its token keeps the slash.
            yield _list(page, token_prefix="/")
        if page.items == self._list_history(key, options._replace(limit=0)).items:
            # Only objects that the selector rejects follow. A cache with an index does not visit them.
            yield _list(page._replace(continue_=""))

    def _list_history(self, key: str, options: ListOptions) -> storage.ObjectList:
        """List from the store in which nothing is compacted."""
        return storage.run(storage.list_(key, options), lambda request: self._history.answer(request, 0))

    def _states(self, least: str) -> range:
        """The revisions of the states that a read not older than a version may show: none that is compacted."""
        store = self._server.store
        return range(max(int(least), store.compact_revision, 1), store.revision + 1)

    def _state(self, key: str, revision: int) -> storage.ObjectList:
        """The object under a key at a revision, or none."""
        return self._list_history(key, ListOptions(resource_version=str(revision), match=VersionMatch.EXACT))

    def _watched(self, request: StepRequest, through: int) -> Answer:
        """All events up to a version, of a watch that was open from the beginning."""
        options = _options(request.options)
        prefix = prepared(request.key, recursive=options.recursive)
        parsed_version(options.resource_version)
        events: list[Answer] = []
        shown: dict[str, Answer] = {}
        for key, event in self._changes:
            if int(event["object"]["resourceVersion"]) <= through and (
                key == prefix or (options.recursive and key.startswith(prefix))
            ):
                events += _selected(key, event, options, shown)
        return {"events": events, "through": through}


def _selected(key: str, event: Answer, options: ListOptions, shown: dict[str, Answer]) -> Iterator[Answer]:
    """The event as a watch with selectors shows it. An object that is selected no more is deleted, in its last selected state."""
    value = event["object"]
    before = shown.pop(key, None)
    if event["type"] != "DELETED" and options.selects(_object(value), fields_of):
        shown[key] = value
        yield {"type": "ADDED" if before is None else "MODIFIED", "object": value}
    elif before is not None:
        yield {"type": "DELETED", "object": before | {"resourceVersion": value["resourceVersion"]}}


# ---- objects and answers as the recording has them


def _answered(compute: Callable[[], Answer]) -> Answer:
    try:
        return compute()
    except storage.NotFound as error:
        return {"error": "NotFound", "errorResourceVersion": error.resource_version}
    except storage.StorageError as error:
        return {"error": ERRORS[type(error)]}


def _object(flat: Answer) -> Object:
    """An object: all that a recording shows of one are its metadata."""
    return {"metadata": dict(flat)}


def _flat(value: Object) -> Answer:
    return {name: each for name, each in value.get("metadata", {}).items() if each}


def _list(found: storage.ObjectList, token_prefix: str = "") -> Answer:
    answer: Answer = {"items": [_flat(each) for each in found.items], "resourceVersion": str(found.resource_version)}
    if found.continue_:
        token = ContinueToken.decode(found.continue_)
        answer["continue"] = {"key": token_prefix + token.start, "resourceVersion": token.version}
    if found.remaining is not None:
        answer["remainingItemCount"] = found.remaining
    return {"object": answer}


def _options(given: Options) -> ListOptions:
    token = given.continue_
    return ListOptions(
        given.recursive,
        given.resource_version,
        MATCHES.get(given.resource_version_match, VersionMatch.UNSET),
        given.limit,
        ContinueToken(token.key, token.resource_version).encode() if isinstance(token, Token) else token,
        parse_labels(given.label_selector),
        parse_fields(given.field_selector),
    )


def _changing(request: StepRequest) -> Callable[[Object], Object]:
    """The caller's function, as far as its results are recorded."""
    version = None if request.cached is None else request.cached.get("resourceVersion")

    def change(value: Object) -> Object:
        found = value.get("metadata", {}).get("resourceVersion")
        if found is None:
            result = request.update_of_nothing
        else:
            result = request.update_of_cached if found == version else request.update_of_stored
        if result is None:
            raise CannotBeJudged("request: expected the result of the update for this object")
        if result.object is None:
            raise _RejectedByCaller
        return _object(result.object)

    return change


def _validating(request: StepRequest) -> Callable[[Object], None]:
    version = None if request.cached is None else request.cached.get("resourceVersion")

    def validate(value: Object) -> None:
        if request.validate_cached if value["metadata"]["resourceVersion"] == version else request.validate_stored:
            raise _RejectedByCaller

    return validate


def _shown(answer: Answer) -> dict[tuple[str, ...], Answer]:
    """The objects that an answer shows, by name; of a watch, the last event of each."""
    value = answer.get("object", {})
    objects = [event["object"] for event in answer.get("events", ())] or value.get("items", [value] if value else [])
    return {_name(each): each for each in objects}


def _name(value: Answer) -> tuple[str, ...]:
    return value.get("namespace", ""), value.get("name", "")


def _nearest(right: Sequence[Answer], seen: Answer) -> tuple[Answer, Difference]:
    """The right answer that it resembles most, and the difference: that in the last field of all."""
    found = [(each, difference) for each in right if (difference := Comparison().difference(each, seen, "answer"))]
    return max(found, key=lambda each: each[1].field.count("."))
