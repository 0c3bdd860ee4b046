"""The diagnosis of a trace has one block for each cause, and quotes its lines without confidential values."""

import gzip
import json
import os
import zipfile
from dataclasses import replace
from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.cli.init import EXAMPLES
from kubeproof.conformance.commands.check.lines import read_lines
from kubeproof.conformance.commands.check.presenter import CheckPresenter
from kubeproof.conformance.commands.check.quotes import QUOTE_MAX, quote_line
from kubeproof.conformance.commands.check.time_axis import build_time_axis
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import BLOCK_BYTES
from kubeproof.conformance.systems.kubernetes.logs.readers.slips import SCREENED_BYTES
from tests.conformance.check.screens import diagnose, format_result

ROOT = Path(__file__).parents[3]
TWO_LEADERS = ROOT / "traces/specifications/audit/two-leaders-replicas.log.gz"
VOTES = [
    *(f'{{"node":"{node}","fact":"start","voters":["a","b"]}}' for node in "ab"),
    '{"node":"a","fact":"vote","term":1,"vote":"a"}',
    '{"node":"b","fact":"vote","term":1,"vote":"b"}',
    '{"node":"b","fact":"vote","term":1,"vote":"a"}',
    '{"node":"a","fact":"role","term":1,"role":"leader"}',
]
SECRET = {"kind": "Secret", "metadata": {"name": "db"}, "data": {"key": "hunter2"}}
KLOG = "E0102 03:04:05.000006       7 main.go:8] "


def check(path):
    return check_file(str(path), None, Limits())


def write_zip(path, text):
    with zipfile.ZipFile(path, "w") as archive:
        archive.writestr("log", text)


WRITERS = {
    "plain": Path.write_text,
    "gzip": lambda path, text: path.write_bytes(gzip.compress(text.encode())),
    "windows": lambda path, text: path.write_text(text, "utf-16", newline="\r\n"),
    "prefixed": lambda path, text: path.write_text(text.replace("{", "INFO raft: {")),
    "zip": write_zip,
}


@pytest.mark.parametrize("name", WRITERS)
def test_the_rejected_line_is_quoted_first(tmp_path, name):
    WRITERS[name](tmp_path / "log", "\n".join(VOTES))
    diagnosis = diagnose(check(tmp_path / "log"))
    [problem] = diagnosis.problems
    assert [(place.line, place.quote) for place in problem.places] == [(5, VOTES[4]), (4, VOTES[3])]
    assert diagnosis.scope == ("stopped at line 5 of 6, so other properties are not checked",)


def test_a_stop_at_the_last_line_has_no_position(tmp_path):
    (tmp_path / "log").write_text("\n".join(VOTES[:5]))
    assert diagnose(check(tmp_path / "log")).scope == ("stopped at this violation, so other properties are not checked",)


def test_each_pod_of_a_full_node_is_cited_with_its_request(tmp_path):
    changes = [("ADDED", "Node", "n", {"spec": {}, "status": {"allocatable": {"cpu": "1", "pods": "9"}}})]
    for name, cpu in (("a", "300m"), ("b", "1")):
        spec = {"containers": [{"name": "c", "resources": {"requests": {"cpu": cpu}}}]}
        changes.append(("ADDED", "Pod", name, {"spec": spec, "status": {}}))
        changes.append(("MODIFIED", "Pod", name, {"spec": spec | {"nodeName": "n"}, "status": {}}))
    with open(tmp_path / "log", "w") as log:
        for version, (change, kind, name, parts) in enumerate(changes, 1):
            metadata = {"name": name, "namespace": "x" if kind == "Pod" else "", "uid": name, "resourceVersion": str(version)}
            print(json.dumps({"type": change, "object": {"kind": kind, "metadata": metadata, **parts}}), file=log)
    [problem] = diagnose(check(tmp_path / "log")).problems
    assert [place.what for place in problem.places] == ["x/b is on n and requests 1 cpu", "x/a is on n and requests 0.3 cpu"]


