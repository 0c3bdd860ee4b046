"""Checks recorded calls of kube-apiserver's storage interface (Create, Update, Get, List...) against the reference.

`kubeproof check` uses this for `kubernetes-answers` files with `"of": "storage"`. For each call, the checker computes all
correct responses, and the recorded response must be among them:

- A write, or a consistent or exact read, must get the response of the reference.
- A read that is only "not older than" a version may return any state from that version on.
- A page of a list may have the continue token of etcd or that of the watch cache.

A recording can also list responses as `wrong`. None of those may be among the correct ones.
"""

from collections.abc import Callable, Iterator, Sequence
from itertools import product
from typing import Any, Literal

from msgspec import Struct, ValidationError, convert, field

from kubeproof.conformance.run.reading.format import CannotBeJudged
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.comparison import Comparison, Described, Difference
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.same_answers import (
    SAME_ANSWERS,
    RecordedRequest,
    ResponseMismatch,
)
from kubeproof.conformance.systems.kubernetes.recorded_responses.comparing import ComparingChecker
from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.selectors import InvalidSelector, fields_of, parse_fields, parse_labels
from kubeproof.impl.apiserver.storage import ContinueToken, ListOptions, Preconditions, VersionMatch
from kubeproof.impl.apiserver.storage.objects import Object, parsed_version, prepared
from kubeproof.impl.store import Server, StoreError
from kubeproof.impl.store.errors import ErrCompacted, ErrFutureRev
from kubeproof.impl.store.requests import CompactionRequest, Request, Response

RecordedResponse = dict[str, Any]
MATCHES = {match.value: match for match in VersionMatch}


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


class RecordedPreconditions(Struct, rename="camel", forbid_unknown_fields=True):
    """The preconditions of an update or a deletion."""

    uid: str = ""
    resource_version: str = ""


class CallbackResult(Struct, forbid_unknown_fields=True):
    """The result of a caller's function: an object or an error."""

    object: RecordedResponse | None = None
    error: str | None = None

    def __post_init__(self) -> None:
        if (self.object is None) == (self.error is None):
            raise ValueError("expected an object or an error")


class StepRequest(Struct, rename="camel", forbid_unknown_fields=True):
    """A call of the storage interface. What a caller's function does is recorded by its results."""

    op: Literal["Create", "Update", "Delete", "Compact", "Get", "List", "Watch"]
    key: str = ""
    object: RecordedResponse = {}
    cached: RecordedResponse | None = None
    preconditions: RecordedPreconditions = field(default_factory=RecordedPreconditions)
    ignore_not_found: bool = False
    update_of_nothing: CallbackResult | None = None
    update_of_stored: CallbackResult | None = None
    update_of_cached: CallbackResult | None = None
    validate_stored: str = ""
    validate_cached: str = ""
    resource_version: str = ""
    options: Options = field(default_factory=Options)


class ObjectShape(Struct):
    """The metadata of an object, or a list of such."""

    namespace: str = ""
    name: str = ""
    items: list[ObjectShape] = []


class EventShape(Struct):
    """An event of a watch."""

    object: ObjectShape


class ResponseShape(Struct):
    """The types of a response's optional fields, for validation only. The comparison uses the whole recorded response."""

    error: str | None = None
    object: ObjectShape | None = None
    events: list[EventShape] = []


class Step(Struct):
    """A line of the recording."""

    step: str
    request: StepRequest
    answer: RecordedResponse
    event: RecordedResponse | None = None
    wrong: list[RecordedResponse] = []

    def __post_init__(self) -> None:
        try:
            convert([self.answer, *self.wrong], list[ResponseShape])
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


STATE_DEPENDENT_ERRORS = ("AlreadyExists", "NotFound", "PreconditionFailed", "Rejected")
"""Errors that depend on the state of an object, and not on the request alone."""


