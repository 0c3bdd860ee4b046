"""Checks the trace of `kubeproof serve` by deterministic replay, for `kubeproof check`.

A new reference API server gets the recorded seed, and each request at its recorded time. It therefore makes the same random
choices, and every response, watch event and webhook call must be equal. Webhooks are not called again: their responses come
from the trace.

The trace includes the requests of controllers, schedulers and kubelets, which may be real ones. So the writes that the replay
produces are also checked against the rules of Kubernetes (rules/).
"""

import re
from bisect import bisect_right
from collections.abc import Iterator
from math import ceil, inf
from random import Random
from typing import Any, NamedTuple, cast

import msgspec
from msgspec import UNSET

from kubeproof.conformance.run.limits import LimitReached
from kubeproof.conformance.run.reading.format import CannotBeJudged, Conclusion, Named, Rejected, TraceFinding
from kubeproof.conformance.run.results.details.evidence import Evidence, RejectionDetails
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.run import RunReader
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.kubernetes.in_process.server import OWN, ReportingServer
from kubeproof.conformance.systems.kubernetes.objects.confidential import NEEDS_VALUES
from kubeproof.conformance.systems.kubernetes.objects.fields import parse_epoch_seconds
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.bodies import decode_trace_body
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.comparison import Comparison, Difference
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.hidden_values import (
    ComparisonWithOmissions,
    HiddenValues,
)
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.run_events import (
    Compact,
    Event,
    Options,
    Request,
    Response,
    WatchEvent,
    WebhookRequest,
    WebhookResponse,
)
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.same_answers import SAME_ANSWERS, ResponseMismatch
from kubeproof.conformance.systems.kubernetes.recorded_responses.comparing import ComparingChecker
from kubeproof.conformance.systems.kubernetes.rules.checker import Checker, describe, load_all_rules, select_rules_with
from kubeproof.conformance.systems.kubernetes.rules.lag import (
    BEYOND_SEARCH,
    SPARE_WRITES,
    depends_on_cache,
    describe_lag,
    find_older_state,
)
from kubeproof.conformance.systems.kubernetes.rules.monitor import Monitor
from kubeproof.conformance.systems.kubernetes.rules.rule import BODIES, Mismatch, Rule
from kubeproof.impl.apiserver import messages, storage
from kubeproof.impl.apiserver.access import Access
from kubeproof.impl.apiserver.custom.converted_watch import ConvertedWatch
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.apiserver.watch import Event as Change
from kubeproof.impl.apiserver.watch import Watch
from kubeproof.impl.apiserver.webhook_calls import Call, Calls, Result, Webhooks, until_calls
from kubeproof.impl.release import DEFAULT_RELEASE


def open_run(path: str, blocks: Iterator[bytes], cache_lag_s: float | None = None) -> tuple[RunReader[Event], RunChecker]:
    """Return a reader of a trace, and a checker whose server starts as the recorded one did. Raises InvalidInput."""
    run = RunReader[Event](path, Event, blocks)
    try:
        options = msgspec.convert(run.header.options, Options)
    except msgspec.ValidationError as error:
        raise InvalidInput(path, 1, f"options: {error}") from None
    if options.revision > 1:
        raise InvalidInput(path, 1, "options.revision: expected a server that started without objects, not with those of --data")
    return run, RunChecker(options, cache_lag_s)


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
        """The violation in one sentence."""
        return f"line {self._line}: {self}"

    def make_finding(self) -> TraceFinding:
        """Return the violation without its evidence."""
        return TraceFinding(self.property, self.message, sentence=str(self))

    def details(self, path: str) -> RejectionDetails:
        """Return the details for the result."""
        what = f"no state of the {self._lag_s:g} s before justifies this write; --cache-lag sets that time"
        return RejectionDetails(line=self._line, evidence=[Evidence(path, self._line, what)])


