"""Checks a recording of a real API server: replays its HTTP requests on the reference and compares the responses.

`kubeproof check` uses this for files of the format `kubernetes-answers` with `"of": "api"`, which `kubeproof record` writes.
Both responses are normalized (normal_form.py) and compared up to a renaming of UIDs and resource versions (comparison.py).
tally.py keeps the differences. What the server lacks is not applied to the reference either, so both keep the same objects.

Where Kubernetes allows several responses, the reference follows the recorded choice. For example, a list with a
`resourceVersion` may be served from a stale watch cache.
"""

import json
import re
from collections.abc import Callable
from contextlib import suppress
from itertools import count
from typing import Any, NamedTuple

from msgspec import UNSET, Struct, UnsetType, field, structs

from kubeproof.conformance.run.reading.format import CannotBeJudged, Conclusion
from kubeproof.conformance.run.results.features import Feature, Support
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.kubernetes.in_process.cluster import BEGIN
from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.conformance.systems.kubernetes.inputs.parsing.yaml_bodies import NotYaml, convert_to_json, is_yaml
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.comparison import PATTERNS, FreshDraws, VersionBetween
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.discovery import normalize_entries
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.interference import ROOT_CA
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.lines import Header
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.operations import Operation, identify_operation
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.references import (
    UnresolvedReference,
    resolve_references,
)
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.same_answers import (
    SAME_ANSWERS,
    RecordedRequest,
)
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.tally import Foreign, Reply, Tally
from kubeproof.conformance.systems.kubernetes.recorded_responses.comparing import ComparingChecker
from kubeproof.impl.apiserver.access import Access, Authorization
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.authentication import VERIFIED_USER
from kubeproof.impl.apiserver.list_options import list_options
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.settings import ISSUER, Settings
from kubeproof.impl.apiserver.storage import is_exact
from kubeproof.impl.apiserver.watch import Event, Watch
from kubeproof.impl.apiserver.webhook_calls import Webhooks
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.release import DEFAULT_RELEASE, Release

JSON = "application/json"
PREREQUISITES = ("namespaces", "serviceaccounts")
"""The reference needs these objects for others, even if the recorded server does without them."""
STREAMING = "streaming lists"
DEFAULT_ACCOUNT = Operation("create", "serviceaccounts", name="default")


class ApiHeader(Header):
    """The first line also says how the recorded server is configured, so that the reference can be configured alike."""

    authorization: Authorization = "AlwaysAllow"
    controllers: bool = False
    privileged: bool = True
    """Whether it allows privileged containers."""
    audiences: tuple[str, ...] = (ISSUER,)
    """Those of a token for which the client requests none."""
    user: dict[str, Any] | None = None
    """The UserInfo of the recorder."""
    unsent: dict[str, str] = field(default_factory=dict)
    """The themes whose scripts were not sent, or only in part, each with the reason."""


class Script(Struct):
    """Marks the first request of a script, in a recording of several."""

    name: str
    theme: str
    namespace: str = ""
    repeats: bool = False
    """Whether it has some requests of an earlier script, which are enough for one of its differences."""

    @property
    def is_everyday(self) -> bool:
        """Whether it has the everyday requests, whose responses do not depend on controllers."""
        return self.theme == "everyday"

    def adapt_header(self, header: ApiHeader) -> ApiHeader:
        """Return the header for this script. Controllers excuse no difference in the everyday requests."""
        return structs.replace(header, controllers=False) if self.is_everyday else header


class Exchange(Struct):
    """A line of the recording: a request with its response, the end of an open watch, a compaction or a restart."""

    i: int
    method: str = ""
    path: str = ""
    headers: dict[str, str] = {}
    body: Any = UNSET
    entries: tuple[str, ...] = ()
    """The groups or resources of a discovery document that are compared (discovery.py)."""
    code: int | UnsetType = UNSET
    answer: Any = None
    open_: str = field(name="open", default="")
    close: str = ""
    compact: Any = None
    restart: bool = False
    skipped: str = ""
    """Why the request was not sent."""
    failure: str = ""
    """Why it has no response."""
    ended: bool = False
    """Whether the server has ended a watch early, and without an event."""
    foreign: tuple[str, ...] = ()
    """The objects of other writers in the response or beside its page, or the namespaces whose metadata they have changed."""
    script: Script | None = None
    unconfirmed: tuple[str, ...] = ()
    """The differences that the script had only when it was first sent, and that no lag of a cache explains."""

    def __str__(self) -> str:
        return f"request {self.i}: {self.method} {self.path}" if self.method else f"end of watch {self.close}"