class StorageChecker(ComparingChecker):
    """Checks the steps in order. `events` counts those that are accepted."""

    def __init__(self) -> None:
        super().__init__(SAME_ANSWERS, "the trace has no response")
        self._server = Server.alone()
        self._history = Server.alone()  # the same writes, and nothing is compacted
        self._changes: list[tuple[str, RecordedResponse]] = []
        self._writes: dict[int, RecordedRequest] = {}
        """The write that produced each resourceVersion."""

    @property
    def revision(self) -> int:
        """The latest resourceVersion."""
        return self._server.store.revision

    def take(self, line: int, step: Step) -> None:
        """Replay and check one step. Raises ResponseMismatch or CannotBeJudged."""
        correct, event = self.compute_correct_responses(step.request, step.answer)
        if step.answer not in correct:
            nearest, difference = _find_nearest(correct, step.answer)
            raise ResponseMismatch(line, str(step), difference, self._find_contradicting_writes(step, nearest, correct))
        if event is not None:
            self._writes[int(event["object"]["resourceVersion"])] = RecordedRequest(line, str(step))
        if event != step.event:
            raise ResponseMismatch(line, str(step), Difference("event", event, step.event))
        for wrong in step.wrong:
            if wrong == step.answer:
                continue  # It is wrong in something that the recording omits, such as the token of an Expired error.
            allowed = self.compute_correct_responses(step.request, wrong)[0] if step.request.op == "Watch" else correct
            if wrong in allowed:
                raise ResponseMismatch(line, str(step), Difference("wrong", NOT_RIGHT, wrong))
        self.has_compared = True
        self.events += 1

    def _find_contradicting_writes(
        self, step: Step, nearest: RecordedResponse, correct: Sequence[RecordedResponse]
    ) -> list[RecordedRequest]:
        """Return the fewest earlier writes that prove a response wrong, to explain the violation.

        They are writes of the first object that differs. Usually one suffices: the last before the state that is read. If the
        object is missing from a "not older than" read, all writes since are needed, to show that it existed in each of these
        states. None are needed if the request itself rules out the response.
        """
        if {nearest.get("error"), step.answer.get("error")} - {None, *STATE_DEPENDENT_ERRORS}:
            return []
        expected = _index_objects(nearest)
        recorded = _index_objects(step.answer)
        name = next((name for name in (*expected, *recorded) if expected.get(name) != recorded.get(name)), None)
        key = step.request.key.strip("/")
        changes = [
            int(event["object"]["resourceVersion"])
            for changed, event in self._changes
            if (changed.strip("/") == key if name is None else _get_full_name(event["object"]) == name)
        ]
        states = [nearest] if name in recorded else correct
        first = min(
            (int(_index_objects(state)[name].get("resourceVersion", 0)) for state in states if name in _index_objects(state)),
            default=0,
        )
        start = changes.index(first) if first in changes else max(0, len(changes) - 1)
        end = start + 1 if name in recorded else len(changes)
        return [self._writes[version] for version in changes[start:end] if version in self._writes]

    def compute_correct_responses(
        self, request: StepRequest, recorded: RecordedResponse
    ) -> tuple[list[RecordedResponse], RecordedResponse | None]:
        """Apply a request. Return all correct responses, and the event that a watch of all keys would deliver.

        The recorded response is needed for the revision up to which a watch was read, and for the name of an untyped error.
        """
        try:
            return self._apply_request(request, recorded)
        except _IllegalOption, InvalidSelector, ErrCompacted, ErrFutureRev:
            # The storage interface gives these errors no type, so recorders name them as they like.
            error = recorded.get("error")
            return [{"error": "BadRequest" if error in (None, "", *STATE_DEPENDENT_ERRORS) else error}], None

    def _apply_request(
        self, request: StepRequest, recorded: RecordedResponse
    ) -> tuple[list[RecordedResponse], RecordedResponse | None]:
        match request.op:
            case "Get":
                return self._compute_get_responses(request), None
            case "List":
                return self._compute_list_responses(request), None
            case "Watch":
                return [_capture_response(lambda: self._compute_watch_response(request, recorded.get("through", 0)))], None
        before = self._server.store.revision
        response = _capture_response(lambda: self._apply_write(request))
        if request.op == "Compact" or self._server.store.revision == before:
            return [response], None
        existed = bool(self._read_at(request.key, before).items)
        if request.op == "Delete":
            kind = "DELETED"
        elif existed:
            kind = "MODIFIED"
        else:
            kind = "ADDED"
        event = {"type": kind, "object": response["object"]}
        self._changes.append((prepared(request.key), event))
        return [response], event

    # ---- writes

    def _apply_write(self, request: StepRequest) -> RecordedResponse:
        preconditions = Preconditions(request.preconditions.uid, request.preconditions.resource_version)
        cached = None if request.cached is None else _unflatten(request.cached)
        match request.op:
            case "Create":
                return {
                    "object": _flatten(storage.run(storage.create(request.key, _unflatten(request.object)), self._call_store))
                }
            case "Update":
                change = _make_update_callback(request)
                update = storage.update(request.key, change, preconditions, cached, ignore_not_found=request.ignore_not_found)
                return {"object": _flatten(storage.run(update, self._call_store))}
            case "Delete":
                deletion = storage.delete(request.key, preconditions, _make_validation_callback(request), cached)
                return {"object": _flatten(storage.run(deletion, self._call_store))}
        storage.run(storage.compact(parsed_version(request.resource_version)), self._call_store)
        return {}

    def _call_store(self, request: Request) -> Response | StoreError:
        """Respond as etcd would. The uncompacted store gets the same writes, so that it has the same revisions."""
        if not isinstance(request, CompactionRequest):
            self._history.answer(request, 0)
        return self._server.answer(request, 0)

    # ---- reads

    def _compute_get_responses(self, request: StepRequest) -> list[RecordedResponse]:
        def read_latest() -> RecordedResponse:
            found = storage.get(request.key, request.resource_version, ignore_not_found=request.ignore_not_found)
            return {"object": _flatten(storage.run(found, self._call_store))}

        latest = _capture_response(read_latest)
        if not request.resource_version or latest.get("error", "NotFound") != "NotFound":
            return [latest]
        correct = [latest]
        for revision in self._list_readable_revisions(request.resource_version):
            items = self._read_at(request.key, revision).items
            missing = {"object": {}} if request.ignore_not_found else {"error": "NotFound", "errorResourceVersion": revision}
            correct.append({"object": _flatten(items[0])} if items else missing)
        return correct

    def _compute_list_responses(self, request: StepRequest) -> list[RecordedResponse]:
        options = _convert_options(request.options)
        correct = [_capture_response(lambda: _encode_list(storage.run(storage.list_(request.key, options), self._call_store)))]
        if "error" in correct[0] and correct[0]["error"] not in ("Expired", "TooLargeResourceVersion"):
            return correct
        if (
            request.options.resource_version_match not in MATCHES
            and options.resource_version
            and not (options.recursive and options.continue_)
        ):
            raise _IllegalOption  # it is read only with a version, and before the store is (pkg/storage/util.go)
        if "error" in correct[0]:
            return correct
        # A cache ignores the limit of a list at version 0.
        limits = {options.limit, 0} if options.resource_version == "0" else {options.limit}
        if storage.is_exact(options) or not options.resource_version:
            exact_reads = [options]
        else:
            states = self._list_readable_revisions(options.resource_version)
            exact_reads = [options._replace(resource_version=str(revision), match=VersionMatch.EXACT) for revision in states]
        return correct + [
            page for read, limit in product(exact_reads, limits) for page in self._generate_pages(request.key, read, limit)
        ]

    def _generate_pages(self, key: str, options: ListOptions, limit: int) -> Iterator[RecordedResponse]:
        """Yield the correct responses to a list of one state. They differ in the token
        (pkg/storage/testing/correctness/model.go).
        """
        page = self._list_history(key, options._replace(limit=limit))
        yield _encode_list(page)
        if not page.continue_:
            return
        if not key.endswith("/"):
            # The watch cache cuts off the key as the caller gave it, so its token keeps the slash.
            yield _encode_list(page, token_prefix="/")
        if page.items == self._list_history(key, options._replace(limit=0)).items:
            # Only objects that the selector rejects follow. A cache with an index does not visit them.
            yield _encode_list(page._replace(continue_=""))

    def _list_history(self, key: str, options: ListOptions) -> storage.ObjectList:
        """List from the store in which nothing is compacted."""
        return storage.run(storage.list_(key, options), lambda request: self._history.answer(request, 0))

    def _list_readable_revisions(self, least: str) -> range:
        """Return the revisions that a read "not older than" a version may return. Compacted ones are excluded."""
        store = self._server.store
        return range(max(int(least), store.compact_revision, 1), store.revision + 1)

    def _read_at(self, key: str, revision: int) -> storage.ObjectList:
        """Return a list with the object under a key at a revision, or an empty one."""
        return self._list_history(key, ListOptions(resource_version=str(revision), match=VersionMatch.EXACT))

    def _compute_watch_response(self, request: StepRequest, through: int) -> RecordedResponse:
        """Return all events up to a version, for a watch that was open from the start."""
        options = _convert_options(request.options)
        prefix = prepared(request.key, recursive=options.recursive)
        parsed_version(options.resource_version)
        events: list[RecordedResponse] = []
        delivered: dict[str, RecordedResponse] = {}
        for key, event in self._changes:
            if int(event["object"]["resourceVersion"]) <= through and (
                key == prefix or (options.recursive and key.startswith(prefix))
            ):
                events += _filter_event(key, event, options, delivered)
        return {"events": events, "through": through}


