"""Judges the Run of an API server: sends the same requests at the same times to the reference, which makes the same choices.

The Run also has the requests of controllers, schedulers and kubelets. So the writes that they cause are checked by the rules.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from random import Random
from typing import Any, NamedTuple

import msgspec
from msgspec import UNSET

from kubeproof.conformance.run.details.evidence import Evidence, RejectionDetails
from kubeproof.conformance.run.format import CannotBeJudged, Named, Rejected
from kubeproof.conformance.run.limits import LimitReached
from kubeproof.conformance.run.run import RunReader
from kubeproof.conformance.run.verdict import InvalidInput, shortened
from kubeproof.conformance.systems.kubernetes.answers.apiserver.bodies import sent_body
from kubeproof.conformance.systems.kubernetes.answers.apiserver.comparison import Comparison, Difference
from kubeproof.conformance.systems.kubernetes.answers.apiserver.hidden_values import ComparisonWithOmissions, HiddenValues
from kubeproof.conformance.systems.kubernetes.answers.apiserver.run_events import (
    Compact,
    Event,
    Options,
    Request,
    Response,
    WatchEvent,
    WebhookRequest,
    WebhookResponse,
)
from kubeproof.conformance.systems.kubernetes.answers.apiserver.same_answers import SAME_ANSWERS, OtherAnswer
from kubeproof.conformance.systems.kubernetes.answers.comparing import ComparingChecker
from kubeproof.conformance.systems.kubernetes.host.server import OWN, ReportingServer
from kubeproof.conformance.systems.kubernetes.objects.confidential import NEEDS_VALUES
from kubeproof.conformance.systems.kubernetes.objects.fields import seconds
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.rules.checker import Checker, all_rules, rules_with
from kubeproof.conformance.systems.kubernetes.rules.monitor import Monitor
from kubeproof.conformance.systems.kubernetes.rules.rule import BODIES
from kubeproof.impl.apiserver import messages, storage
from kubeproof.impl.apiserver.access import Access
from kubeproof.impl.apiserver.custom.converted_watch import ConvertedWatch
from kubeproof.impl.apiserver.watch import Event as Change
from kubeproof.impl.apiserver.watch import Watch
from kubeproof.impl.apiserver.webhook_calls import Call, Calls, Result, Webhooks, until_calls


def open_run(path: str, blocks: Iterator[bytes], cache_lag_s: float | None = None) -> tuple[RunReader[Event], RunChecker]:
    """The events of a Run, and a reference that begins as the recorded server has begun. Raises InvalidInput."""
    run = RunReader[Event](path, Event, blocks)
    try:
        options = msgspec.convert(run.header.options, Options)
    except msgspec.ValidationError as error:
        raise InvalidInput(path, 1, f"options: {error}") from None
    if options.revision > 1:
        raise InvalidInput(path, 1, "options.revision: expected a server that started without objects, not with those of --data")
    return run, RunChecker(options, LAG_S if cache_lag_s is None else cache_lag_s)


WATCH = messages.Request("GET", "")
"""Stands for the request of a watch, which is forgotten after its response."""
LAG_S = 5.0
"""The assumed lag of caches. A component that waits for a webhook falls further behind."""
SKEW_S = 2.0
"""The times of a Run have whole seconds, and a component reads its clock at the start of its turn."""
DISCOVERY = re.compile(r"^request \d+: GET /apis(?:/[^/?]+/[^/?]+)?/?(?:\?|$)")
COMPLETED = "admissionregistration.k8s.io", "certificates.k8s.io"
"""Groups whose discovery lacked categories and subresources in the releases that wrote no `admin_token_sha256`."""
ABOUT_RELEASE = re.compile(r"^request \d+: GET /(?:version|openapi)(?:[/?]|$)")
"""Requests for documents that describe the release of kubeproof which wrote the Run, and no state of the cluster."""


class _Waiting(NamedTuple):
    """An operation of the reference that waits for webhooks: its calls, those that the Run has shown, and their results."""

    operation: storage.Operation[Any]
    calls: Calls
    seen: list[Call]
    results: list[Result]


class BrokenRule(Rejected):
    """The request in a line has made a write that violates a rule."""

    def __init__(self, rule: str, line: int, sentence: str, lag_s: float) -> None:
        super().__init__(rule, sentence)
        self._line = line
        self._lag_s = lag_s

    @property
    def message(self) -> str:
        """One sentence for people."""
        return f"line {self._line}: {self}"

    def details(self, path: str) -> RejectionDetails:
        """For the details of a result."""
        what = f"no state of the {self._lag_s:g} s before justifies this write; --cache-lag sets that time"
        return RejectionDetails(line=self._line, evidence=[Evidence(path, self._line, what)])


class RunChecker(ComparingChecker):
    """Judges the events in order. `events` counts those that are accepted."""

    def __init__(self, options: Options, lag_s: float) -> None:
        super().__init__(SAME_ANSWERS, "the Run has no response and no event of a watch")
        self._time = options.time
        self._is_of_earlier_release = not options.admin_token_sha256
        access = Access(options.authorization, options.admin_token_sha256)
        self._lag_s = lag_s
        self._monitor = Monitor(Checker(rules_with(BODIES)), History(skew_s=SKEW_S))
        self._server = ReportingServer(lambda: self._time, Random(options.seed), self._monitor.add, access=access)
        self._monitor.checked.clear()  # The objects that every cluster has are not in the Run.
        self._requests: dict[int, tuple[int, messages.Request]] = {}
        """Those without a response yet, with their lines."""
        self._names: dict[int, str] = {}
        """The requests, for people."""
        self._responses: dict[int, messages.Response] = {}
        """Those of the reference that are not compared yet."""
        self._watches: dict[int, Watch] = {}
        self._shown: dict[int, list[Change]] = {}
        """Events of the reference's watches that are not compared yet."""
        self._waiting: dict[int, _Waiting] = {}
        self._resumed = 0.0
        """The latest time at which a request was still waiting."""
        self._hides_values = bool(options.hides_values)
        self._hidden = HiddenValues()

    def judged(self) -> tuple[Named, ...]:
        """The properties that were checked. Without a response, the writes are only those of the reference."""
        compared = super().judged()
        rules = sorted(self._monitor.checked - self._monitor.unchecked.keys()) if compared else []
        return *compared, *[all_rules()[id_] for id_ in rules]

    def not_judged(self) -> dict[str, str]:
        """Why other properties were not checked."""
        return super().not_judged() | self._monitor.unchecked

    def take(self, line: int, event: Event) -> None:
        """Judge an event. Raises OtherAnswer, BrokenRule, CannotBeJudged, or LimitReached if it needs a hidden value."""
        match event:
            case Request():
                self._send(line, event)
            case Response():
                self._compare_response(line, event)
                self._report_violation(event.args.number)
            case WatchEvent():
                self._compare_event(line, event)
            case WebhookRequest():
                self._compare_call(line, event)
            case WebhookResponse():
                self._take_result(event)
            case Compact():
                self._server.run(storage.compact(event.args.revision))
        self.has_compared |= isinstance(event, Response | WatchEvent)
        self.events += 1

    def _report_violation(self, number: int) -> None:
        """A response that differs comes first, since the writes are then not those of the recorded server."""
        line, _ = self._requests.pop(number)
        if self._monitor.violations:
            rule = next(iter(self._monitor.violations))
            raise BrokenRule(rule, line, self._monitor.violations.pop(rule), self._lag_s)

    def _send(self, line: int, event: Request) -> None:
        sent = event.args
        history = self._monitor.history
        self._time = sent.time
        try:
            history.now = seconds(sent.time)
        except ValueError:
            raise CannotBeJudged(f"args.time: expected a time such as 2026-01-31T12:00:00Z, got {sent.time!r}") from None
        if self._waiting:
            self._resumed = history.now
        elif history.now > self._resumed + self._lag_s:
            history.forget_until(history.now - self._lag_s - 1)
        try:
            body = b"" if sent.body is UNSET else sent_body(sent.body)
        except ValueError as error:
            raise CannotBeJudged(f"args.body: {error}") from None
        self._names[sent.number] = f"request {sent.number}: {sent.method} {sent.path}"
        request = messages.Request.to(sent.method, sent.path, sent.headers, body)
        self._requests[sent.number] = line, request
        self._hidden.note_request(request)
        context = self._server.context(Webhooks.SKIPPED if sent.skips_webhooks else Webhooks.CALLED)
        self._go_on(sent.number, self._server.api.handle(request, context))

    def _go_on(self, number: int, operation: storage.Operation[Any], results: list[Result] | None = None) -> None:
        """Take a request, or the conversion for a watch, to its end or to its next calls."""
        _, request = self._requests.get(number, (0, OWN))
        found = self._server.run_for(request, until_calls(operation, results))
        if isinstance(found, Calls):
            self._waiting[number] = _Waiting(operation, found, [], [])
        elif found is not None:
            if isinstance(found.body, Watch):
                self._watches[number], found = found.body, found._replace(body=None)
            self._responses[number] = found

    def _compare_call(self, line: int, event: WebhookRequest) -> None:
        seen = event.args
        if seen.number not in self._names:
            raise CannotBeJudged(f"args.number: expected that of an earlier request, got {seen.number}")
        watch = self._watches.get(seen.number)
        if seen.number not in self._waiting and isinstance(watch, ConvertedWatch) and watch.is_behind:
            self._go_on(seen.number, watch.catch_up())
        waiting = self._waiting.get(seen.number)
        if waiting is None or len(waiting.seen) == len(waiting.calls):
            codes = (self._responses[seen.number].code,) if seen.number in self._responses else ()
            raise self._reject(line, seen.number, Difference("webhook", None, seen.webhook), codes)
        waiting.seen.append(call := waiting.calls[len(waiting.seen)])
        expected = {"webhook": call.webhook, "url": call.url, "body": call.review}
        body = call.review if seen.body is UNSET else seen.body
        self._compare(line, seen.number, expected, {"webhook": seen.webhook, "url": seen.url, "body": body})

    def _take_result(self, event: WebhookResponse) -> None:
        seen = event.args
        waiting = self._waiting.get(seen.number)
        if waiting is None or len(waiting.results) == len(waiting.seen):
            raise CannotBeJudged(f"args.number: expected a request that has called a webhook, got {seen.number}")
        self._hidden.note_review(seen.text)
        waiting.results.append(Result(seen.outcome, seen.text, seen.code))
        if len(waiting.results) == len(waiting.calls):
            del self._waiting[seen.number]
            self._go_on(seen.number, waiting.operation, waiting.results)

    def _compare_response(self, line: int, event: Response) -> None:
        seen = event.args
        if waiting := self._waiting.get(seen.number):
            raise self._reject(line, seen.number, Difference("webhook", waiting.calls[-1].webhook, None), (seen.code,))
        expected = self._responses.pop(seen.number, None)
        if expected is None:
            raise CannotBeJudged(f"args.number: expected a request that waits for its response, got {seen.number}")
        if ABOUT_RELEASE.search(self._names[seen.number]):
            return
        self._hidden.note_response(self._requests[seen.number][1], expected)
        codes = expected.code, seen.code
        if expected.code != seen.code:
            raise self._reject(line, seen.number, Difference("code", expected.code, seen.code), codes)
        if seen.body is not UNSET:
            is_earlier = self._is_of_earlier_release and DISCOVERY.search(self._names[seen.number])
            bodies = (expected.body, seen.body)
            self._compare(line, seen.number, *(map(_without_completed, bodies) if is_earlier else bodies), codes=codes)

    def _compare_event(self, line: int, event: WatchEvent) -> None:
        seen = event.args
        watch = self._watches.get(seen.number)
        waiting = self._shown.setdefault(seen.number, [])
        if watch is None:
            raise CannotBeJudged(f"args.number: expected the request of a watch, got {seen.number}")
        if not waiting:
            waiting += watch.take(seen.time)
        if not waiting and seen.type == "BOOKMARK":
            waiting.append(watch.bookmark(seen.time))
        if not waiting:
            raise self._reject(line, seen.number, Difference("event", None, seen.type))
        self._compare(line, seen.number, waiting.pop(0)._asdict(), {"type": seen.type, "object": seen.object})

    def _compare(self, line: int, number: int, expected: Any, seen: Any, *, codes: tuple[int, ...] = ()) -> None:
        expected = msgspec.json.decode(msgspec.json.encode(expected))
        if expected == seen:
            return
        comparison = ComparisonWithOmissions() if self._hides_values else Comparison()
        if difference := comparison.difference(expected, seen, "answer"):
            raise self._reject(line, number, difference, codes)

    def _reject(self, line: int, number: int, difference: Difference, codes: tuple[int, ...] = ()) -> OtherAnswer | LimitReached:
        """Return the violation, unless the difference may come from a placeholder."""
        _, request = self._requests.get(number, (0, WATCH))
        if self._hides_values and self._hidden.may_explain(request, codes, difference):
            return LimitReached(f"line {line}: {shortened(self._names[number])}: the response {NEEDS_VALUES}")
        return OtherAnswer(line, self._names[number], difference)


def _without_completed(document: Any) -> Any:
    """A document of discovery without the resources of the groups in COMPLETED."""
    match document:
        case {"kind": "APIResourceList", "groupVersion": str(version)} if version.partition("/")[0] in COMPLETED:
            return document | {"resources": []}
        case {"kind": "APIGroupDiscoveryList", "items": list(groups)}:
            return document | {"items": [*map(_without_completed, groups)]}
        case {"metadata": {"name": str(name)}, "versions": _} if name in COMPLETED:
            return document | {"versions": []}
    return document
