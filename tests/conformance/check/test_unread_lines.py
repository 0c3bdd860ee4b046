"""No line is dropped in silence: in every format, one line is wrapped as loggers do it, or damaged."""

import json
import random
import re
from typing import NamedTuple

import pytest

from kubeproof.conformance.catalogue import load_formats
from kubeproof.conformance.check import check_file, check_merged
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import BLOCK_BYTES
from kubeproof.conformance.run.results.verdict import Verdict
from tests.commands import run
from tests.conformance.check.small_traces import FACTS, RAFT_RUN, TRACES, check_text, join_lines
from tests.sampling import sample

TIME = "2026-01-02T03:04:05.678901Z"
SEEDS = sample(range(4), [0])


def make_pod(version, node):
    metadata = {"name": "web", "namespace": "shop", "uid": "u1", "resourceVersion": str(version)}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {"nodeName": node}, "status": {}}


def make_audit_event(version, node, verb="update", namespace="shop"):
    time = f"2026-01-02T03:04:{version:02}.000000Z"
    return {
        "kind": "Event",
        "apiVersion": "audit.k8s.io/v1",
        "level": "RequestResponse",
        "auditID": f"a{version}",
        "stage": "ResponseComplete",
        "requestURI": f"/api/v1/namespaces/{namespace}/pods/web",
        "verb": verb,
        "user": {"username": "admin"},
        "objectRef": {"resource": "pods", "namespace": namespace, "name": "web", "apiVersion": "v1"},
        "responseStatus": {"code": 200},
        "responseObject": make_pod(version, node),
        "requestReceivedTimestamp": time,
        "stageTimestamp": time,
    }


VERSIONS = (7, 8, 9)
AUDIT_LOG = join_lines(make_audit_event(version, "n1") for version in VERSIONS)
JEPSEN_LOG = "0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\n0\t:invoke\t:read\tnil\n0\t:ok\t:read\t1\n"
API_ANSWERS = """\
{"format":"kubernetes-answers","version":1,"of":"api"}
{"i":0,"method":"GET","path":"/healthz","code":200,"answer":"ok"}
{"i":1,"method":"GET","path":"/healthz","code":200,"answer":"ok"}
"""
MEMBERS = "".join(json.dumps([item]) + "\n" for item in json.loads(TRACES["members"][0]))
ALL_TRACES = TRACES | {
    "audit": (AUDIT_LOG, '"n1"', '"n2"'),
    "watch": (join_lines({"type": "MODIFIED", "object": make_pod(version, "n1")} for version in VERSIONS), '"n1"', '"n2"'),
    "kubectl": (join_lines(make_pod(version, "n1") for version in VERSIONS), '"n1"', '"n2"'),
    "jepsen-log": (JEPSEN_LOG, "\t1", "\t2"),
    "kubernetes-answers": (API_ANSWERS, "200", "500"),
    "members": (MEMBERS, '"hash": 7', '"hash": 8'),
}
DOCUMENTS = {"etcd-report", "itf", "jepsen-edn", "porcupine"}
"""Their values may span lines, so they allow no other text."""
AMONG_TEXT = sorted(ALL_TRACES.keys() - DOCUMENTS)
JSON_LINES = sorted({*AMONG_TEXT} - {"jepsen-log", "members"})