class OpenWatch(NamedTuple):
    """A watch on the reference. `version` is the allowed range, if any, for the bookmark after the initial events."""

    watch: Watch
    version: VersionBetween | None

    def take_events(self, now: str) -> list[dict[str, Any]]:
        """Return the events that the watch has delivered since the last call."""
        return [self._widen_bookmark_version(event)._asdict() for event in self.watch.take(now)]

    def _widen_bookmark_version(self, event: Event) -> Event:
        if event.type != "BOOKMARK" or self.version is None:
            return event
        metadata = event.object["metadata"] | {"resourceVersion": self.version}
        return event._replace(object=event.object | {"metadata": metadata})


class ApiChecker(ComparingChecker):
    """Checks the responses of one script in order. `events` counts the lines. `served` is what earlier scripts have used."""

    def __init__(
        self, header: ApiHeader | None = None, release: Release = DEFAULT_RELEASE, served: set[str] | None = None, theme: str = ""
    ) -> None:
        header = header or ApiHeader(version=1)
        super().__init__(SAME_ANSWERS, "the trace has no response")
        seconds = count(BEGIN + 1)
        self._clock: Callable[[], str] = lambda: timestamp(next(seconds))
        """A second passes with each reading."""
        self.release = release
        self._user = header.user
        self._allows_privileged = header.privileged
        self._allows_all = header.authorization == "AlwaysAllow"
        self._has_bound_role = False
        settings = Settings(release=release, allows_privileged=header.privileged, audiences=header.audiences)
        # A trace has no times, and its requests were sent much faster than this clock runs. So no grace period has passed.
        settings = settings._replace(exact_grace_periods=False)
        self._server = Alone(
            self._clock, FreshDraws(0), libraries=LIBRARIES, access=Access(header.authorization), settings=settings
        )
        self._answers: dict[int, Any] = {}
        self._watches: dict[str, OpenWatch] = {}
        self._watched: dict[str, tuple[Operation, Request]] = {}
        self.tally = Tally(set() if served is None else served, theme, has_controllers=header.controllers)

    def take(self, line: int, exchange: Exchange) -> None:
        """Replay and check one line. Raises CannotBeJudged."""
        if exchange.i != self.events:
            raise CannotBeJudged(f"i: expected {self.events}, the number of the request, got {exchange.i}")
        if exchange.compact is not None:
            self._server.compact()
        elif exchange.restart:
            self._server.restart()
        elif exchange.close:
            self._close_watch(line, exchange)
        elif exchange.method:
            self._replay(line, exchange)
        else:
            raise CannotBeJudged("expected method, close, compact or restart")
        self.events += 1

    def conclude(self) -> Conclusion:
        """Return the differences and the features of the lines so far."""
        return self.tally.conclude()

    def _replay(self, line: int, exchange: Exchange) -> None:
        tally = self.tally
        path, headers, body = exchange.path, exchange.headers, exchange.body
        is_skipped = bool(exchange.skipped)
        try:
            path, headers, body = resolve_references([path, headers, body], self._answers)
        except UnresolvedReference as problem:
            if not tally.has_departed:
                raise CannotBeJudged(str(problem)) from None
            is_skipped = True
        request = _build_request(exchange.method, path, headers, body)
        operation = identify_operation(request, self._server.api.directory.target(request.path), body)
        if self._user and operation.plural == "selfsubjectreviews" and "authorization" not in request.headers:
            request = self._send_as_recorder(request)
        tally.interference.note_request(request, body)
        self._note_lack_of_rbac(operation, request)
        if exchange.unconfirmed:
            reason = f"a difference has not recurred when its script was sent again: {join_names(exchange.unconfirmed)}"
            tally.note_gap(Gap(GapKind.UNSETTLED, reason))
        if exchange.open_:
            self._watched[exchange.open_] = operation, request
        if exchange.failure:
            tally.note_gap(Gap(GapKind.FAILED_WORK, f"request {exchange.i} has failed: {shortened(exchange.failure)}"))
            tally.doubt(operation)
        elif is_skipped or self._reviews_unknown_rights(operation, request):
            tally.skip(operation)
        elif self._is_absent(exchange, operation, request, body):
            tally.offer.note_absence(operation, _require_code(exchange))
            tally.skip(operation)
            if operation.verb == "create" and operation.resource in PREREQUISITES:
                self._server.handle(request, Webhooks.UNREACHABLE)
        elif self._has_lost_race(exchange, operation, request, body):
            tally.note_disturbance(line)
            tally.skip(operation)
        elif self._lacks_streaming(request, exchange.answer):
            tally.skip(operation)
        elif not self._adopt_default_account(exchange, operation, request):
            self._supply_default_account(exchange, operation, request, body)
            self._supply_root_ca(exchange, operation, request)
            self._send_and_compare(line, exchange, operation, request, body)

    def _is_absent(self, exchange: Exchange, operation: Operation, request: Request, body: Any) -> bool:
        """Return whether the server declines a kind of request that the reference takes."""
        offer = self.tally.offer
        if not offer.may_lack(operation, _require_code(exchange), exchange.answer):
            return False
        if self._describes_custom_group(exchange) and offer.has_served(operation.resource):
            return False  # The server has accepted the definition, so it must describe its kind as it does others.
        if operation.resource in offer.absent:
            return True
        return self._try(request, body) != exchange.code

    def _describes_custom_group(self, exchange: Exchange) -> bool:
        kinds = self._server.api.directory.kinds if exchange.entries else ()
        return any(kind.strategy.is_custom and kind.group in exchange.entries for kind in kinds)

    def _note_lack_of_rbac(self, operation: Operation, request: Request) -> None:
        """A script that tries the rights of a role shows nothing about them on a server that allows everything."""
        self._has_bound_role |= operation.plural.endswith("rolebindings")
        if self._allows_all and self._has_bound_role and "impersonate-user" in request.headers:
            self.tally.offer.absent["RBAC"] = Feature("RBAC", Support.ABSENT, "it allows each request")

    def _reviews_unknown_rights(self, operation: Operation, request: Request) -> bool:
        """Return whether a request is about rights that the recorder has by the cluster's own bindings, as with kubeadm."""
        is_bound = self._user is not None and not self._allows_all and "system:masters" not in items(self._user, "groups")
        is_own = not request.headers.keys() & {"authorization", "impersonate-user"}
        return is_bound and is_own and operation.plural in ("selfsubjectaccessreviews", "selfsubjectrulesreviews")

    def _has_lost_race(self, exchange: Exchange, operation: Operation, request: Request, body: Any) -> bool:
        """Return whether a write conflicts with a controller's. The reference omits it, so both keep the same object."""
        is_conflict = exchange.code == 409 and at(exchange.answer, "reason") == "Conflict"
        return is_conflict and self.tally.interference.may_conflict(operation) and self._try(request, body) != exchange.code

    def _send_as_recorder(self, request: Request) -> Request:
        """Return a request from the recorder's user. One that impersonates another needs the rights of the administrator."""
        if "impersonate-user" in request.headers:
            return request
        return request._replace(headers={**request.headers, VERIFIED_USER: json.dumps(self._user)})

    def _try(self, request: Request, body: Any) -> int:
        """Return the status of a dry run on the reference."""
        trial = request._replace(query={**request.query, "dryRun": "All"})
        if request.method == "DELETE" and request.body:  # The query of such a deletion is ignored.
            options = body if isinstance(body, dict) else {}
            trial = trial._replace(body=json.dumps(options | {"dryRun": ["All"]}).encode())
        return self._server.handle(trial, Webhooks.UNREACHABLE).code

    def _adopt_default_account(self, exchange: Exchange, operation: Operation, request: Request) -> bool:
        """Return whether a controller has created a namespace's account before the script, and if so, do the same."""
        if operation != DEFAULT_ACCOUNT or exchange.code != 409 or at(exchange.answer, "reason") != "AlreadyExists":
            return False
        if self._server.handle(request._replace(body=b'{"metadata":{"name":"default"}}')).code != 201:
            return False
        self.tally.interference.is_active = True
        return True

    def _supply_default_account(self, exchange: Exchange, operation: Operation, request: Request, body: Any) -> None:
        """Create the account that a controller must have created, since the server has admitted a pod that needs it."""
        is_admitted = (operation.verb, operation.resource) == ("create", "pods") and exchange.code in (201, 422)
        needs_account = at(body, "spec", "serviceAccountName") in (None, "", "default")
        if self.tally.interference.is_active and is_admitted and needs_account and self._try(request, body) == 403:
            accounts = f"{request.path.rstrip('/').removesuffix('pods')}serviceaccounts"
            self._server.handle(_build_request("POST", accounts, {}, {"metadata": {"name": "default"}}))

    def _supply_root_ca(self, exchange: Exchange, operation: Operation, request: Request) -> None:
        """Create the ConfigMap that a controller has published, since it takes a place in a page."""
        if self.tally.interference.starts_pages_with_root_ca(operation, exchange.answer):
            response = self._server.handle(_build_request("POST", request.path, {}, {"metadata": {"name": ROOT_CA}}))
            if response.code == 201:
                self.tally.interference.note_root_ca(int(response.body["metadata"]["resourceVersion"]))

    def _lacks_streaming(self, request: Request, events: Any) -> bool:
        """Return whether the server declines a streaming list, as Kubernetes does on an etcd without progress requests.

        It also takes a watch with bookmarks from no version for one (findings/apiserver-older-releases.md). Any watch from no
        version waits until the cache has the latest revision, which on such an etcd takes a write of the same resource.
        """
        query = request.query
        is_implied = query.get("allowWatchBookmarks") == "true" and query.get("resourceVersion", "0") in ("", "0")
        match events:
            case [{"type": "ERROR", "object": {"code": 500}}] if is_implied or query.get("sendInitialEvents") == "true":
                self.tally.offer.absent[STREAMING] = Feature(STREAMING, Support.ABSENT, "they end with status 500")
                return True
            case [{"type": "ERROR", "object": {"code": 504, "details": {"causes": [{"reason": "ResourceVersionTooLarge"}]}}}] if (
                not query.get("resourceVersion")
            ):
                self.tally.offer.absent[STREAMING] = Feature(STREAMING, Support.ABSENT, "they end with status 504")
                return True
        return False

    def _send_and_compare(self, line: int, exchange: Exchange, operation: Operation, request: Request, body: Any) -> None:
        code, response = self._send_to_reference(exchange, request, body)
        if code == 409 and exchange.code == 200 and at(body, "metadata", "resourceVersion"):
            # The reference loses the update, too, so that later responses about the object can be compared.
            self._compare(line, exchange, operation, code, response)
            metadata = {key: value for key, value in body["metadata"].items() if key != "resourceVersion"}
            unconditional = request._replace(body=json.dumps(body | {"metadata": metadata}).encode())
            code, response = self._send_to_reference(exchange, unconditional, body)
            if code != exchange.code:
                return
            self.tally.rejoin(operation)
        self._answers[exchange.i] = response
        if exchange.open_ and code == exchange.code == 200:
            return  # Only its events show whether a watch works.
        self._watches.pop(exchange.open_, None)
        is_list = code == exchange.code == 200 and operation.verb in ("list", "table") and operation.plural != "namespaces"
        may_shift = is_list and self.tally.interference.may_shift_page(exchange.foreign)
        self._compare(line, exchange, operation, code, response, self._list_unpaged(request, response) if may_shift else None)

    def _list_unpaged(self, request: Request, page: Any) -> Any:
        """Return the reference's whole list, in the state of one of its pages."""
        query = {key: value for key, value in request.query.items() if key not in ("limit", "continue")}
        query |= {"resourceVersion": str(at(page, "metadata", "resourceVersion")), "resourceVersionMatch": "Exact"}
        return self._server.handle(request._replace(query=query)).body

    def _compare(
        self, line: int, exchange: Exchange, operation: Operation, code: int, response: Any, unpaged: Any = None
    ) -> None:
        seen = Reply(_require_code(exchange), normalize_entries(exchange.answer, exchange.entries))
        if seen.code < 300:
            self.tally.offer.note_success(operation)
        expected = Reply(code, normalize_entries(response, exchange.entries))
        self.tally.compare(RecordedRequest(line, str(exchange)), operation, expected, seen, Foreign(exchange.foreign, unpaged))
        self.has_compared = True

    def _send_to_reference(self, exchange: Exchange, request: Request, body: Any) -> tuple[int, Any]:
        """Return the reference's status and body. The events of an open watch are compared when it is closed."""
        response = self._server.handle(request, Webhooks.UNREACHABLE)
        is_unknown = response.code == 404 and not exchange.entries and not self._server.api.serves(request.path)
        if is_unknown and exchange.code not in (404, 405):
            raise CannotBeJudged(f"path: expected a resource that the reference serves, got {request.path}")
        if exchange.method == "HEAD":
            return response.code, None
        if response.code == exchange.code == 504 and request.query.get("resourceVersionMatch") == "Exact":
            return response.code, _adopt_retry_hint(response.body, exchange.answer)
        if response.code == exchange.code == 422 and not self._allows_privileged:
            response = response._replace(body=_add_privileged_causes(response.body, exchange.answer, body))
        if response.code >= 400 and isinstance(body, dict):
            return response.code, _adopt_generated_name(response.body, exchange.answer, body)
        if not isinstance(response.body, Watch):
            return response.code, self._align_list_version(request, response.body, exchange.answer)
        watch = OpenWatch(response.body, self._find_allowed_versions(request))
        if exchange.open_:
            self._watches[exchange.open_] = watch
            return response.code, None
        return response.code, watch.take_events(self._clock())

    def _align_list_version(self, request: Request, body: Any, recorded: Any) -> Any:
        """Adapt a list of the reference to the version of the recorded list, as far as the request allows.

        A list that need only be "not older than" a version may be stale, or carry a later version than its last change.
        """
        target = self._server.api.directory.target(request.path)
        if target is None or target.name or "metadata" not in body or body["kind"] == "Status":
            return body
        version = self._find_allowed_versions(request)
        if version is None or is_exact(list_options(request.query, target.kind.strategy)):
            return body
        wanted = int(request.query["resourceVersion"])
        recorded_version = self.tally.comparison.find_latest_version(str(at(recorded, "metadata", "resourceVersion")))
        if max(wanted, 1) <= recorded_version < version.least:
            # The recorded list is stale, but not older than requested. Read that same state from the reference.
            limit = request.query.get("limit", "0") if wanted else "0"
            exact_query = {"resourceVersion": str(recorded_version), "resourceVersionMatch": "Exact", "limit": limit}
            response = self._server.handle(request._replace(query={**request.query, **exact_query}))
            if response.code == 200:
                return response.body
        return body | {"metadata": body["metadata"] | {"resourceVersion": version}}

    def _find_allowed_versions(self, request: Request) -> VersionBetween | None:
        """Return the versions that a current list may carry. A real watch cache does not always know the latest revision."""
        wanted = request.query.get("resourceVersion")
        target = self._server.api.directory.target(request.path)
        if not wanted or target is None:
            return None
        changed_at = self._server.api.caches.of(target.key).changed_at
        return VersionBetween.of(max(changed_at, int(wanted)), self._server.store.store.revision)

    def _close_watch(self, line: int, exchange: Exchange) -> None:
        if exchange.close not in self._watched:
            raise CannotBeJudged(f"close: expected an open watch, got {exchange.close!r}")
        operation, request = self._watched.pop(exchange.close)
        watch = self._watches.pop(exchange.close, None)
        if watch is None or exchange.skipped:
            return
        if self._lacks_streaming(request, exchange.answer) or (exchange.ended and self.tally.offer.note_ended_watch(operation)):
            self.tally.skip(operation)
            return
        self.tally.interference.note_request(request, None)
        self._answers[exchange.i] = watch.take_events(self._clock())
        self._compare(line, exchange, operation, 200, self._answers[exchange.i])


