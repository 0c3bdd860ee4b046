"""What `check --spec` says about traces: each kind of event, with a right trace and a planted mistake."""

import csv
import gzip
import json
import re
import sys
from functools import partial
from itertools import count, islice
from pathlib import Path

import pytest

import kubeproof
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import decide
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.validation.checking import check_logs
from kubeproof.conformance.validation.formats.ndjson import read_ndjson
from kubeproof.conformance.validation.search import deciding
from kubeproof.models.logic.z3_terms import count_units
from tests import commands
from tests.conformance.validation import growing, specs
from tests.recorded import TESTDATA

SPECS = Path(specs.__file__)
TWO = {"sorts": {"node": ["a", "b"]}}
MANY = [f"n{number}" for number in range(24)]


def step(action, node=None, **fields):
    return {"action": action, "args": {"n": node} if node else {}, **fields}


def encode(lines):
    return "".join(f"{json.dumps(line)}\n" for line in lines).encode()


def check(spec, *logs, limits=None):
    """Return the decision, its message with the remarks, and the details."""
    records = [read_ndjson(f"log{at}", [encode(log)]) for at, log in enumerate(logs)]
    checked = check_logs(spec, records, limits or Limits(), suggests_header=True)
    decision = decide(checked.account)
    return decision, "; ".join(filter(None, [decision.explain(), *checked.remarks])), checked.details


ARRIVALS = [TWO, step("arrive", "a"), step("arrive", "b")]
CASES = {
    "all arguments": (
        [[*ARRIVALS, step("hear", "a"), step("hear", "b"), step("release")]],
        "holds: 2 arrive, 2 hear and 1 release steps; give_up, leave and rest never occur, so they are untested",
    ),
    "a false guard": (
        [[*ARRIVALS, step("hear", "a"), step("hear", "a"), step("release")]],
        r"violated: line 6: release: guard heard_all is false \(.*\): heard\(b\) is false",
    ),
    "no arguments": ([[*ARRIVALS, step("hear"), step("hear"), step("release")]], "holds: omits 2 arguments"),
    "too few of symmetric steps": (
        [[{"sorts": {"node": MANY}}, *[step("arrive")] * 24, *[step("hear")] * 23, step("release")]],
        "violated: line 49: release: guard heard_all",
    ),
    "state says nothing of other values": (
        [[*ARRIVALS, *[step("hear", state={"heard": {"a": True}})] * 2, step("release")]],
        "holds: 2 hear",
    ),
    "changed does": (
        [[*ARRIVALS, *[step("hear", changed={"heard": {"a": True}})] * 2, step("release")]],
        "violated: line 6: release: guard heard_all",
    ),
    "and so does a list": (
        [[*ARRIVALS, *[step("hear", state={"heard": ["a"]})] * 2, step("release")]],
        "violated: line 6: release: guard heard_all",
    ),
    "unchanged": (
        [[TWO, step("arrive", "a", unchanged=True)]],
        r"violated: line 2: arrive\(n=a\): the step makes arrived\(a\) true, but the event has no such change",
    ),
    "one step or none": ([[TWO, {"state": {"arrived": ["a"]}}, {"state": {"arrived": ["a"]}}]], "holds: has 1 arrive step;"),
    "but not two": ([[TWO, {"state": {"arrived": ["a", "b"]}}]], r"violated: line 2: .* arrived\(.\) is logged as true"),
    "no step": ([[TWO, {"step": False, "state": {"arrived": ["a"]}}]], r"violated: line 2: arrived\(a\) is logged as true"),
    "the guard of the step that would fit": (
        [[TWO, {"state": {"heard": {"b": True}}}]],
        r"violated: closest is hear\(n=b\): guard has_arrived is false",
    ),
    "many hidden steps": (
        [[{"sorts": {"node": MANY}, "hidden": ["arrive", "hear", "give_up", "release"]}, step("leave", "n0")]],
        "holds: omits 49 hidden steps",
    ),
    "hidden steps that exclude each other": (
        [[{"sorts": {"node": MANY}, "hidden": ["arrive", "hear", "release"]}, step("leave", "n0"), step("give_up")]],
        "violated: line 3: give_up: guard still_closed",
    ),
    "within the gap": ([[*ARRIVALS, {"hidden": ["hear"], "gap": 1}, step("rest"), step("release")]], "holds: 2 hidden steps"),
    "beyond the gap": (
        [[{**TWO, "hidden": ["arrive", "hear"], "gap": 3}, step("release")]],
        "violated: line 2: release: guard heard_all",
    ),
    "many logs": (
        [[*[step("hear", node) for node in MANY], step("release")], *[[step("arrive", n), step("leave", n)] for n in MANY]],
        "holds: an order of the 25 logs",
    ),
    "many logs without an order": (
        [[*[step("hear", node) for node in MANY[1:]], step("release")], *[[step("arrive", n), step("leave", n)] for n in MANY]],
        r"violated: log0, line 24: release: guard heard_all .*heard\(n0\) is false",
    ),
    "initial values against init": (
        [[{**TWO, "initial": {"left": ["a"]}}, step("arrive", "a")]],
        r"violated: line 1: no initial state has these values: they contradict the initial condition start: left\(a\) is true",
    ),
    "no values": ([[TWO, {"state": {}}]], "unknown: the trace constrains nothing"),
    "no guard and no effect": ([[TWO, step("rest")]], "unknown: the trace constrains nothing"),
}