WRAPPERS = {
    "prefix": lambda line: f"{TIME} INFO main.go:12: {line}",
    "colours": lambda line: f"\x1b[32mINFO\x1b[0m \x1b[2m{line}\x1b[0m",
    "CRI": lambda line: f"{TIME} stdout F {line}",
    "Docker": lambda line: json.dumps({"log": f"{line}\n", "stream": "stdout", "time": TIME}),
    "zap": lambda line: json.dumps({"level": "info", "ts": 1.5, "msg": line}),
    "a sentence of a logger": lambda line: json.dumps({"severity": "INFO", "message": f"trace: {line}"}),
    "tracing": lambda line: json.dumps({"timestamp": TIME, "level": "INFO", "fields": {"message": line}}),
    "logfmt": lambda line: f"time={TIME} level=info msg={json.dumps(line)} pid=7",
    "zap in Docker": lambda line: WRAPPERS["Docker"](WRAPPERS["zap"](line)),
    "logfmt in CRI": lambda line: WRAPPERS["CRI"](WRAPPERS["logfmt"](line)),
}
DAMAGES = {
    "a dict of Python": lambda line, _: line.replace('"', "'"),
    "a dict in a message": lambda line, _: WRAPPERS["zap"](line.replace('"', "'")),
    "a dict behind a prefix": lambda line, _: WRAPPERS["prefix"](line.replace('"', "'")),
    "no quotes": lambda line, _: line.replace('"', ""),
    "a map of Java": lambda line, _: line.replace('":', "=").replace('"', ""),
    "escaped": lambda line, _: json.dumps(line),
    "HTML": lambda line, _: line.replace('"', "&quot;"),
    "an unknown field of a logger": lambda line, _: json.dumps({"level": "info", "detail": line}),
    "no end": lambda line, rng: line[: rng.randrange(len(line) // 3, len(line) - 1)],
    "no start": lambda line, rng: line[rng.randrange(2, len(line) // 3) :],
}
ORDINARY = (
    "node a listens on 127.0.0.1:7001",
    "in fact: the node is slow, and the next action: waiting",
    "waiting for {Term:1 Vote:2}",
    "loaded {'port': 7001, 'peers': ['a', 'b']}",
    'loaded {"port":7001}',
    '{"level":"info","ts":1.5,"msg":"started","port":7001}',
    f'time={TIME} level=info msg="became leader" node=a term=1 state=leader',
    "I0102 03:04:05.678901       1 main.go:12] serving",
    "\tat com.example.Server.run(Server.java:12)",
)


class Edited(NamedTuple):
    """The lines of a trace, and the position of the one to edit."""

    lines: list[str]
    at: int

    def replace(self, line):
        return "".join(f"{each}\n" for each in [*self.lines[: self.at], line, *self.lines[self.at + 1 :]])

    @property
    def line(self):
        return self.lines[self.at]


def make_wrong(name):
    """Return the wrong trace, at the line that decides its verdict."""
    text, old, new = ALL_TRACES[name]
    before, _, after = text.rpartition(old)
    return Edited((before + new + after).splitlines(), before.count("\n"))


def list_named_lines(result):
    return [item["line"] for item in result.details.get("unread_lines", ())] + [result.details["line"]]


def test_every_format_has_a_trace(tmp_path):
    formats = {check_text(tmp_path, text, name).details["format"] for name, (text, _, _) in ALL_TRACES.items()}
    # A store of Jepsen has histories in EDN or JSON.
    assert formats >= {row.name for row in load_formats()} - {"jepsen-store"}


@pytest.mark.parametrize("name", JSON_LINES)
def test_a_wrapped_line_is_read(tmp_path, name):
    wrong = make_wrong(name)
    plain = check_text(tmp_path, wrong.replace(wrong.line), name)
    assert plain.verdict is Verdict.VIOLATED
    for form, wrap in WRAPPERS.items():
        texts = {
            "the deciding line": wrong.replace(wrap(wrong.line)),
            "the first line": Edited(wrong.lines, 0).replace(wrap(wrong.lines[0])),
            "all lines": "".join(f"{wrap(line)}\n" for line in wrong.lines),
        }
        for which, text in texts.items():
            result = check_text(tmp_path, text, name)
            assert (result.property, result.details["line"]) == (plain.property, plain.details["line"]), (form, which)


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("name", ALL_TRACES)
def test_a_wrong_trace_does_not_hold_without_its_deciding_line(tmp_path, name, seed):
    rng = random.Random(seed)
    wrong = make_wrong(name)
    edits = [damage(wrong.line, rng) for damage in DAMAGES.values()]
    if name not in JSON_LINES:
        edits += [wrap(wrong.line) for wrap in WRAPPERS.values()]
    for line in edits:
        result = check_text(tmp_path, wrong.replace(line), name)
        assert result.verdict is not Verdict.HOLDS, line
        if result.verdict is not Verdict.VIOLATED and name in AMONG_TEXT:
            assert wrong.at + 1 in list_named_lines(result), line


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("name", JSON_LINES)
def test_a_right_trace_is_not_blamed_for_a_damaged_line(tmp_path, name, seed):
    rng = random.Random(seed)
    lines = ALL_TRACES[name][0].splitlines()
    for damage in DAMAGES.values():
        right = Edited(lines, rng.randrange(1, len(lines)))
        line = damage(right.line, rng)
        result = check_text(tmp_path, right.replace(line), name)
        assert result.verdict in (Verdict.UNKNOWN, Verdict.INVALID), line
        assert right.at + 1 in list_named_lines(result), line


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("name", AMONG_TEXT)
def test_ordinary_text_is_counted_and_changes_no_verdict(tmp_path, name, seed):
    rng = random.Random(seed)
    lines = ALL_TRACES[name][0].splitlines()
    for text in ORDINARY:
        lines.insert(rng.randrange(1, len(lines) + 1), text)
    result = check_text(tmp_path, "\n".join([*lines, ""]), name)
    assert result.verdict is Verdict.HOLDS
    assert result.details["skipped_lines"] == len(ORDINARY)


def test_a_violation_before_an_unread_line_stands(tmp_path):
    wrong = make_wrong("facts")
    result = check_text(tmp_path, wrong.replace(wrong.line) + "{'node': 'a', 'fact': 'commit', 'index': 1}\n")
    assert result.verdict is Verdict.VIOLATED
    assert len(wrong.lines) + 1 in list_named_lines(result)


def make_fact(node, fact, **fields):
    return {"node": node, "fact": fact, **fields}


def check_with_unread_fact(tmp_path, facts, at):
    """Check facts that follow FACTS, of which one is printed as a dict of Python."""
    lines = [str(fact) if index == at else json.dumps(fact) for index, fact in enumerate(facts)]
    return check_text(tmp_path, FACTS + "\n".join([*lines, ""]))


@pytest.mark.parametrize(
    ("wrong", "property_"),
    [
        (make_fact("b", "vote", term=1, vote="b"), "one_vote_per_term"),
        (make_fact("b", "role", role="leader", term=1), "election_safety"),
        (make_fact("b", "apply", index=1, term=1, data="y"), "state_machine_safety"),
        (make_fact("b", "panic"), "no_panic"),
    ],
)
def test_a_violation_that_no_fact_could_explain_stands_after_an_unread_line(tmp_path, wrong, property_):
    # Without the unread term, the next fact is the first to seem wrong.
    facts = [make_fact("a", "vote", term=2, vote="a"), make_fact("a", "role", role="candidate", term=2), wrong]
    result = check_with_unread_fact(tmp_path, facts, 0)
    assert (result.verdict, result.property, result.details["line"]) == (Verdict.VIOLATED, property_, 13)
    assert list_named_lines(result) == [11, 13]


def make_step(actor, action, **parts):
    return {"action": action, "actor": actor, **parts}


@pytest.mark.parametrize(
    ("last", "property_"),
    [
        (make_step("2", "become_leader", state={"term": 4}), "election_safety"),
        (make_step("2", "become_leader", state={"term": 5}), None),
        (make_step("2", "become_leader"), None),
        (make_step("2", "apply", args={"index": 1, "term": 4, "payload": "02"}), "state_machine_safety"),
        (make_step("2", "apply", args={"index": 1, "term": 4}), None),
        (make_step("1", "panic", args={"reason": "out of range"}), "no_panic"),
    ],
)
@pytest.mark.parametrize("rules", ["raft", "etcd"])
def test_a_violation_that_no_event_could_explain_stands_in_a_run(tmp_path, last, property_, rules):
    unread = make_step("1", "become_candidate", state={"term": 4, "vote": "1"})
    leading = make_step("1", "become_leader", state={"term": 4})
    applying = make_step("1", "apply", args={"index": 1, "term": 4, "payload": "01"})
    start = "".join(RAFT_RUN.replace('"rules":"raft"', f'"rules":"{rules}"').splitlines(keepends=True)[:2])
    result = check_text(tmp_path, f"{start}{unread}\n{join_lines([leading, applying, last])}")
    if property_:
        assert (result.verdict, result.property, result.details["line"]) == (Verdict.VIOLATED, property_, 6)
    else:
        assert result.verdict in (Verdict.UNKNOWN, Verdict.INVALID)
    assert 3 in list_named_lines(result)


def test_two_leaders_in_a_trace_of_etcd_raft_stand_after_an_unread_line(tmp_path):
    first = json.loads(TRACES["etcd-raft"][0].splitlines()[0])
    leaders = [first | {"event": first["event"] | {"name": "BecomeLeader", "nid": node}} for node in "12"]
    result = check_text(tmp_path, f"{json.dumps(first)}\n{first}\n{join_lines(leaders)}")
    assert (result.verdict, result.property, result.details["line"]) == (Verdict.VIOLATED, "election_safety", 4)


RIGHT_ENDINGS = {
    "a restart loses a vote that was not stored": [
        make_fact("b", "vote", term=2, vote="a", write=1),
        make_fact("b", "start", term=1, vote="a", entries=[{"term": 1, "data": "x"}], voters=["a", "b"]),
        make_fact("b", "vote", term=2, vote="b", write=1),
        make_fact("b", "stored", write=1),
    ],
    "a role lacks its term": [
        make_fact("a", "vote", term=2, vote="a"),
        make_fact("b", "vote", term=2, vote="b"),
        make_fact("a", "vote", term=3, vote="a"),
        make_fact("b", "vote", term=3, vote="a"),
        make_fact("a", "role", role="leader"),
        make_fact("b", "vote", term=4, vote="b"),
        make_fact("a", "vote", term=4, vote="b"),
        make_fact("b", "role", role="leader"),
    ],
    "a restarted node applies an entry again": [
        make_fact("a", "start", term=1, vote="a", commit=1, entries=[{"term": 1, "data": "x"}], voters=["a", "b"]),
        make_fact("a", "apply", index=1, term=1, data="x"),
    ],
}


@pytest.mark.parametrize("facts", RIGHT_ENDINGS.values(), ids=RIGHT_ENDINGS)
def test_no_unread_fact_makes_right_facts_a_certain_violation(tmp_path, facts):
    for at in range(len(facts)):
        assert check_with_unread_fact(tmp_path, facts, at).verdict in (Verdict.UNKNOWN, Verdict.INVALID), at


def test_a_violation_after_an_unread_line_is_only_possible(tmp_path):
    lines = ALL_TRACES["jepsen-log"][0].splitlines()
    result = check_text(tmp_path, "\n".join([*lines[2:3], *(f"12:00 1{line}" for line in lines[:2]), lines[3], ""]))
    assert result.verdict is Verdict.UNKNOWN
    assert [doubt["property"] for doubt in result.details["unconfirmed"]] == ["linearizable"]


@pytest.mark.parametrize(
    ("verb", "namespace", "verdict"),
    [("update", "shop", Verdict.UNKNOWN), ("get", "shop", Verdict.VIOLATED), ("update", "other", Verdict.VIOLATED)],
)
def test_an_unread_request_hides_only_what_it_could_explain(tmp_path, verb, namespace, verdict):
    wrong = make_wrong("audit")
    text = wrong.replace(f"{make_audit_event(6, 'n1', verb, namespace)}\n{wrong.line}")
    assert check_text(tmp_path, text).verdict is verdict


def test_an_unread_line_is_named_long_before_the_first_event(tmp_path):
    text = "{'node': 'a', 'fact': 'start'}\n" + f"{'some text ' * 100}\n" * (BLOCK_BYTES // 500) + FACTS
    assert 1 in list_named_lines(check_text(tmp_path, text))


def test_an_unread_line_of_merged_files_is_named_with_its_file(tmp_path):
    for node in "ab":
        lines = [line for line in FACTS.splitlines(keepends=True) if f'"node":"{node}"' in line]
        (tmp_path / node).write_text("".join(lines))
    (tmp_path / "b").write_text(re.sub(r'.*"fact":"vote".*', lambda vote: str(json.loads(vote[0])), (tmp_path / "b").read_text()))
    result = check_merged([str(tmp_path / "a"), str(tmp_path / "b")], None, Limits())
    assert result.verdict in (Verdict.UNKNOWN, Verdict.INVALID)
    assert [(item["file"], item["line"]) for item in result.details["unread_lines"]] == [(str(tmp_path / "b"), 2)]


def test_an_unread_line_is_not_quoted(tmp_path):
    path = tmp_path / "trace"
    path.write_text(FACTS + "{'node': 'a', 'fact': 'append', 'entries': [{'data': 'swordfish'}]}\n")
    assert "swordfish" not in json.dumps(check_file(str(path), None, Limits()).as_json())
    output = run(["check", str(path), "-v"]).stdout
    assert f"{path}:11" in output
    assert "1 skipped line" in output
    assert "swordfish" not in output


@pytest.mark.parametrize(("text", "counts"), [("", []), ("Segmentation fault\n", ["1 skipped line"])])
def test_a_pass_counts_the_lines_that_are_no_events(tmp_path, text, counts):
    path = tmp_path / "trace"
    path.write_text(FACTS + text)
    closing = run(["check", str(path)]).stdout.splitlines()[-1]
    assert closing.startswith("passed")
    assert re.findall(r"\d+ skipped lines?", closing) == counts


def test_a_pass_of_several_traces_counts_the_skipped_lines_of_all(tmp_path):
    for name, text in {"a": "Killed\n", "b": "", "c": "Killed\nagain\n"}.items():
        (tmp_path / name).write_text(FACTS + text)
    closing = run(["check", *(str(tmp_path / name) for name in "abc")]).stdout.splitlines()[-1]
    assert closing.startswith("passed (3 of 3 checks passed, 3 skipped lines, ")
