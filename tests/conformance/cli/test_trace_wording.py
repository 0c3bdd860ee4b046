"""What `check` and `show` print about traces and histories can be read without the manual."""

import json
import re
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


def test_a_trace_of_raft_that_holds_says_what_holds(screen):
    text = kubeproof.check(ROOT / "traces/good-plain.ndjson").text
    screen(text, match="^HOLDS .* nodes 1, 2 and 3")
    screen(text, match="checked: elections")


def test_a_simulated_violation_names_the_injected_bug(screen):
    text = kubeproof.check(ROOT / "traces/bad-vote-not-stored.ndjson").text
    screen(text, match=r"^VIOLATED  node 3 .*\[durable_state\]")
    screen(text, match="bug vote_not_stored")


@pytest.mark.parametrize(
    ("field", "reference", "server"),
    [
        ("code", 201, 200),
        ("answer.spec.replicas", 1, 2),
        ("answer", 1, 2),
        ("webhook", None, "a"),
        ("webhook", "a", None),
        ("event", None, "ADDED"),
        ("event", "ADDED", None),
    ],
)
def test_a_difference_says_who_has_sent_what(screen, field, reference, server):
    message = ResponseMismatch(3, "request 1: GET /api", Difference(field, reference, server)).message
    of_server, of_reference = message.split("kubeproof's model")
    assert of_server.startswith("line 3: request 1: GET /api: ")
    assert server is None or str(server) in of_server.rpartition(": ")[2]
    assert not (server and reference) or str(reference) in of_reference
    screen(message)


@pytest.mark.parametrize(
    ("action", "args", "fact"),
    [
        ("request", {"method": "GET", "path": "/api"}, "GET /api"),
        ("response", {"code": 201, "body": {"kind": "Pod", "metadata": {"name": "p"}}}, "201: Pod p"),
        ("response", {"code": 404, "body": {"kind": "Status", "message": "not found"}}, "404: not found"),
        ("response", {"code": 200, "body": ["no object"]}, "200"),
        ("event", {"type": "BOOKMARK", "object": {"kind": "Pod"}}, "BOOKMARK: Pod"),
        ("webhook-request", {"webhook": "w"}, "webhook w "),
        ("webhook-response", {"code": 200}, "200"),
        ("webhook-response", {"text": "timeout"}, "timeout"),
        ("compact", {"revision": 5}, "resourceVersion 5"),
    ],
)
def test_the_events_of_a_server_have_sentences(screen, action, args, fact):
    screen(describe_api_event(Event(action=action, actor="a", args={"number": 1, **args})), match=fact)


def test_show_prints_no_bodies_of_a_server(screen, tmp_path):
    header = {"kubeproof": "run", "version": 1, "system": "apiserver", "source": "kubeproof serve"}
    event = {"action": "response", "actor": "kube-apiserver", "args": {"number": 0, "code": 200, "body": {"kind": "PodList"}}}
    (tmp_path / "run").write_text(f"{json.dumps(header)}\n{json.dumps(event)}\n")
    text = run(["show", "run"], tmp_path).stdout
    assert text.endswith("200: PodList\n")
    screen(text)


def test_an_operation_of_a_custom_model_is_written_as_a_call():
    assert (Model().describe(("add", 2), None), Model().describe("add", 3)) == ("add(2) -> nil", "add -> 3")


def test_a_limit_says_how_far_the_check_has_come(screen):
    screen(make_gap(LimitReached("time limit of 1 s reached"), 1024).reason, match="1,024 events")


def test_a_recording_of_etcd_is_summarized_in_words(screen):
    counts = {"invoke": 300, "return": 299, "unknown": 1, "watch_response": 5, "pause": 2, "resume": 2, "crash": 1}
    summary = _summarize("etcd", counts)
    assert re.findall(r"\d+", summary) == ["300", "1", "5", "1", "2"]
    screen(summary)


def test_an_option_for_logs_is_named_as_the_one_to_omit(screen):
    done = run(["check", "traces/good-plain.ndjson", "--always", "mine=true"], ROOT)
    assert done.returncode == 3
    screen(done.stdout, match="--always")


def test_verbose_names_the_checked_properties():
    assert "checked: election_safety, " in run(["check", "traces/good-plain.ndjson", "-v"], ROOT).stdout


def test_a_stale_read_without_a_small_conflict_is_told_with_the_last_update(screen, tmp_path, monkeypatch):
    monkeypatch.setattr("kubeproof.conformance.histories.explain.LARGEST_CORE", 0)
    steps = [("write", 1, 1), ("write", 2, 2), ("read", None, 2), ("read", None, 1)]
    entries = [
        {"process": 0, "type": kind, "f": name, "value": value}
        for name, sent, returned in steps
        for kind, value in (("invoke", sent), ("ok", returned))
    ]
    (tmp_path / "history.json").write_text("\n".join(map(json.dumps, entries)))
    text = kubeproof.check(tmp_path / "history.json").text
    assert "history.json:4: write(2) by process 0" in text
    screen(text, match=r"last update.* write\(2\)")
    screen(text, match="fix:")


def explain_in_sequence(model, *steps):
    history = [Operation(0, request, answer, 2 * number, 2 * number + 1) for number, (request, answer) in enumerate(steps)]
    return judge(model, history, Limits()).explanation.format_reason(model)


def test_the_last_update_is_that_of_the_key(screen, monkeypatch):
    monkeypatch.setattr("kubeproof.conformance.histories.explain.LARGEST_CORE", 0)
    text = explain_in_sequence(KeyValue(), (("write", 1, 5), None), (("write", 2, 6), None), (("read", 1), None))
    assert text.endswith("write(1, 5) by process 0")
    screen(text)


def test_no_read_of_a_custom_model_is_called_an_update(screen, monkeypatch):
    class Custom(Model):
        step = Register.step

    monkeypatch.setattr("kubeproof.conformance.histories.explain.LARGEST_CORE", 0)
    text = explain_in_sequence(Custom(), (("write", 1), None), (("read",), 1), (("read",), None))
    assert "update" not in text
    screen(text)


def test_a_formula_is_introduced_as_what_the_specification_requires(screen):
    text = kubeproof.check(ROOT / "docs/examples/stale-write.ndjson", spec=str(ROOT / "docs/examples/fencing.py")).text
    screen(text, match="not_stale .*`highest <= t`.*highest is 2")
    screen(text, match='"hidden"')


def test_a_compared_field_says_what_it_is_part_of(screen):
    screen(name_field("sends"), match="messages")
    screen(name_field("sends.body.reject"), match="`reject` .* messages")
    screen(name_field("state.node.raft.vote"), match="`node.raft.vote` .* state")
    screen(name_field("term"), match="^term$")


def test_a_line_of_an_operator_that_is_cut_off_says_so(screen):
    whole, cut = _limit_width(["abc", "abcd"], 3)
    assert (whole, cut[:6]) == ("abc", "abc...")
    screen(cut)