@pytest.mark.parametrize("name", CASES)
def test_verdict_and_message(name):
    logs, expected = CASES[name]
    verdict, _, pattern = expected.partition(": ")
    decision, message, _ = check(specs.barrier, *logs)
    assert decision.verdict == verdict, message
    assert re.search(pattern, message)


def test_other_guards_of_the_furthest_states_are_listed():
    checked = check_logs(specs.barrier, [read_ndjson("log", [encode([TWO, {"state": {}}, step("release")])])], Limits())
    [finding] = checked.findings
    assert finding.guard.guard == "heard_all"
    assert any(re.match(r"in 1 of \d furthest states instead: release: guard intact", item.what) for item in finding.evidence)


def test_a_false_invariant_is_reported_at_its_line():
    decision, message, _ = check(specs.careless, [step("take", "a"), step("count_up"), step("take", "b")])
    assert decision.properties == {"exclusive": "violated"}
    assert re.match(r"line 3: take\(n=b\): property exclusive is false for node . and node .: owns", message)


def test_a_false_property_of_steps_is_reported_at_its_line():
    _, message, _ = check(specs.careless, [TWO, step("count_up"), step("count_down")])
    assert message == "line 3: count_down: property never_negative is false: before the step, total is 1"


def test_one_run_with_the_properties_is_enough():
    decision, _, _ = check(specs.careless, [TWO, step("take"), step("take", "b")])
    assert decision.properties == {"follows_specification": "holds", "exclusive": "holds"}
    assert [*decision.not_judged] == ["never_negative"]


def test_a_property_that_only_a_hidden_step_can_violate():
    _, message, _ = check(specs.careless, [{**TWO, "hidden": ["take"]}, step("count_up", state={"owns": ["a", "b"]})])
    assert re.match(r"line 2: hidden step take\(n=.\) before this event: property exclusive is false", message)


@pytest.mark.parametrize(("waits", "verdict"), [(3, "holds"), (2, "violated")])
def test_z3_chooses_omitted_numbers(waits, verdict):
    lines = [{"initial": {"timeout": 2.7}}, *[step("wait")] * waits, step("ring")]
    decision, message, _ = check(specs.timer, lines)
    assert decision.verdict == verdict
    assert verdict == "holds" or message.startswith("line 4: ring: guard is_due")


