"""Judges recorded answers of an API server: sends the same requests to the reference, and compares the answers."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from contextlib import suppress
from itertools import count
from random import Random
from typing import Any, NamedTuple

from msgspec import UNSET, Struct, UnsetType, field

from kubeproof.conformance.run.format import CannotBeJudged
from kubeproof.conformance.systems.kubernetes.answers.apiserver.comparison import PATTERNS, Comparison, Difference, VersionBetween
from kubeproof.conformance.systems.kubernetes.answers.apiserver.lines import Header
from kubeproof.conformance.systems.kubernetes.answers.apiserver.normal_form import normal_form
from kubeproof.conformance.systems.kubernetes.answers.apiserver.references import NothingThere, filled
from kubeproof.conformance.systems.kubernetes.answers.apiserver.same_answers import SAME_ANSWERS, OtherAnswer
from kubeproof.conformance.systems.kubernetes.answers.comparing import ComparingChecker
from kubeproof.conformance.systems.kubernetes.host.cluster import BEGIN
from kubeproof.conformance.systems.kubernetes.host.libraries import LIBRARIES
from kubeproof.conformance.systems.kubernetes.inputs.yaml_bodies import NotYaml, as_json, is_yaml
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.impl.apiserver.access import Access, Authorization
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.list_options import list_options
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.storage import is_exact
from kubeproof.impl.apiserver.watch import Event, Watch
from kubeproof.impl.apiserver.webhook_calls import Webhooks
from kubeproof.impl.client.times import timestamp

JSON = "application/json"


class ApiHeader(Header):
    """The first line also says how the recorded server has authorized requests."""

    authorization: Authorization = "AlwaysAllow"


class Exchange(Struct):
    """A line: a request with its answer, the end of an open watch, a compaction or a restart."""

    i: int
    method: str = ""
    path: str = ""
    headers: dict[str, str] = {}
    body: Any = UNSET
    code: int | UnsetType = UNSET
    answer: Any = None
    open_: str = field(name="open", default="")
    close: str = ""
    compact: Any = None
    restart: bool = False

    def __str__(self) -> str:
        return f"request {self.i}: {self.method} {self.path}" if self.method else f"end of watch {self.close}"


class OpenWatch(NamedTuple):
    """`version` is that of the bookmark after the initial events, if it may be any of several."""

    watch: Watch
    version: VersionBetween | None

    def events(self, now: str) -> list[dict[str, Any]]:
        """Take the events that the watch has shown."""
        return [self._in_any_version(event)._asdict() for event in self.watch.take(now)]

    def _in_any_version(self, event: Event) -> Event:
        if event.type != "BOOKMARK" or self.version is None:
            return event
        metadata = event.object["metadata"] | {"resourceVersion": self.version}
        return event._replace(object=event.object | {"metadata": metadata})


class ApiChecker(ComparingChecker):
    """Judges the answers in order. `events` counts those that are accepted."""

    def __init__(self, authorization: Authorization = "AlwaysAllow") -> None:
        super().__init__(SAME_ANSWERS, "the trace has no response")
        seconds = count(BEGIN + 1)
        self._clock: Callable[[], str] = lambda: timestamp(next(seconds))
        """A second passes with each reading."""
        self._server = Alone(self._clock, Random(0), libraries=LIBRARIES, access=Access(authorization))
        self._answers: dict[int, Any] = {}
        self._watches: dict[str, OpenWatch] = {}
        self._comparison = Comparison()

    def take(self, line: int, exchange: Exchange) -> None:
        """Judge an answer. Raises OtherAnswer or CannotBeJudged."""
        if exchange.i != self.events:
            raise CannotBeJudged(f"i: expected {self.events}, the number of the request, got {exchange.i}")
        if exchange.compact is not None:
            self._server.compact()
        elif exchange.restart:
            self._server.restart()
        elif exchange.close or exchange.method:
            code, answer = self._closed(exchange.close) if exchange.close else self._answered(exchange)
            self._answers[exchange.i] = answer
            self._compare(line, exchange, code, answer)
        else:
            raise CannotBeJudged("expected method, close, compact or restart")
        self.events += 1

    def _compare(self, line: int, exchange: Exchange, code: int, answer: Any) -> None:
        if exchange.code is UNSET:
            raise CannotBeJudged("code: expected the HTTP status of the response")
        difference = self._comparison.difference(normal_form(answer), _normal_form(exchange.answer), "answer")
        if code != exchange.code:
            difference = Difference("code", code, exchange.code)
        if difference:
            raise OtherAnswer(line, str(exchange), difference)
        self.has_compared = True

    def _answered(self, exchange: Exchange) -> tuple[int, Any]:
        """The answer of the reference. What an open watch shows is compared when it is closed."""
        try:
            path, headers, body = filled([exchange.path, exchange.headers, exchange.body], self._answers)
        except NothingThere as problem:
            raise CannotBeJudged(str(problem)) from None
        data = b"" if body in (UNSET, None) else body.encode() if isinstance(body, str) else json.dumps(body).encode()
        request = Request.to(exchange.method, path, {"Accept": JSON} | headers, data)
        if is_yaml(request.headers.get("content-type", JSON)):
            with suppress(NotYaml):  # the server rejects it
                request = request._replace(body=as_json(data))
        response = self._server.handle(request, Webhooks.UNREACHABLE)
        if response.code == 404 and exchange.code not in (404, 405) and not self._server.api.serves(request.path):
            raise CannotBeJudged(f"path: expected a resource that the reference serves, got {request.path}")
        if exchange.method == "HEAD":
            return response.code, None
        if response.code >= 400 and isinstance(body, dict):
            return response.code, _with_any_suffix(response.body, exchange.answer, body)
        if not isinstance(response.body, Watch):
            return response.code, self._in_any_version(request, response.body, exchange.answer)
        watch = OpenWatch(response.body, self._version(request))
        if exchange.open_:
            self._watches[exchange.open_] = watch
            return response.code, None
        return response.code, watch.events(self._clock())

    def _in_any_version(self, request: Request, answer: Any, recorded: Any) -> Any:
        """The list as the recorded one, if that is right: it may be old, or have a newer version than its last change."""
        target = self._server.api.directory.target(request.path)
        if target is None or target.name or "metadata" not in answer or answer["kind"] == "Status":
            return answer
        version = self._version(request)
        if version is None or is_exact(list_options(request.query, target.kind.strategy)):
            return answer
        wanted = int(request.query["resourceVersion"])
        seen = self._comparison.newest(str(at(recorded, "metadata", "resourceVersion")))
        if max(wanted, 1) <= seen < version.least:
            limit = request.query.get("limit", "0") if wanted else "0"
            old = {"resourceVersion": str(seen), "resourceVersionMatch": "Exact", "limit": limit}
            response = self._server.handle(request._replace(query={**request.query, **old}))
            if response.code == 200:
                return response.body
        return answer | {"metadata": answer["metadata"] | {"resourceVersion": version}}

    def _version(self, request: Request) -> VersionBetween | None:
        """Any version that is not older than the wanted one: caches of real servers do not always have the newest one."""
        wanted = request.query.get("resourceVersion")
        target = self._server.api.directory.target(request.path)
        if not wanted or target is None:
            return None
        changed_at = self._server.api.caches.of(target.key).changed_at
        return VersionBetween.of(max(changed_at, int(wanted)), self._server.store.store.revision)

    def _closed(self, name: str) -> tuple[int, Any]:
        if name not in self._watches:
            raise CannotBeJudged(f"close: expected an open watch, got {name!r}")
        return 200, self._watches.pop(name).events(self._clock())


def _with_any_suffix(status: Any, recorded: Any, sent: dict[str, Any]) -> Any:
    """A Status with the recorded name of a rejected object, if both servers have generated its name."""
    match sent, status, recorded:
        case {"metadata": {"generateName": str(prefix)}}, {"details": {"name": str(own)}}, {"details": {"name": str(seen)}}:
            generated = re.compile(re.escape(prefix) + PATTERNS["suffix"])
            if not sent["metadata"].get("name") and generated.fullmatch(own) and generated.fullmatch(seen):
                return status | {"details": status["details"] | {"name": seen}}
    return status


def _normal_form(recorded: Any) -> Any:
    """Recordings are in normal form already, except for what people edit. What is no answer of a server stays as it is."""
    try:
        return normal_form(recorded)
    except (AttributeError, LookupError, TypeError, ValueError):
        return recorded