@pytest.mark.parametrize("is_long", [False, True])
def test_a_note_says_if_only_the_start_is_screened(tmp_path, is_long):
    events = [json.loads(line) for line in gzip.decompress(TWO_LEADERS.read_bytes()).splitlines()[:5]]
    events[0]["annotations"] = {"long": "x" * SCREENED_BYTES * is_long}
    (tmp_path / "log").write_text("\n".join(map(json.dumps, events)))
    assert ("was searched for misspelt keys" in format_result(check(tmp_path / "log"), is_verbose=True)) == is_long


def test_the_incident_gets_only_the_time_that_the_check_has_left():
    result = check(TWO_LEADERS)
    early, late = (CheckPresenter(replace(result, seconds=spent), limits=Limits(600)).diagnose() for spent in (1, 601))
    assert late.scope == (
        *early.scope,
        "the timeline lacks the cited writes and the failed requests: time limit of 600 s reached",
    )
    assert late.problems[0].sentence == early.problems[0].sentence


@pytest.mark.parametrize(
    ("value", "shown"),
    [
        ("map[pw:hunter2]", "..."),
        ("&Login{Pw:hunter2}", "..."),
        ("map[a:[b] pw:hunter2", "..."),
        ("u:hunter2@tcp(db)/k", "u:<hidden 1>@tcp(db)/k:"),
    ],
)
def test_the_page_and_the_cause_hide_what_a_quote_hides(tmp_path, value, shown):
    (tmp_path / "kube-scheduler.log").write_text(
        "I0102 03:04:00.000000 1 leaderelection.go:1] successfully acquired lease kube-system/kube-scheduler\n"
        f"I0102 03:04:20.000000 1 leaderelection.go:1] failed to renew lease kube-system/kube-scheduler: bad login {value}"
        ": connection refused\n"
    )
    result = check(tmp_path / "kube-scheduler.log")
    axis = build_time_axis(result)
    assert f"{shown} connection refused" in str(axis["lanes"])
    assert "bad login" in str(axis["texts"])
    assert "hunter2" not in f"{axis} {format_result(result, is_verbose=True)}"


def test_an_invalid_line_is_quoted(tmp_path):
    wrong = '{"node":"a","fact":"term","term":"one"}'
    (tmp_path / "log").write_text("\n".join([*VOTES[:2], wrong, ""]))
    [problem] = diagnose(check(tmp_path / "log")).problems
    assert (problem.heading, problem.places[0].quote) == (Heading.INVALID, wrong)


def test_a_trace_that_holds_names_its_nodes_and_what_it_lacks(tmp_path):
    (tmp_path / "log").write_text("\n".join(VOTES[:4]))
    diagnosis = diagnose(check(tmp_path / "log"))
    assert diagnosis.passed[0] == "no violation in nodes a and b, up to term 1"
    assert diagnosis.passed[1].startswith("checked: votes")
    assert diagnosis.scope[0] == "not checked: elections (no elected leader)"


def test_two_properties_that_one_line_violates_are_one_problem():
    [problem] = diagnose(check(ROOT / "findings/electors-python-partition.ndjson")).problems
    assert (problem.ids, len(problem.fixes)) == (("guarded_leader_holds", "one_guarded_leader"), 1)


def test_the_write_of_a_former_leader_is_one_problem_with_its_harm():
    problems = diagnose(check(TWO_LEADERS)).problems
    [problem] = [problem for problem in problems if not problem.is_similar]
    assert (problem.heading, problem.ids) == (Heading.FAILING_HAZARD, ("one_active_leader", "replicas_not_exceeded"))
    assert problem.sentence == "replicaset-controller creates pod replicas/web-2lg9l without the Lease"
    assert " ".join(problem.why).count("expected at most 1 active pods, got 2") == 1


def test_the_facts_of_an_incident_stand_once():
    result = check(EXAMPLES / "failover")
    [table] = diagnose(result).tables
    assert [time for time, _ in table.rows] == ["03:04:46", "03:05:00", "03:06:04"]
    assert [format_result(result).count(fact) for fact in ("13.5", "03:05:27", "context deadline exceeded")] == [1, 1, 1]
    assert "etcd-m3 restarts" in format_result(result, is_verbose=True)