def _filter_event(
    key: str, event: RecordedResponse, options: ListOptions, delivered: dict[str, RecordedResponse]
) -> Iterator[RecordedResponse]:
    """Yield an event as a watch with selectors delivers it. An object that stops matching is DELETED, in its last matching
    state.
    """
    value = event["object"]
    before = delivered.pop(key, None)
    if event["type"] != "DELETED" and options.selects(_unflatten(value), fields_of):
        delivered[key] = value
        yield {"type": "ADDED" if before is None else "MODIFIED", "object": value}
    elif before is not None:
        yield {"type": "DELETED", "object": before | {"resourceVersion": value["resourceVersion"]}}


# ---- objects and responses in the format of recordings


def _capture_response(compute: Callable[[], RecordedResponse]) -> RecordedResponse:
    try:
        return compute()
    except storage.NotFound as error:
        return {"error": "NotFound", "errorResourceVersion": error.resource_version}
    except storage.StorageError as error:
        return {"error": ERRORS[type(error)]}


def _unflatten(flat: RecordedResponse) -> Object:
    """Build an object from its recorded form, which consists only of its metadata."""
    return {"metadata": dict(flat)}


def _flatten(value: Object) -> RecordedResponse:
    return {name: content for name, content in value.get("metadata", {}).items() if content}