class RunChecker(ComparingChecker):
    """Replays and checks the events in order. `events` counts those that are accepted."""

    def __init__(self, options: Options, lag_s: float | None) -> None:
        super().__init__(SAME_ANSWERS, "the Run has no response and no event of a watch")
        self._time = options.time
        self._is_of_earlier_release = not options.admin_token_sha256
        self._has_exact_definitions = options.exact_definitions
        access = Access(options.authorization, options.admin_token_sha256)
        self._lag_s = LAG_S if lag_s is None else lag_s
        self._allows_any_lag = lag_s is None
        self._times: list[float] = []
        """When each write was made. Those of the server's start have 0."""
        self._oldest = 0
        """The oldest state that the history has."""
        self._line = 0
        self._doubts: dict[str, Gap] = {}
        """By rule, the first write that only a longer lag explains."""
        self._violations: dict[str, str] = {}
        """The first violation of each rule that is not yet reported, as a sentence."""
        self._monitor = Monitor(Checker(select_rules_with(BODIES)), History(skew_s=SKEW_S), self._note_mismatch)
        self.release = options.release or DEFAULT_RELEASE
        settings = Settings(
            release=self.release,
            coordinates_elections=options.coordinates_elections is True,
            exact_definitions=options.exact_definitions,
            exact_grace_periods=options.exact_grace_periods,
        )
        self._server = ReportingServer(
            lambda: self._time, Random(options.seed), self._add_write, access=access, settings=settings
        )
        self._monitor.checked.clear()  # The objects that every cluster has are not in the Run.
        self._requests: dict[int, tuple[int, messages.Request]] = {}
        """The requests that have no response yet, with their lines."""
        self._names: dict[int, str] = {}
        """A description of each request, for messages."""
        self._responses: dict[int, messages.Response] = {}
        """The reference's responses that have not been compared yet."""
        self._watches: dict[int, Watch] = {}
        self._shown: dict[int, list[Change]] = {}
        """Events of the reference's watches that are not compared yet."""
        self._waiting: dict[int, _Waiting] = {}
        self._resumed = 0.0
        """The latest time at which a request was still waiting."""
        self._hides_values = bool(options.hides_values)
        self._hidden = HiddenValues()

    def judged(self) -> tuple[Named, ...]:
        """Return the checked properties. Rules count only if a response has confirmed that the writes were the recorded ones."""
        compared = super().judged()
        rules = sorted(self._monitor.checked) if compared else []
        return *compared, *[load_all_rules()[id_] for id_ in rules]

    def take(self, line: int, event: Event) -> None:
        """Check an event. Raises ResponseMismatch, BrokenRule, CannotBeJudged, or LimitReached if it needs a hidden value."""
        self._line = line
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

    def conclude(self) -> Conclusion:
        """Return the writes that are in doubt."""
        return Conclusion((), [], [*self._doubts.values()], ())

    def _add_write(self, write: Write) -> None:
        self._times.append(self._monitor.history.now)
        self._monitor.add(write)

    def _note_mismatch(self, rule: str, mismatch: Mismatch, cause: object) -> None:
        sentence = describe(mismatch, cause)
        if self._allows_any_lag and (doubt := self._try_older_caches(load_all_rules()[rule], cast("Write", cause))):
            self._doubts.setdefault(rule, Gap(GapKind.UNSETTLED, f"line {self._line}: {sentence}; {doubt}", (rule,)))
        else:
            self._violations.setdefault(rule, sentence)

    def _try_older_caches(self, rule: Rule, write: Write) -> str:
        """Return the lag with which a state of the Run justifies a write, or may, as a doubt. Return "" if none does."""
        history = self._monitor.history
        start = bisect_right(self._times, 0)
        state = find_older_state(rule, write, history, range(history.observed - 1, max(self._oldest, start) - 1, -1))
        if state is not None:
            return describe_lag(ceil(history.now - self._times[state]))
        return BEYOND_SEARCH if self._oldest > start and depends_on_cache(rule, write, history) else ""

    def _observe_until(self, time: float) -> None:
        """Assume that all caches have the writes up to a time."""
        history = self._monitor.history
        observed = min(bisect_right(self._times, time), history.count - 1)
        observed = max(observed, history.observed)
        history.forget_until(-inf, history.count - observed + SPARE_WRITES)
        self._oldest = history.observed
        history.observed = history.read = observed
        history.has_lag = observed > 0

    def _report_violation(self, number: int) -> None:
        """Raise a pending rule violation. Compare the response first: if it differs, the writes are not the recorded server's."""
        line, _ = self._requests.pop(number)
        if self._violations:
            rule = next(iter(self._violations))
            raise BrokenRule(rule, line, self._violations.pop(rule), self._lag_s)

    def _send(self, line: int, event: Request) -> None:
        sent = event.args
        history = self._monitor.history
        self._time = sent.time
        try:
            history.now = parse_epoch_seconds(sent.time)
        except ValueError:
            raise CannotBeJudged(f"args.time: expected a time such as 2026-01-31T12:00:00Z, got {sent.time!r}") from None
        if self._waiting:
            self._resumed = history.now
        elif history.now > self._resumed + self._lag_s:
            self._observe_until(history.now - self._lag_s - 1)
        try:
            body = b"" if sent.body is UNSET else decode_trace_body(sent.body)
        except ValueError as error:
            raise CannotBeJudged(f"args.body: {error}") from None
        self._names[sent.number] = f"request {sent.number}: {sent.method} {sent.path}"
        request = messages.Request.to(sent.method, sent.path, sent.headers, body)
        self._requests[sent.number] = line, request
        self._hidden.note_request(request)
        context = self._server.context(Webhooks.SKIPPED if sent.skips_webhooks else Webhooks.CALLED)
        self._resume(sent.number, self._server.api.handle(request, context))

    def _resume(self, number: int, operation: storage.Operation[Any], results: list[Result] | None = None) -> None:
        """Run a request, or the conversion for a watch, until it is finished or calls webhooks again."""
        _, request = self._requests.get(number, (0, OWN))
        outcome = self._server.run_for(request, until_calls(operation, results))
        if isinstance(outcome, Calls):
            self._waiting[number] = _Waiting(operation, outcome, [], [])
        elif outcome is not None:
            if isinstance(outcome.body, Watch):
                self._watches[number] = outcome.body
                outcome = outcome._replace(body=None)
            self._responses[number] = outcome

    def _compare_call(self, line: int, event: WebhookRequest) -> None:
        recorded = event.args
        if recorded.number not in self._names:
            raise CannotBeJudged(f"args.number: expected that of an earlier request, got {recorded.number}")
        watch = self._watches.get(recorded.number)
        if recorded.number not in self._waiting and isinstance(watch, ConvertedWatch) and watch.is_behind:
            self._resume(recorded.number, watch.catch_up())
        waiting = self._waiting.get(recorded.number)
        if waiting is None or len(waiting.seen) == len(waiting.calls):
            codes = (self._responses[recorded.number].code,) if recorded.number in self._responses else ()
            raise self._reject(line, recorded.number, Difference("webhook", None, recorded.webhook), codes)
        call = waiting.calls[len(waiting.seen)]
        waiting.seen.append(call)
        expected = {"webhook": call.webhook, "url": call.url, "body": call.review}
        body = call.review if recorded.body is UNSET else recorded.body
        self._compare(line, recorded.number, expected, {"webhook": recorded.webhook, "url": recorded.url, "body": body})

    def _take_result(self, event: WebhookResponse) -> None:
        recorded = event.args
        waiting = self._waiting.get(recorded.number)
        if waiting is None or len(waiting.results) == len(waiting.seen):
            raise CannotBeJudged(f"args.number: expected a request that has called a webhook, got {recorded.number}")
        self._hidden.note_review(recorded.text)
        waiting.results.append(Result(recorded.outcome, recorded.text, recorded.code))
        if len(waiting.results) == len(waiting.calls):
            del self._waiting[recorded.number]
            self._resume(recorded.number, waiting.operation, waiting.results)

    def _compare_response(self, line: int, event: Response) -> None:
        recorded = event.args
        if waiting := self._waiting.get(recorded.number):
            raise self._reject(line, recorded.number, Difference("webhook", waiting.calls[-1].webhook, None), (recorded.code,))
        expected = self._responses.pop(recorded.number, None)
        if expected is None:
            raise CannotBeJudged(f"args.number: expected a request that waits for its response, got {recorded.number}")
        if ABOUT_RELEASE.search(self._names[recorded.number]):
            return
        self._hidden.note_response(self._requests[recorded.number][1], expected)
        codes = expected.code, recorded.code
        if expected.code != recorded.code:
            raise self._reject(line, recorded.number, Difference("code", expected.code, recorded.code), codes)
        if recorded.body is not UNSET:
            expected_body = expected.body
            recorded_body = recorded.body
            if self._is_of_earlier_release and DISCOVERY.search(self._names[recorded.number]):
                expected_body = _drop_completed_groups(expected_body)
                recorded_body = _drop_completed_groups(recorded_body)
            if not self._has_exact_definitions and DISCOVERY.search(self._names[recorded.number]):
                expected_body = _adopt_missing_groups(expected_body, recorded_body)
            self._compare(line, recorded.number, expected_body, recorded_body, codes=codes)

    def _compare_event(self, line: int, event: WatchEvent) -> None:
        recorded = event.args
        watch = self._watches.get(recorded.number)
        waiting = self._shown.setdefault(recorded.number, [])
        if watch is None:
            raise CannotBeJudged(f"args.number: expected the request of a watch, got {recorded.number}")
        if not waiting:
            waiting += watch.take(recorded.time)
        if not waiting and recorded.type == "BOOKMARK":
            waiting.append(watch.bookmark(recorded.time))
        if not waiting:
            raise self._reject(line, recorded.number, Difference("event", None, recorded.type))
        self._compare(line, recorded.number, waiting.pop(0)._asdict(), {"type": recorded.type, "object": recorded.object})

    def _compare(self, line: int, number: int, expected: Any, recorded: Any, *, codes: tuple[int, ...] = ()) -> None:
        expected = msgspec.json.decode(msgspec.json.encode(expected))
        if expected == recorded:
            return
        comparison = ComparisonWithOmissions() if self._hides_values else Comparison()
        if difference := comparison.find_difference(expected, recorded, "answer"):
            raise self._reject(line, number, difference, codes)

    def _reject(
        self, line: int, number: int, difference: Difference, codes: tuple[int, ...] = ()
    ) -> ResponseMismatch | LimitReached:
        """Return the violation, unless the difference may come from a placeholder."""
        _, request = self._requests.get(number, (0, WATCH))
        if self._hides_values and self._hidden.may_explain(request, codes, difference):
            return LimitReached(f"line {line}: {shortened(self._names[number])}: the response {NEEDS_VALUES}")
        return ResponseMismatch(line, self._names[number], difference)


def _adopt_missing_groups(expected: Any, recorded: Any) -> Any:
    """Return a discovery document as earlier releases wrote it, if the Run has that: without the group of a `responseKind`."""
    match expected, recorded:
        case {"group": _, "version": _, "kind": _}, {"group": "", "version": ""}:
            return expected | {"group": "", "version": ""}
        case dict(), dict():
            return {name: _adopt_missing_groups(child, recorded.get(name)) for name, child in expected.items()}
        case list(), list() if len(expected) == len(recorded):
            return [*map(_adopt_missing_groups, expected, recorded)]
    return expected


def _drop_completed_groups(document: Any) -> Any:
    """Return a discovery document without the resources of the groups in COMPLETED."""
    match document:
        case {"kind": "APIResourceList", "groupVersion": str(version)} if version.partition("/")[0] in COMPLETED:
            return document | {"resources": []}
        case {"kind": "APIGroupDiscoveryList", "items": list(groups)}:
            return document | {"items": [*map(_drop_completed_groups, groups)]}
        case {"metadata": {"name": str(name)}, "versions": _} if name in COMPLETED:
            return document | {"versions": []}
    return document
