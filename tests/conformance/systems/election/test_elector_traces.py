"""The checker of electors' Runs, against a naive oracle on random traces, and on Runs that are cut, edited or late."""

import io
import json

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubeproof.conformance.check.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.acceptance import accept_keys
from kubeproof.conformance.systems.election.trace import checking
from kubeproof.conformance.systems.election.trace.checking import check_trace
from kubeproof.conformance.systems.election.trace.events import (
    WITHOUT_FAULT,
    Arguments,
    Event,
    Options,
    Record,
    Timers,
    Trace,
    write_trace,
)
from kubeproof.conformance.systems.election.trace.steps import find_rejections
from tests.sampling import sample_first

OPTIONS = Options("test", Timers(16, 6, 2), "Lease")
A = "driver-1"
B = "driver-2"


def make_event(time_s, actor, action, **arguments):
    return Event(action=action, actor=actor, time_ms=round(1000 * time_s), args=Arguments(**arguments))


def make_write(time_s, actor, holder, duration_s=16):
    return make_event(time_s, actor, "write", record=Record(holder, 1000 * duration_s, round(1000 * time_s)))


def make_trace(*events, end_s):
    return Trace(OPTIONS, [*events, make_event(end_s, "kubeproof", "end")])


def find_first_offence(events):
    """Return who first breaks a rule of election, and in which second. It goes second by second, and knows no specification."""
    holder = None
    expiry = {A: 0, B: 0}
    leaders = set()
    by_second = {event.time_ms // 1000: event for event in events}
    for second in range(max(by_second) + 1):
        if overdue := [actor for actor in leaders if expiry[actor] <= second]:
            return overdue, second
        event = by_second.get(second)
        if event is None or event.action == "end":
            continue
        actor = event.actor
        if event.action == "leading":
            leaders.add(actor)
        elif event.action == "stopped":
            leaders.discard(actor)
        elif holder not in (None, actor) and second < expiry[holder]:
            return [actor], second
        elif event.holder:
            holder = actor
            expiry[actor] = second + event.duration_ms // 1000
        elif holder:
            holder = None
            expiry[actor] = 0
        if actor in leaders and expiry[actor] <= second:
            return [actor], second
    return None


@st.composite
def draw_traces(draw):
    events = []
    time_s = 0
    for _ in range(draw(st.integers(1, 12))):
        time_s += draw(st.integers(1, 6))
        actor = draw(st.sampled_from([A, B]))
        action = draw(st.sampled_from(["hold", "hold", "clear", "leading", "stopped"]))
        if action in ("hold", "clear"):
            events.append(make_write(time_s, actor, actor if action == "hold" else "", draw(st.integers(2, 8))))
        else:
            events.append(make_event(time_s, actor, action))
    return make_trace(*events, end_s=time_s + draw(st.integers(1, 6)))


@pytest.mark.parametrize("examples", sample_first([60, 200]))
def test_the_guards_reject_what_a_naive_oracle_rejects(examples):
    settings(max_examples=examples, derandomize=True)(given(draw_traces())(compare_with_oracle))()


def compare_with_oracle(trace):
    rejections = find_rejections(trace, Limits())
    offence = find_first_offence(trace.events)
    if offence is None:
        assert not rejections
    else:
        actors, second = offence
        assert rejections[0].actor in actors
        assert rejections[0].time_ms == 1000 * second


def judge(*events, end_s):
    return decide(check_trace(make_trace(*events, end_s=end_s), (), Limits())).verdict


LEADS = make_write(0, A, A), make_event(0, A, "leading")


@pytest.mark.parametrize(("stop_s", "verdict"), [(15.9, Verdict.HOLDS), (16.2, Verdict.HOLDS), (16.3, Verdict.VIOLATED)])
def test_a_leader_must_stop_when_its_lock_expires(stop_s, verdict):
    assert judge(*LEADS, make_event(stop_s, A, "stopped"), end_s=20) is verdict


@pytest.mark.parametrize(("takeover_s", "verdict"), [(14.9, Verdict.VIOLATED), (15.1, Verdict.HOLDS)])
def test_a_takeover_has_the_precision_of_client_go(takeover_s, verdict):
    assert judge(*LEADS, make_event(1, A, "stopped"), make_write(takeover_s, B, B), end_s=20) is verdict


@pytest.mark.parametrize("delayed", [A, "kubeproof"])
@pytest.mark.parametrize(("delay_ms", "verdict"), [(3000, Verdict.VIOLATED), (4000, Verdict.UNKNOWN)])
def test_a_delay_that_could_explain_an_overrun_makes_it_unknown(delayed, delay_ms, verdict):
    stop = make_event(20, A, "stopped")
    assert judge(*LEADS, stop, make_event(20.1, delayed, "delay", ms=delay_ms), end_s=21) is verdict


def test_the_delay_of_another_driver_explains_nothing():
    assert judge(*LEADS, make_event(20, A, "stopped"), make_event(20, B, "delay", ms=9000), end_s=21) is Verdict.VIOLATED


@pytest.mark.parametrize(("stop_s", "verdict"), [(45, Verdict.HOLDS), (47, Verdict.VIOLATED)])
def test_a_pause_excuses_a_leader_for_one_lease_after_it(stop_s, verdict):
    pause = make_event(1, A, "signal", signal="SIGSTOP"), make_event(30, A, "signal", signal="SIGCONT")
    others = make_write(60, B, B), make_event(60, B, "leading")
    assert judge(*LEADS, *pause, make_event(stop_s, A, "stopped"), *others, end_s=61) is verdict


def test_a_false_start_leaves_what_the_candidate_has_observed():
    starts = make_event(30, A, "stopped"), make_write(31, B, B, 2), make_event(32, A, "leading"), make_write(34, A, A)
    rejections = find_rejections(make_trace(*LEADS, *starts, end_s=35), Limits())
    assert [rejection.guard.guard for rejection in rejections] == ["gives_up_in_time", "answered_in_time"]


def test_a_pause_after_the_expiry_excuses_nothing():
    pause = make_event(18, A, "signal", signal="SIGSTOP"), make_event(30, A, "signal", signal="SIGCONT")
    assert judge(*LEADS, *pause, make_event(30, A, "stopped"), end_s=31) is Verdict.VIOLATED


def check_lines(folder, edit):
    file = io.BytesIO()
    request = make_event(1, A, "request", request=1, verb="get")
    write_trace(file, make_trace(*LEADS, request, make_event(1, A, "response", request=1, code=200), end_s=2))
    lines = [json.loads(line) for line in file.getvalue().splitlines()]
    edit(lines)
    (folder / "run").write_text("".join(json.dumps(line) + "\n" for line in lines))
    return check_file(str(folder / "run"), None, Limits())


LATE = *LEADS, make_event(20, A, "stopped"), make_write(30, B, B), make_event(30, B, "leading")


@pytest.mark.parametrize(
    ("test", "later", "obstacle", "verdict"),
    [
        pytest.param("test", [], "", Verdict.HOLDS, id="the same"),
        pytest.param("test", [make_write(32, A, A)], "", Verdict.VIOLATED, id="a later mistake"),
        pytest.param("other", [], "", Verdict.VIOLATED, id="another test"),
        pytest.param("test", [], "the rival does not become leader", Verdict.UNKNOWN, id="an early end"),
    ],
)
def test_an_accepted_mistake_hides_nothing_else(tmp_path, test, later, obstacle, verdict):
    def check(trace):
        with (tmp_path / "run").open("wb") as file:
            write_trace(file, trace)
        return check_file(str(tmp_path / "run"), None, Limits()).verdict

    with accept_keys(()) as first:
        assert check(make_trace(*LATE, end_s=33)) is Verdict.VIOLATED
    events = [*LATE, *later, make_event(33, "kubeproof", "end", text=obstacle)]
    with accept_keys(first.found) as second:
        assert check(Trace(Options(test, OPTIONS.timers, "Lease"), events)) is verdict
    assert not second.tested


@pytest.mark.parametrize(("when", "is_cut"), [("", False), (WITHOUT_FAULT, True)])
def test_a_driver_that_does_not_lead_before_the_fault_leaves_its_test_unchecked(when, is_cut):
    trace = Trace(OPTIONS, [make_event(33, "kubeproof", "end", text=f"{A} does not become leader {when}")])
    assert checking.is_cut_short(trace, Account(findings=[Finding(checking.LEADS, "it never leads")])) == is_cut


def test_a_whole_run_holds_and_a_cut_one_is_unknown(tmp_path):
    assert check_lines(tmp_path, lambda _: None).verdict is Verdict.HOLDS
    assert check_lines(tmp_path, list.pop).verdict is Verdict.UNKNOWN


@pytest.mark.parametrize(
    ("edit", "message"),
    [
        (lambda lines: lines[0]["options"].pop("timers"), "run:1: options: Object missing required field `timers`"),
        (lambda lines: lines[0]["options"]["timers"].update(renew=16), "run:1: options: lease duration must be greater"),
        (lambda lines: lines.pop(3), "run:4: args.request: expected an earlier request of driver-1, got 1"),
        (lambda lines: lines.insert(3, lines[3]), "run:5: args.request: expected a new number, got 1"),
        (lambda lines: lines[4].update(time_ms=5), "run:5: time_ms: expected at least 1000, got 5"),
        (lambda lines: lines[2].update(action="signal"), "run:3: args.signal: expected the name of a signal"),
        (lambda lines: lines[2].update(action="elected"), "run:3: "),
        (lambda lines: lines.append(lines[-1]), "run:7: expected no event after `end`"),
        (lambda lines: lines.__delitem__(slice(1, None)), "found none"),
    ],
)
def test_a_malformed_run_is_invalid(tmp_path, edit, message):
    result = check_lines(tmp_path, edit)
    assert result.verdict is Verdict.INVALID
    assert message in result.message