def _encode_list(found: storage.ObjectList, token_prefix: str = "") -> RecordedResponse:
    response: RecordedResponse = {
        "items": [_flatten(item) for item in found.items],
        "resourceVersion": str(found.resource_version),
    }
    if found.continue_:
        token = ContinueToken.decode(found.continue_)
        response["continue"] = {"key": token_prefix + token.start, "resourceVersion": token.version}
    if found.remaining is not None:
        response["remainingItemCount"] = found.remaining
    return {"object": response}


def _convert_options(given: Options) -> ListOptions:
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


def _make_update_callback(request: StepRequest) -> Callable[[Object], Object]:
    """Rebuild the caller's update function from its recorded results."""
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
        return _unflatten(result.object)

    return change


def _make_validation_callback(request: StepRequest) -> Callable[[Object], None]:
    version = None if request.cached is None else request.cached.get("resourceVersion")

    def validate(value: Object) -> None:
        is_cached = value["metadata"]["resourceVersion"] == version
        error = request.validate_cached if is_cached else request.validate_stored
        if error:
            raise _RejectedByCaller

    return validate


def _index_objects(response: RecordedResponse) -> dict[tuple[str, ...], RecordedResponse]:
    """Return the objects in a response by name. For a watch, that is the object of the last event of each."""
    value = response.get("object", {})
    objects = [event["object"] for event in response.get("events", ())] or value.get("items", [value] if value else [])
    return {_get_full_name(item): item for item in objects}


def _get_full_name(value: RecordedResponse) -> tuple[str, ...]:
    return value.get("namespace", ""), value.get("name", "")


def _find_nearest(correct: Sequence[RecordedResponse], recorded: RecordedResponse) -> tuple[RecordedResponse, Difference]:
    """Return the correct response that is closest to the recorded one, with their difference: the most deeply nested."""
    found = [
        (response, difference)
        for response in correct
        if (difference := Comparison().find_difference(response, recorded, "answer"))
    ]
    return max(found, key=lambda pair: pair[1].field.count("."))
