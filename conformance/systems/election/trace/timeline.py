"""Puts the events of a trace into words, and keeps those that a reader needs to follow a finding."""

from collections import Counter
from collections.abc import Iterator

from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.systems.election.trace.changes import Change, Effect, list_changes
from kubeproof.conformance.systems.election.trace.events import Event, Fault, Record, Trace
from kubeproof.conformance.systems.election.trace.hazards import PROMPT_MS

FATES: dict[Fault, str] = {
    "refused": "the connection is reset",
    "409": "the response is 409 Conflict",
    "429": "the response is 429 Too Many Requests",
    "500": "the response is 500 Internal Server Error",
    "502": "a load balancer responds with 502 Bad Gateway",
    "lost": "it is applied, but the connection is reset before the response",
    "late-request": "it is delayed on its way",
    "late-response": "it is served, but the response is delayed",
    "hanging": "it hangs, and no response ever comes",
    "stalled": "the API server does not respond",
}
"""What each fault does to a request."""
SIGNALS = {
    "SIGTERM": "gets SIGTERM",
    "SIGKILL": "is killed",
    "SIGSTOP": "is paused (SIGSTOP)",
    "SIGCONT": "resumes (SIGCONT)",
}
CHANGES = {"start": "starts", "leading": "becomes leader", "stopped": "stops acting as leader"}


def format_seconds(milliseconds: float) -> str:
    """Return a duration for a sentence."""
    return f"{milliseconds / 1000:.1f}".removesuffix(".0") + " s"


def build_timeline(trace: Trace, end_ms: int, expiry: tuple[int, str] | None = None) -> list[Evidence]:
    """Return the events up to a time. Of those that repeat, only the first and the last are kept, and of renewals the last.

    `expiry` is a time at which the record of an actor expires.
    """
    rows = [
        (event.time_ms, trace.locate(index), text) for index, event, text in describe_events(trace) if event.time_ms <= end_ms
    ]
    counts = Counter(text for _, _, text in rows)
    renewals = {trace.locate(index) for index, change in list_changes(trace).items() if change.effect is Effect.RENEWS}
    met = Counter[str]()
    kept: list[tuple[int, int | None, str]] = []
    for time_ms, line, text in rows:
        met[text] += 1
        if met[text] == counts[text]:
            kept.append((time_ms, line, text + (f" (the last of {counts[text]} times)" if counts[text] > 1 else "")))
        elif met[text] == 1 and line not in renewals:
            kept.append((time_ms, line, text))
    if expiry:
        kept.append((expiry[0], None, f"the {trace.options.lock} of {expiry[1]} expires"))
    kept.sort(key=lambda row: row[0])
    return [Evidence(trace.path, line, f"{time_ms / 1000:5.1f} s  {text}") for time_ms, line, text in kept]


def describe_events(trace: Trace) -> Iterator[tuple[int, Event, str]]:
    """Yield the events that matter, each with its index and its sentence."""
    changes = list_changes(trace)
    requests: dict[tuple[str, int | None], Event] = {}
    for index, event in enumerate(trace.events):
        if event.action == "request":
            requests[event.actor, event.args.request] = event
        if event.action == "write":
            text = _describe_write(changes[index], trace.options.lock)
        elif event.action in ("request", "response", "abandon"):
            text = _describe_exchange(event, requests[event.actor, event.args.request])
        else:
            text = _describe_other(event)
        if text:
            yield index, event, text


def _describe_write(change: Change, lock: str) -> str:
    write, effect, replaced = change
    actor = write.actor
    if write.is_of_driver and write.args.request is None:
        actor = f"an earlier process of {actor}"
    record = write.args.record
    if record is None:
        return f"{actor} deletes the {lock}"
    if effect is Effect.STAYS_FREE:
        return f"{actor} writes a {lock} without {'any field' if record == Record() else 'a holder'}"
    if effect is not Effect.ACQUIRES:
        return f"{actor} {effect.value} the {lock}" + (f" of {replaced.actor}" if replaced and change.is_foreign else "")
    text = f"{actor} acquires the {lock} "
    text += "without a duration" if record.duration_ms is None else f"for {format_seconds(record.duration_ms)}"
    if record.renew_time_ms is None:
        return f"{text}, without a renewTime"
    skew_ms = record.renew_time_ms - write.time_ms
    if abs(skew_ms) > 2 * PROMPT_MS:
        text += f", with a renewTime {abs(skew_ms) / 1000:.0f} s in the {'future' if skew_ms > 0 else 'past'}"
    return text


def _describe_exchange(event: Event, request: Event) -> str:
    fault = request.args.fault
    subject = f"{event.actor}'s {request.args.verb}"
    if event.action == "request":
        return f"{event.actor} sends its {request.args.verb} request: {FATES[fault]}" if fault else ""
    if event.action == "abandon":
        return f"{event.actor} abandons its {request.args.verb}"
    if fault in ("late-request", "late-response") and event.args.code:
        return f"{subject} gets its response: {event.args.code}"
    if not fault and request.args.verb != "get" and (event.args.code or 0) >= 400:
        return f"{subject} is rejected with {event.args.code}" + (f": {event.args.text}" if event.args.text else "")
    return ""


def _describe_other(event: Event) -> str:
    actor = event.actor
    arguments = event.args
    if event.action in CHANGES:
        return f"{actor} {CHANGES[event.action]}"
    if arguments.signal:
        return f"{actor} {SIGNALS[arguments.signal]}"
    if event.action == "exit":
        return f"{actor} exits" + (f" with {arguments.text}" if arguments.text else "")
    if event.action == "outage":
        return f"an outage starts for all {'writes' if arguments.only_writes else 'requests'} of {actor}"
    if event.action == "heal":
        return "the outage ends"
    return "the test ends" if event.action == "end" else ""