@pytest.mark.parametrize("format_", ["kubernetes", "run", "etcd-answers", "raft-facts", "specification", "jepsen-edn"])
@pytest.mark.parametrize(
    "line",
    [
        json.dumps({"verb": "create", "requestObject": SECRET}),
        json.dumps({"action": "put", "args": SECRET})[:-2],
        json.dumps({"node": "a", "password": "hunter2"}),
        json.dumps({"node": "a", "secret": "hunter2"}),
        json.dumps({"node": "a", "msg": "http://u:hunter2@h"}),
        json.dumps({"node": "a", "data": "hunter2" * 9}),
        '{"node":"a","token":"hunter2',
        '{:type :ok, :password "hunter2"}',
        '{:type :ok, :api-key "hunter2"}',
        json.dumps({"node": "a", "data": {"name": "DB_PASSWORD", "value": "hunter2"}}),
        json.dumps({"node": "a", "extraEnv": ["A=hunter2"]}),
        json.dumps({"node": "a", "args": ["--password", "hunter2"]}),
        json.dumps({"node": "a", "http://u:hunter2@h": 1}),
        json.dumps({"ts": 1, "msg": "cannot sync &Secret{key:hunter2}"}),
        json.dumps({"ts": 1, "msg": "cannot sync the data map[key:hunter2]"}),
        "  key: hunter2",
        f"{KLOG}cannot sync map[key:hunter2]",
        f"{KLOG}wrong password: hunter2",
        f"{KLOG}runs with --agent-token hunter2",
        f"{KLOG}cannot get https://h/?sig=hunter2",
        f"{KLOG}cannot open root:hunter2@tcp(db)/k",
        f"{KLOG}Slow SQL: SELECT 1 : [hunter2]",
        f"{KLOG}request with Bearer hunter2hunter2",
        f"{KLOG}cannot sync &Secret{{key:hunter2}}",
    ],
)
def test_no_quote_has_a_confidential_value(line, format_):
    assert "hunter2" not in quote_line(line, format_)


def test_a_value_in_the_log_of_etcd_is_neither_quoted_nor_on_the_page(tmp_path):
    (tmp_path / "etcd.log").write_text(
        "2026-03-01 10:00:00.000000 I | raft: 8e9e05c52164694d became leader at term 2\n"
        '2026-03-01 10:00:02.000000 W | etcdserver: failed to apply request "put:<value:\\"hunter2\\" >" '
        'with response "" took (1s) to execute, err is etcdserver: no space\n'
    )
    result = check(tmp_path / "etcd.log")
    for text in (format_result(result, is_verbose=True), str(build_time_axis(result))):
        assert "put:<value:..." in text
        assert "hunter2" not in text


def test_only_the_identity_of_an_object_or_a_request_is_quoted():
    assert quote_line(json.dumps(SECRET), "kubernetes") == '{"kind":"Secret","name":"db",...}'
    assert quote_line(json.dumps({"kind": "EVENT", "object": SECRET}), "kubernetes") == '{"kind":"Secret","name":"db",...}'
    assert quote_line('{"action":"invoke","args":{"key":"a","value":"b"}}', "run") == '{"action":"invoke",...}'


def test_a_long_line_is_cut():
    assert len(quote_line(KLOG + "word " * 100, "kubernetes")) == QUOTE_MAX + len("...")


def test_lines_are_found_in_later_blocks(tmp_path):
    count = 3 * BLOCK_BYTES // 100
    (tmp_path / "log").write_text("\n".join(f"{number:100}" for number in range(1, count + 1)))
    wanted = {1, count // 2, count}
    assert dict(read_lines(str(tmp_path / "log"), {*wanted, count + 1}, Limits())) == {number: str(number) for number in wanted}


def test_a_pipe_is_not_read_again(tmp_path):
    os.mkfifo(tmp_path / "pipe")
    assert not [*read_lines(str(tmp_path / "pipe"), {1}, Limits())]
