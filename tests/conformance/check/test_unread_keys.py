"""No reader drops a key in silence if that changes a verdict, and harmless keys change nothing."""

import json
import random
import re
from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.unread import UnreadKeys
from kubeproof.conformance.run.settings.properties import require_properties
from kubeproof.conformance.systems.etcd.histories.long import check_long_report
from tests.commands import run
from tests.conformance.check.small_traces import FACTS, TRACES, check_text, join_lines

KEY = re.compile(r'(?<=")[A-Za-z_:]+(?=":)|(?<=:)(?:process|type|f|key|value)\b')


def list_warnings(result):
    return [(warning.line, warning.what) for warning in result.details.warnings or ()]


def rename(text, old, new, chance, generator):
    return KEY.sub(lambda key: new if key[0] == old and generator.random() < chance else key[0], text)


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 10))])
@pytest.mark.parametrize("verdict", ["holds", "violated"])
@pytest.mark.parametrize("name", TRACES)
def test_a_renamed_key_changes_no_verdict_or_is_named(tmp_path, name, verdict, seed):
    generator = random.Random(f"{name} {verdict} {seed}")
    text, right, wrong = TRACES[name]
    if verdict == "violated":
        text = wrong.join(text.rsplit(right, 1))
    original = check_text(tmp_path, text, name)
    assert (original.verdict, list_warnings(original)) == (verdict, []), original.message
    silent = []
    for old in sorted(set(KEY.findall(text))):
        new = generator.choice([f"{old}x", f"my_{old}", old.swapcase(), "zork"])
        result = check_text(tmp_path, rename(text, old, new, generator.choice([0.5, 1]), generator), name)
        said = f"{result.message} {list_warnings(result)}"
        if result.verdict == "invalid":
            # It may name the missing field instead. Without the key that marks its format, a file is not recognised.
            is_named = new in said or old in said or result.details.format != original.details.format
        else:
            is_named = new in said
        if result.verdict != verdict and not is_named:
            silent.append((old, new, result.verdict, said))
    assert not silent


@pytest.mark.parametrize("name", ["facts", "etcd-raft", "jepsen-json", "etcdctl"])
def test_the_keys_of_a_logger_are_harmless(tmp_path, name):
    context = {"level": "info", "timestamp": "12:00", "pid": 7, "cluster": "test", "seq": 3, 'odd"\n': 1}
    result = check_text(tmp_path, join_lines(json.loads(line) | context for line in TRACES[name][0].splitlines()))
    assert (result.verdict, list_warnings(result)) == ("holds", [])


def test_a_key_is_found_long_after_harmless_ones(tmp_path):
    filler = join_lines([{"node": "a", "fact": "term", "term": 1, "msg": "x" * 1000}] * 300)
    result = check_text(tmp_path, FACTS + filler + '{"node":"a","fact":"apply","index":1,"cmd":"secret"}\n')
    assert list_warnings(result) == [(311, "the key 'cmd' of 'apply' was not read: if it means 'data', rename it")]


@pytest.mark.parametrize(("old", "new"), [("vote", "votedFor"), ("term", "current_term"), ("entries", "log")])
def test_state_under_another_key_is_not_lost(tmp_path, old, new):
    *before, restart = FACTS.splitlines(keepends=True)
    result = check_text(tmp_path, "".join(before) + restart.replace(old, new, 1))
    assert result.verdict == "unknown"
    assert list_warnings(result) == [(10, f"the key {new!r} of 'start' was not read: if it means {old!r}, rename it")]
    assert "holds" not in result.details.properties.values()


def test_state_within_another_key_is_named(tmp_path):
    result = check_text(tmp_path, FACTS.replace('"term":1,"vote":"a",', '"state":{"term":1,"vote":"a"},'))
    assert list_warnings(result) == [(10, "the key 'state' of 'start' was not read: move 'term' and 'vote' out of it")]


def test_facts_without_their_node_say_so(tmp_path):
    assert "expected the key 'node'" in check_text(tmp_path, FACTS.replace('"node"', '"id"')).message


def test_the_number_zero_is_a_vote_for_the_node_of_that_name(tmp_path):
    assert check_text(tmp_path, FACTS.replace('"vote":"a"', '"vote":0').replace('"a"', '"0"')).verdict == "holds"


def test_an_address_as_a_key_is_not_named(tmp_path):
    assert not list_warnings(check_text(tmp_path, FACTS.replace('"start",', '"start","http://u:secret@h":1,')))


def test_the_notes_of_a_real_recording_are_harmless():
    path = Path(__file__).parents[3] / "traces/real/apiserver/binding-1.ndjson.gz"
    result = check_file(str(path), None, Limits())
    assert (result.verdict, list_warnings(result)) == ("holds", [])


def test_an_unread_key_excuses_no_other_loss(tmp_path):
    result = check_text(tmp_path, FACTS.replace('"vote":"a","entries"', '"log"'))
    assert (result.verdict, result.property) == ("violated", "durable_state")