def _require_code(exchange: Exchange) -> int:
    if exchange.code is UNSET:
        raise CannotBeJudged("code: expected the HTTP status of the response")
    return exchange.code


def _build_request(method: str, path: str, headers: dict[str, str], body: Any) -> Request:
    if body in (UNSET, None):
        data = b""
    elif isinstance(body, str):
        data = body.encode()
    else:
        data = json.dumps(body).encode()
    request = Request.to(method, path, {"Accept": JSON} | headers, data)
    if is_yaml(request.headers.get("content-type", JSON)):
        with suppress(NotYaml):  # the server rejects it
            return request._replace(body=convert_to_json(data))
    return request


def _adopt_retry_hint(status: Any, recorded: Any) -> Any:
    """Return the Status for a future version. Only the watch cache suggests a retry, and an exact list may bypass that."""
    if at(recorded, "details", "retryAfterSeconds"):
        return status
    return status | {"details": {key: value for key, value in status["details"].items() if key != "retryAfterSeconds"}}


def _add_privileged_causes(status: Any, recorded: Any, sent: Any) -> Any:
    """Return a Status with the privileged containers among its causes. The reference rejects those only in a valid object."""
    causes = [cause for cause in items(recorded, "details", "causes") if str(at(cause, "field")).endswith(".privileged")]
    if not causes or '"privileged": true' not in json.dumps(sent, default=str):
        return status
    return status | {"details": status["details"] | {"causes": [*items(status, "details", "causes"), *causes]}}


def _adopt_generated_name(status: Any, recorded: Any, sent: dict[str, Any]) -> Any:
    """Return the Status of a rejected object with the recorded name, if both servers have generated its name."""
    match sent, status, recorded:
        case {"metadata": {"generateName": str(prefix)}}, {"details": {"name": str(own)}}, {"details": {"name": str(seen)}}:
            generated = re.compile(re.escape(prefix) + PATTERNS["suffix"])
            if not sent["metadata"].get("name") and generated.fullmatch(own) and generated.fullmatch(seen):
                return status | {"details": status["details"] | {"name": seen}}
    return status