def test_an_open_constant_has_one_value_throughout():
    def wait(seconds):
        return {"action": "wait", "args": {"d": seconds}}

    assert check(specs.timer, [wait(0.3), step("ring"), wait(0.1), wait("1/5"), step("ring")])[0].verdict == "holds"
    assert check(specs.timer, [wait(0.3), step("ring"), wait(0.1), step("ring")])[1].startswith("line 4: ring")


def test_a_default_follows_each_value_that_is_tried_for_its_constant():
    store = growing.declare_store()
    lines = [{"sorts": {"value": ["a", "b"], "key": ["other"]}}]
    for name in ("first", "second"):
        lines += [{"action": "start", "args": {"t": name}}, {"action": "put", "args": {"t": name, "k": name, "v": "c"}}]
    lines += [{"action": "commit", "args": {"t": "first"}}, {"step": False, "state": {"current": {"other": "b"}}}]
    lines += [{"step": False, "state": {"snapshot": {"second": {"first": "b"}}}}]
    assert check(store, lines)[0].verdict == "holds"
    assert check(store, [{"initial": {"nothing": "a"}}, *lines])[0].verdict == "violated"


def test_earlier_choices_that_cannot_help_are_not_all_tried():
    lines = [{"sorts": {"value": ["nothing", "a", "b"], "key": MANY}}, {"action": "start", "args": {"t": "t"}}]
    lines += [{"action": "put", "args": {"t": "t", "k": key}} for key in MANY]
    _, message, _ = check(growing.declare_store(), [*lines, {"action": "start", "args": {"t": "t"}}])
    assert message.startswith("line 27: start(t=t): guard is_new is false")


def test_the_constants_of_an_enumeration_differ_even_if_one_never_occurs():
    lines = [
        {"initial": {"term": {"a": 0}}},
        {"action": "start_campaign", "args": {"t": 1}, "state": {"role": {"a": "follower"}}},
    ]
    assert "role(a) is logged as follower, but the specification has candidate" in check(specs.voting, lines)[1]


def test_an_assumed_constant_is_named():
    assert check(specs.timer, [{"action": "wait", "args": {"d": 0.5}}, step("ring")])[1].endswith("open constants: timeout = 0.5")


def test_an_event_without_an_action_is_compared_with_the_closest_step():
    _, message, _ = check(specs.barrier, [TWO, {"state": {"arrived": ["a"], "left": ["b"]}}])
    assert re.search(r"closest is arrive\(n=a\): left\(b\) is logged as true", message)


def test_the_closest_enabled_step_is_named_beside_a_forbidden_one():
    lines = [{"action": "start", "args": {"t": "t"}}, {"action": "put", "args": {"t": "t", "k": "k", "v": "v"}}]
    lines += [{"action": "start", "args": {"t": "u"}}, {"action": "put", "args": {"t": "u", "k": "k", "v": "w"}}]
    lines += [{"action": "commit", "args": {"t": "u"}}, {"state": {"running": [], "current": {"k": "v"}}}]
    _, message, _ = check(growing.declare_store(), [{"sorts": {"value": ["nothing"]}}, *lines])
    assert re.search(r"closest is commit\(t=t\): guard is_first .*; of the enabled steps, abort\(t=t\): current\(k\)", message)


def test_a_rigid_value_cannot_change():
    lines = [step("wait", state={"timeout": 1}), step("wait", state={"timeout": 2})]
    assert re.match("line 2: .*timeout is logged as 2, but the specification has 1", check(specs.timer, lines)[1])


ENDLESS = [{**TWO, "hidden": ["count_up"]}, {"action": "take", "state": {"total": -1}}]


def test_hidden_steps_without_an_end_are_unknown_unless_they_have_a_gap(monkeypatch):
    monkeypatch.setattr(deciding, "ROUNDS", 1)
    decision, message, _ = check(specs.careless, ENDLESS)
    assert decision.verdict == "unknown"
    assert "the best run explains 0 of 1 events" in message
    assert not any(gap.depends_on_runner for gap in decision.gaps)
    assert check(specs.careless, [*ENDLESS, {"gap": 5}])[0].verdict == "violated"