def test_payloads_under_another_key_leave_a_narrow_gap(tmp_path):
    result = check_text(tmp_path, FACTS.replace("data", "command"))
    unknown = {name for name, verdict in result.details.properties.items() if verdict == "unknown"}
    assert unknown == {"state_machine_safety", "log_matching"}
    assert [gap.place[1] for gap in result.gaps] == [6]


def test_state_machine_safety_needs_payloads(tmp_path):
    required = ["state_machine_safety"]
    assert require_properties(check_text(tmp_path, FACTS), required).verdict == "holds"
    result = check_text(tmp_path, FACTS.replace(',"data":"x"', ""))
    assert result.verdict == "holds"
    assert "no payload was compared" in list_warnings(result)[0][1]
    assert require_properties(result, required).verdict == "unknown"


@pytest.mark.parametrize(("first", "none"), [(0, "null"), (0, "-1"), (1, "0"), (1, "-1")])
def test_nodes_count_from_zero_or_one(tmp_path, first, none):
    text = FACTS.replace('"a"', str(first)).replace('"b"', "2").replace('"start","voters"', '"start","vote":0,"voters"')
    text += f'{{"node":2,"fact":"vote","term":2,"vote":{none}}}\n{{"node":2,"fact":"vote","term":2,"vote":{first}}}\n'
    assert check_text(tmp_path, text).verdict == "holds"
    assert check_text(tmp_path, text + '{"node":2,"fact":"vote","term":2,"vote":2}').property == "one_vote_per_term"


@pytest.mark.parametrize("name", ["facts", "etcd-raft", "raft-run", "steps"])
def test_no_property_holds_after_the_check_has_stopped(tmp_path, name):
    text, right, wrong = TRACES[name]
    result = check_text(tmp_path, wrong.join(text.rsplit(right, 1)), name)
    assert result.details.properties == {result.property: "violated"}


def test_a_read_without_its_value_is_named(tmp_path):
    result = check_text(tmp_path, TRACES["jepsen-edn"][0].replace(":read :value 1", ":read"))
    assert list_warnings(result) == [(4, "a completed read omits 'value', so its result was not checked")]


@pytest.mark.parametrize(
    ("line", "command"),
    [
        ('{"action":"bind","pod":"p","node":"n"}', "conform scheduler"),
        ('{"action":"acquire","lease":"l","holder":"a"}', "conform elector"),
    ],
)
def test_a_custom_log_gets_advice_for_electors_and_schedulers(tmp_path, line, command):
    path = tmp_path / "own.log"
    path.write_text(line + "\n")
    done = run(["check", path.name], tmp_path)
    assert done.returncode == 3
    for advice in ("--spec", command):
        assert advice in done.stdout
    assert done.stdout.splitlines()[-1].startswith("FAILED")
    assert not done.stderr


def test_the_date_of_a_logger_is_no_payload(tmp_path):
    facts = map(json.loads, FACTS.replace(',"data":"x"', "").splitlines())
    assert check_text(tmp_path, join_lines(fact | {"date": "2026-01-01"} for fact in facts)).verdict == "holds"


def test_a_long_report_with_a_misnamed_key_leaves_the_fast_path(tmp_path):
    check_text(tmp_path, TRACES["etcd-report"][0].replace("Count", "count"), "etcd-report")
    unread = UnreadKeys()
    with unread.collect():
        assert check_long_report(tmp_path, Limits(), least=0) is None
    assert [(key.key, key.line, key.nearest) for key in unread.list_suspects()] == [("count", 3, "Count")]


@pytest.mark.parametrize(
    ("separator", "problem"), [("\r", "expected lines that end with a newline"), (" ", "expected one fact a line, got several")]
)
def test_only_a_newline_ends_a_line(tmp_path, separator, problem):
    (tmp_path / "trace").write_bytes(FACTS.replace("\n", separator).encode())
    result = check_file(str(tmp_path / "trace"), None, Limits())
    assert result.verdict == "invalid"
    assert problem in result.message


@pytest.mark.parametrize(
    ("write", "advice"),
    [
        (json.dumps, "jq -c '.[]'"),
        (lambda facts: json.dumps(facts, indent=2), "jq -c '.[]'"),
        (lambda facts: "[" + ",\n".join(map(json.dumps, facts)) + "]", "jq -c '.[]'"),
        (lambda facts: "\n".join(json.dumps(fact, indent=2) for fact in facts), "`jq -c .`"),
        (lambda facts: "".join(f"INFO:root:{fact}\n" for fact in facts), "json.dumps"),
        (lambda facts: "".join(map(json.dumps, facts)), "newline"),
        (lambda facts: "".join(map(json.dumps, facts)) + "\n", "newline"),
    ],
)
def test_the_cause_is_named_if_facts_are_no_json_lines(tmp_path, write, advice):
    result = check_text(tmp_path, write([*map(json.loads, FACTS.splitlines())]))
    assert result.verdict == "invalid"
    assert advice in result.message
