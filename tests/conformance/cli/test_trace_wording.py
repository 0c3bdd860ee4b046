"""What `check` and `show` print about traces and histories can be read without the manual."""

import json
from pathlib import Path

import pytest

import kubeproof
from kubeproof.conformance.commands.compare.presenter import name_field
from kubeproof.conformance.commands.operator.failures import _limit_width
from kubeproof.conformance.histories.history import Operation
from kubeproof.conformance.histories.judge import judge
from kubeproof.conformance.histories.model import KeyValue, Model, Register
from kubeproof.conformance.record.etcd.command import _summarize
from kubeproof.conformance.report.requests import describe_api_event
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.run import Event
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.comparison import Difference
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.same_answers import ResponseMismatch
from kubeproof.conformance.workers.interruptions import make_gap
from tests.commands import run

ROOT = Path(__file__).parents[3]
MODEL = "kubeproof's model of Kubernetes"


def test_a_trace_of_raft_that_holds_says_what_holds():
    text = kubeproof.check(ROOT / "traces/good-plain.ndjson").text
    assert text.startswith("HOLDS  no violation in nodes 1, 2 and 3, up to term ")
    assert "checked: elections, committed entries, votes and 13 more" in text


def test_a_simulated_violation_names_the_injected_bug():
    text = kubeproof.check(ROOT / "traces/bad-vote-not-stored.ndjson").text
    assert "VIOLATED  node 3 has restarted without" in text
    assert "[durable_state]" in text
    assert "from a simulation with the injected bug vote_not_stored, not from a real system" in text


@pytest.mark.parametrize(
    ("difference", "says"),
    [
        (Difference("code", 201, 200), f"the server responds with the status code 200, but {MODEL} with 201"),
        (Difference("answer.spec.replicas", 1, 2), f"the server sends 2 in spec.replicas, but {MODEL} sends 1"),
        (Difference("answer", 1, 2), f"the server sends 2, but {MODEL} sends 1"),
        (Difference("webhook", None, "a"), f'the server calls the webhook "a", but {MODEL} calls none'),
        (Difference("webhook", "a", None), f'the server responds without waiting for the webhook "a", which {MODEL} calls'),
        (Difference("event", None, "ADDED"), f'the server sends the watch event "ADDED", but {MODEL} sends none'),
        (Difference("event", "ADDED", None), f'the server sends no watch event, but {MODEL} sends "ADDED"'),
    ],
)
def test_a_difference_says_who_has_sent_what(difference, says):
    assert ResponseMismatch(3, "request 1: GET /api", difference).message == f"line 3: request 1: GET /api: {says}"


@pytest.mark.parametrize(
    ("action", "args", "says"),
    [
        ("request", {"method": "GET", "path": "/api"}, "a sends request 1: GET /api"),
        ("response", {"code": 201, "body": {"kind": "Pod", "metadata": {"name": "p"}}}, "to request 1 with 201: Pod p"),
        ("response", {"code": 404, "body": {"kind": "Status", "message": "not found"}}, "with 404: not found"),
        ("response", {"code": 200, "body": ["no object"]}, "a responds to request 1 with 200"),
        ("event", {"type": "BOOKMARK", "object": {"kind": "Pod"}}, "the watch of request 1 delivers BOOKMARK: Pod"),
        ("webhook-request", {"webhook": "w"}, "the webhook w is called for request 1"),
        ("webhook-response", {"code": 200}, "gets the response 200"),
        ("webhook-response", {"text": "timeout"}, "gets no response: timeout"),
        ("compact", {"revision": 5}, "a discards the versions before resourceVersion 5"),
    ],
)
def test_the_events_of_a_server_have_sentences(action, args, says):
    assert describe_api_event(Event(action=action, actor="a", args={"number": 1, **args})).endswith(says)


def test_show_prints_no_bodies_of_a_server(tmp_path):
    header = {"kubeproof": "run", "version": 1, "system": "apiserver", "source": "kubeproof serve"}
    event = {"action": "response", "actor": "kube-apiserver", "args": {"number": 0, "code": 200, "body": {"kind": "PodList"}}}
    (tmp_path / "run").write_text(f"{json.dumps(header)}\n{json.dumps(event)}\n")
    assert run(["show", "run"], tmp_path).stdout.splitlines() == [
        "the events that `kubeproof serve` has saved (--json has their bodies), by their line in the file:",
        "     2  kube-apiserver responds to request 0 with 200: PodList",
    ]