def test_in_verify_a_longer_search_waits_until_all_traces_have_had_their_budgets(tmp_path, monkeypatch):
    def list_strategies(trace, round_, **options):
        if round_ >= deciding.ROUNDS:
            now[0] += 3601
        return original(trace, round_, **options)

    now = [0]
    original = deciding._list_strategies
    monkeypatch.setattr(deciding, "_list_strategies", list_strategies)
    monkeypatch.setattr(deciding, "ROUNDS", 1)
    monkeypatch.setattr("kubeproof.conformance.commands.verify.job.Limits", partial(Limits, clock=lambda: now[0]))
    monkeypatch.chdir(tmp_path)
    Path("endless").write_bytes(encode(ENDLESS))
    Path("wrong").write_bytes(encode([*ENDLESS, {"gap": 1}]))
    Path("kubeproof.toml").write_text(f'check = [{{ files = ["endless", "wrong"], spec = "{SPECS}:careless" }}]')
    wrong, endless = kubeproof.verify(time_limit_s=3600)
    assert (wrong.verdict, endless.verdict) == ("violated", "unknown")
    assert "time limit of 3600 s reached" in endless.text


def test_the_solver_starts_each_trace_without_a_history(monkeypatch):
    def record(solver, *arguments):
        units.append(count_units())
        attempt(solver, *arguments)

    units = []
    attempt = deciding.Solver.attempt
    monkeypatch.setattr(deciding.Solver, "attempt", record)
    monkeypatch.setattr(deciding, "ROUNDS", 1)
    assert check(specs.careless, ENDLESS)[1] == check(specs.careless, ENDLESS)[1]
    first, second = units
    assert first == second


def test_a_limit_is_unknown():
    decision, message, _ = check(specs.careless, ENDLESS, limits=Limits(4, clock=count().__next__))
    assert decision.verdict == "unknown"
    assert message.startswith("time limit of 4 s reached")
    assert [gap.limit for gap in decision.gaps] == ["--time-limit"]


@pytest.mark.parametrize(
    ("spec", "line", "problem"),
    [
        ("barrier", {"action": "arive"}, "log0:2: action: expected one of .* got 'arive', did you mean arrive"),
        ("barrier", {"action": "arrive", "args": {"node": "a"}}, "log0:2: args of arrive: expected n, got 'node'"),
        ("barrier", {"action": "arrive", "arg": {}}, "log0:2: unknown field arg: .*did you mean args"),
        ("barrier", {"action": "arrive", "args": ["a"]}, "log0:2: args: expected `object"),
        ("barrier", {"action": "arrive", "args": {"n": None}}, "log0:2: args.n: expected a string or an integer as node"),
        ("barrier", {"args": {"n": "a"}}, "log0:2: args: expected an action"),
        ("barrier", {"state": {"herd": []}}, "log0:2: state: .*did you mean heard"),
        ("barrier", {"state": {"heard": True}}, "log0:2: state.heard: expected an object with a key for each node, or a list"),
        ("barrier", {"state": {"heard": {"a": 1}}}, "log0:2: state.heard: expected true or false, got 1"),
        ("barrier", {"state": {"heard": [["a", "b"]]}}, r"log0:2: state.heard: expected tuples \[node\]"),
        ("barrier", {"unchanged": ["lefd"]}, "log0:2: unchanged: .*did you mean left"),
        ("barrier", {"hidden": ["heer"]}, "log0:2: hidden: .*did you mean hear"),
        ("barrier", {"sorts": {"Node": []}}, "log0:2: sorts: .*did you mean node"),
        ("barrier", {"gap": -1}, "log0:2: gap: expected `int` >= 0"),
        ("barrier", {}, "log0: .*the trace has no event"),
        ("careless", {"state": {"total": 0.5}}, "log0:2: state.total: expected an integer"),
        ("voting", {"state": {"term": {"a": "x"}}}, "log0:2: state.term: expected an integer for the ordered sort term"),
        ("voting", step("start_campaign"), "log0: expected some term: list them in a header"),
        ("timer", {"action": "wait", "args": {"d": "1e999999999"}}, "log0:2: args.d: expected a number"),
        ("timer", {"initial": {"timeout": 0}, "action": "ring"}, "log0:2: .* satisfy the axiom positive: timeout is 0"),
    ],
)
def test_bad_input(spec, line, problem):
    with pytest.raises(InvalidInput, match=problem):
        check(getattr(specs, spec), [TWO, line])


def count_lines_run(spec, lines):
    """Measure work independently of the machine. Each turn of a loop counts as a line."""
    turns = count()

    def trace(*_):
        next(turns)
        return trace

    previous = sys.gettrace()
    sys.settrace(trace)
    try:
        assert check(spec, lines)[0].verdict == "holds"
    finally:
        sys.settrace(previous)
    return next(turns)


@pytest.mark.parametrize("name", ["store", "log"])
def test_work_is_linear_when_sorts_grow(name):
    spec = getattr(growing, f"declare_{name}")()
    lines = [*islice(growing.run_store() if name == "store" else growing.run_log(), 900)]
    short, middle, long = (count_lines_run(spec, lines[:length]) for length in (300, 600, 900))
    assert long - middle < 1.25 * (middle - short)


def test_the_python_function_reads_compressed_logs_of_several_nodes(tmp_path):
    (tmp_path / "a.gz").write_bytes(gzip.compress(encode([step("arrive", "a"), step("leave", "a")])))
    (tmp_path / "barrier").write_bytes(encode([step("hear", "a"), step("release")]))
    checked = kubeproof.check(tmp_path / "a.gz", tmp_path / "barrier", spec=f"{SPECS}:barrier")
    assert (checked.verdict, checked.events, checked.actions["leave"]) == ("holds", 4, 1)
    assert kubeproof.check(tmp_path / "a.gz", spec=f"{SPECS}:barrier").line == 2
    assert "did you mean raft" in kubeproof.check(tmp_path / "a.gz", spec="rafd").message


def test_the_command_writes_json_and_a_page(tmp_path):
    node = "<script>alert(1)</script>"
    (tmp_path / "trace").write_bytes(encode([step("arrive", node), step("arrive", node)]))
    done = commands.run(["check", "trace", "--spec", f"{SPECS}:barrier", "--json", "--report", "page.html"], tmp_path)
    result = json.loads(done.stdout)
    assert (done.returncode, result["line"], result["accepted"]) == (1, 2, 1)
    assert result["guard"] == {"spec": "barrier", "action": "arrive", "guard": "once"}
    assert [state["state"] for state in result["states"]] == [{f"arrived({node})": False}, {f"arrived({node})": True}]
    page = (tmp_path / "page.html").read_text()
    assert "<th>line 1: arrive(n=&lt;script&gt;" in page
    assert node not in page


def test_a_hint_about_the_option_appears_only_without_it(tmp_path):
    (tmp_path / "trace").write_bytes(encode([TWO, step("arive", "a")]))
    assert "try `kubeproof check trace --spec" in commands.run(["check", "trace"], tmp_path).stdout
    assert not commands.run(["check", "trace", "--spec", f"{SPECS}:barrier"], tmp_path).stderr


def test_traces_of_other_specifications(monkeypatch):
    folder = TESTDATA / "trials" / "own-specs"
    monkeypatch.chdir(folder)
    with open("EXPECTED.tsv") as table:
        rows = [row for row in csv.DictReader(table, delimiter="\t", quoting=csv.QUOTE_NONE) if "--spec" in row["command"]]
    assert rows
    for row in rows:
        *words, spec = row["command"].split()
        checked = kubeproof.check(*[word for word in words if word.startswith("traces/")], spec=spec)
        assert checked.verdict in row["verdict"].split("|"), row
        assert re.search(row["also"].removeprefix("says="), checked.message), row