def test_an_operation_of_a_custom_model_is_written_as_a_call():
    assert (Model().describe(("add", 2), None), Model().describe("add", 3)) == ("add(2) -> nil", "add -> 3")


def test_a_limit_says_how_far_the_check_has_come():
    assert make_gap(LimitReached("time limit of 1 s reached"), 1024).reason == "time limit of 1 s reached after 1,024 events"


def test_a_recording_of_etcd_is_summarized_in_words():
    counts = {"invoke": 300, "return": 299, "unknown": 1, "watch_response": 5, "pause": 2, "resume": 2, "crash": 1}
    assert _summarize("etcd", counts) == (
        "recorded 300 requests to etcd (1 with an unknown outcome) and 5 watch responses; its members had 1 kill, 2 pauses"
    )


def test_an_option_for_logs_is_named_as_the_one_to_omit():
    done = run(["check", "traces/good-plain.ndjson", "--always", "mine=true"], ROOT)
    assert "got a saved trace of raft: check it without --always and --eventually" in done.stdout


def test_verbose_names_the_checked_properties():
    assert "checked: election_safety, " in run(["check", "traces/good-plain.ndjson", "-v"], ROOT).stdout


def test_a_stale_read_without_a_small_conflict_is_told_with_the_last_update(tmp_path, monkeypatch):
    monkeypatch.setattr("kubeproof.conformance.histories.explain.LARGEST_CORE", 0)
    steps = [("write", 1, 1), ("write", 2, 2), ("read", None, 2), ("read", None, 1)]
    entries = [
        {"process": 0, "type": kind, "f": name, "value": value}
        for name, sent, returned in steps
        for kind, value in (("invoke", sent), ("ok", returned))
    ]
    (tmp_path / "history.json").write_text("\n".join(map(json.dumps, entries)))
    text = kubeproof.check(tmp_path / "history.json").text
    assert "the last update that had returned before it began is write(2) by process 0" in text
    assert "history.json:4: write(2) by process 0" in text
    assert "make the clients ask for linearizable reads" in text


def explain_in_sequence(model, *steps):
    history = [Operation(0, request, answer, 2 * number, 2 * number + 1) for number, (request, answer) in enumerate(steps)]
    return judge(model, history, Limits()).explanation.format_reason(model)


def test_the_last_update_is_that_of_the_key(monkeypatch):
    monkeypatch.setattr("kubeproof.conformance.histories.explain.LARGEST_CORE", 0)
    text = explain_in_sequence(KeyValue(), (("write", 1, 5), None), (("write", 2, 6), None), (("read", 1), None))
    assert text.endswith("the last update of its key that had returned before it began is write(1, 5) by process 0")


def test_no_read_of_a_custom_model_is_called_an_update(monkeypatch):
    class Custom(Model):
        step = Register.step

    monkeypatch.setattr("kubeproof.conformance.histories.explain.LARGEST_CORE", 0)
    text = explain_in_sequence(Custom(), (("write", 1), None), (("read",), 1), (("read",), None))
    assert text.endswith("gives this result")


def test_a_formula_is_introduced_as_what_the_specification_requires():
    text = kubeproof.check(ROOT / "docs/examples/stale-write.ndjson", spec=str(ROOT / "docs/examples/fencing.py")).text
    assert "guard not_stale is false (the specification requires `highest <= t`): highest is 2" in text
    assert 'without logging it, declare that in a header line: {"hidden": ["ACTION"]}' in text


def test_a_compared_field_says_what_it_is_part_of():
    assert [*map(name_field, ["sends", "sends.body.reject", "state.node.raft.vote", "term"])] == [
        "the messages that it sends",
        "`reject` in the messages that it sends",
        "`node.raft.vote` in its internal state",
        "term",
    ]


def test_a_line_of_an_operator_that_is_cut_off_says_so():
    assert _limit_width(["abc", "abcd"], 3) == ["abc", "abc... (only the first 3 characters are shown)"]
