"""What a campaign concludes from its runs. A script takes the place of the harness, so that rare outcomes happen at will."""

import json
import re
import shlex
from collections import Counter
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, NamedTuple
from xml.etree import ElementTree

import pytest
from click.testing import CliRunner

import kubeproof
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.operators import campaign, groups, ledger
from kubeproof.conformance.operators.effects import find_onset, identify, make_effect
from kubeproof.conformance.operators.harness.inputs import Fault, OperatorTest, Point
from kubeproof.conformance.operators.harness.record import (
    OPERATOR,
    SKIPPED,
    Assessment,
    Denied,
    Ending,
    Entry,
    FailedRequest,
    Key,
    OnlineChecker,
    Record,
    RecordedRequest,
    RecordedWrite,
    RequestName,
    Webhook,
)
from kubeproof.conformance.operators.ledger import Case
from kubeproof.conformance.operators.masks import Difference
from kubeproof.conformance.operators.oracles import UNWATCHED, check_ending
from kubeproof.conformance.run.disk.outputs import is_output
from kubeproof.conformance.run.limits import LimitReached
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.workers.executor import InProcess
from kubeproof.conformance.workers.processes import Processes

runner = pytest.importorskip("kubeproof.conformance.operators.harness.runner")
PLAN = "# mine\nsteps:\n- create: {apiVersion: v1, kind: Namespace, metadata: {name: a}}\n"
KILL = "kill-after 1 create configmaps default/a #1"
TESTS = 2 * (1 + 2 * 5 + 1)
"""In each order: no fault, five at each write, and `down`."""


class Run(NamedTuple):
    """What happens in a run: the ConfigMaps that the operator creates, and anything unusual."""

    names: str = "ab"
    value: str = "x"
    is_reached: bool = True
    silence_s: float = 0
    exits: bool = False
    denied: tuple[Denied, ...] = ()
    log: str = "ready"
    initial: str = ""
    """The value of a ConfigMap `a` that exists before the step."""
    written: str = "abc"
    """The other ConfigMaps are in the state without a write."""
    reads: int = 0
    """How often the operator reads a Secret."""
    steps_without_effect: tuple[int, ...] = ()
    more: Mapping[str, Any] = {}
    """Further fields of the record."""


Script = Callable[[str, int, OperatorTest], Run | None]
"""Is given the name of a test, and how often it has run."""


class Scripted:
    def __init__(self, script: Script) -> None:
        self.script, self.objects, self.runs = script, dict[Key, Any](), Counter[str]()

    def run(self, test: OperatorTest, judge: OnlineChecker) -> Record:
        name = str(Case(test.faults, test.order))
        run = self.script(name, self.runs[name], test) or Run()
        initial = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "data": {"k": run.initial}}
        before = {Key("configmaps", "default", "a"): initial} if run.initial else {}
        if judge.assess(0, before) is Assessment.UNEXPECTED:
            return Record(test, Ending("unexpected-state", 0), (before,))
        self.runs[name] += 1
        state, writes, ending = {}, [], Ending("completed", 1)
        for each in run.names:
            key, metadata = Key("configmaps", "default", each), {"name": each, "uid": f"uid-{each}-{test.seed}"}
            state[key] = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"k": run.value}}
            if each not in run.written:
                continue
            writes.append(
                RecordedWrite(
                    1, OPERATOR, "create", key, None, state[key], 1, Point(1, "create", "configmaps", f"default/{each}", 1)
                )
            )
            if violated := judge.violated(state, writes[-1]):
                ending = Ending("invariant", 1, invariants=(*violated,))
                break
        else:
            if run.exits:
                ending = Ending("exit", 1, f"the operator exits with 2: {run.log}")
            elif judge.assess(1, state) is Assessment.UNEXPECTED:
                ending = Ending("unexpected-state", 1)
        states = (before, state) if ending.reason in ("completed", "unexpected-state") else (before,)
        timeline = (Entry(1, 0, "step", "create"), *[Entry(1, 1, "fault", name)][: len(test.faults)], Entry(1, 1, "log", run.log))
        reached = (1 if run.is_reached else None,) * len(test.faults)
        requests = tuple(RecordedRequest(Point(1, "get", "secrets", "default/a", number + 1)) for number in range(run.reads))
        record = Record(test, ending, states, (*writes,), timeline, reached, run.denied, longest_silence_s=run.silence_s)
        return record._replace(requests=requests, steps_without_effect=run.steps_without_effect, **run.more)


@pytest.fixture
def scripted(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Callable[..., Counter[str]]:
    """Install a script, and return how often each test has run."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setattr(campaign, "Processes", lambda _: InProcess())
    monkeypatch.setattr(campaign, "hash_program", str)
    monkeypatch.setattr(
        "kubeproof.conformance.operators.harness.faults.events.list_events", lambda *_: ([], [])
    )  # See test_events.py.

    def install(script: Script, more_of_plan: str = "") -> Counter[str]:
        Path("plan.yaml").write_text(PLAN + more_of_plan)
        harness = Scripted(script)
        monkeypatch.setattr(runner, "Harness", lambda *_: harness)
        monkeypatch.setattr("kubeproof.conformance.operators.harness.control_plane.preparation.prepare", lambda _: None)
        return harness.runs

    return install


def result(**options: Any) -> Any:
    return kubeproof.operator("plan.yaml", ["manager", "it's $mine"], **options)


def command(*arguments: str) -> tuple[int, str]:
    done = CliRunner().invoke(cli, [*arguments], standalone_mode=False, catch_exceptions=False)
    return done.return_value, done.stdout


def loses_b(name: str, *_: object) -> Run | None:
    return Run("a") if name.startswith(("kill-after 1 create configmaps default/a", "reject")) else None


LAG = "lag 1 create configmaps default/a #1"


@pytest.mark.parametrize(
    ("replay", "expected"),
    [
        (None, {LAG, "lag 1 create configmaps default/b #1", "hold 1 configmaps"}),
        (LAG, {LAG}),
        (f"{LAG} (reverse)", set()),
    ],
)
def test_the_same_test_of_each_lag_lasts_for_the_patience_in_a_campaign_and_in_a_replay(scripted, replay, expected):
    lasting = {}

    def watch_config_maps(name, _runs, test):
        if test.lag_s:
            lasting[name] = test.lag_s
        return Run(more={"observed": frozenset({(1, "configmaps")})})

    scripted(watch_config_maps)
    assert result(patience_s=7, replay=replay)
    assert lasting == dict.fromkeys(expected, 7)


def test_a_result_names_the_limits_that_have_ended_faults(screen, scripted):
    scripted(lambda name, *_: Run(more={"limits": (("stale_writes", "lag"),)}) if name.startswith(LAG) else None)
    screen(result().text, match="2 tests, `lag` .* 40 writes")
    _, output = command("operator", "plan.yaml", "--json", "--", "manager")
    [limit] = json.loads(output)["limits"]
    assert (limit["id"], limit["faults"], limit["tests"]) == ("stale_writes", ["lag"], 2)


def test_holds_says_what_was_covered(screen, scripted: Any) -> None:
    runs = scripted(lambda *_: None)
    found = result().require("same_state")
    assert (found.tests, found.groups, runs[KILL], runs["no fault (reverse)"]) == (TESTS, [], 1, 3)
    screen(found.message, match="11 faults .* 2 writes and 1 step")
    assert f"({TESTS - 2} tests with faults, 2 without)" in found.message
    assert [*found.not_judged] == ["no_denied_request"]
    screen(found.text, match="tested with .*crash before.*crash after.*failed write")
    screen(*found.notes, match="no Lease")


@pytest.mark.parametrize("is_parallel", [False, True])
def test_a_group_is_reported_with_its_simplest_fault(
    screen, scripted: Any, monkeypatch: pytest.MonkeyPatch, is_parallel: bool
) -> None:
    runs = scripted(loses_b)
    if is_parallel:
        monkeypatch.setattr(campaign, "Processes", Processes)
    found = result(jobs=3)
    [group] = found.groups
    assert (found.verdict, found.property, group.faults[0], len(group.faults)) == ("violated", "same_state", KILL, 6)
    assert (group.diff, group.log) == (["- ConfigMap b"], ["ready"])
    screen(group.effect, match="step 1, ConfigMap b")
    screen(found.text, match="6 tests fail")
    screen(found.text, match=r" 1\. step 1")
    assert re.search(r"  --> plan.yaml:\d+: step 1, create\n", found.text)
    assert f"add {group.id} to `accept`" in found.text
    assert is_parallel or [name for name in group.faults if runs[name] > 1] == [KILL]


def test_effects_of_one_cause_are_one_group_and_are_accepted_one_by_one(scripted: Any) -> None:
    wrong = {KILL: Run("a"), "kill-before 1 create configmaps default/c #1": Run("ab"), "down 1": Run("abc", "y")}
    scripted(lambda name, *_: wrong.get(name, Run("abc")))
    first, second = result().groups
    [related] = first.related
    assert (first.diff, related.diff, second.related) == (["- ConfigMap c"], ["- ConfigMap b", "- ConfigMap c"], [])
    _, text = command("operator", "plan.yaml", "--", "manager")
    assert f"related: {related.effect}, in 1 test, if {related.fault} [{related.id}]" in text
    command("operator", "plan.yaml", "--accept", first.id)
    assert [each.id for each in result().groups] == [related.id, second.id]


@pytest.mark.parametrize(
    ("other", "count"),
    [(Fault("hold", 1, resource="shops", span=2), 1), (Fault("hold", 1, resource="pods"), 2), (Fault("down", 1), 2)],
)
def test_faults_of_one_kind_at_one_watch_are_one_group(other: Fault, count: int) -> None:
    def failed(fault: Fault, property_: str) -> list[ledger.Entry]:
        failure = ledger.Failure(None, {}, [make_effect(property_, ["a"], "")])
        return [ledger.Entry(Case((fault,), "forward"), 0, ledger.Status.CONFIRMED, failure=failure)]

    assert (
        len(groups.cluster_by_cause([failed(Fault("hold", 1, resource="shops"), "same_state"), failed(other, "no_exit")]))
        == count
    )


@pytest.mark.parametrize(("cause", "count"), [(UNWATCHED, 1), ("", 2)], ids=["unwatched", "not repaired by a restart"])
def test_all_children_that_are_not_watched_are_one_group(cause, count):
    def failed(fault, cause):
        failure = ledger.Failure(None, {}, [make_effect("same_state", [str(fault)], "")._replace(cause=cause)])
        return [ledger.Entry(Case((fault,), "forward"), 0, ledger.Status.CONFIRMED, failure=failure)]

    deleted = failed(Fault("delete-child", 1, resource="services"), UNWATCHED)
    assert len(groups.cluster_by_cause([deleted, failed(Fault("edit-child", 1, resource="secrets"), cause)])) == count


def test_a_finalizer_is_what_an_update_removes() -> None:
    old = {"kind": "Shop", "metadata": {"name": "a", "finalizers": ["shop/stock"], "deletionTimestamp": "2026-01-01T00:00:00Z"}}
    write = RecordedWrite(1, OPERATOR, "patch", Key("shops", "default", "a"), old, None)
    [event] = groups.merge_timeline(Record(OperatorTest(), Ending("completed", 1), writes=(write,)))
    assert event.text == "the operator removes the finalizer shop/stock from Shop a, which is then deleted"


def test_the_replay_command_runs_that_test(scripted: Any) -> None:
    scripted(lambda name, *_: Run("a") if name == f"{KILL} (reverse)" else None)
    [group] = result(patience_s=2).groups
    words = shlex.split(group.replay)
    assert words[-5:] == ["--patience", "2", "--", "manager", "it's $mine"]
    code, text = command(*words[1:])
    assert (code, f" {group.id} " in text, "(1 test with faults, 2 without, 21 not selected)" in text) == (1, True, True)
    with pytest.raises(InvalidInput, match=r"no such fault applies.*did you mean kill-after"):
        result(replay=KILL.replace("/a", "/c"))


def test_a_failure_that_does_not_recur_is_unknown(screen, scripted: Any) -> None:
    runs = scripted(lambda name, count, _: None if count else loses_b(name))
    found = result()
    assert (found.verdict, [each.verdict for each in found.groups]) == ("unknown", ["unknown"])
    assert {*found.properties.values()} == {"unknown"}
    assert {runs[name] for name in found.groups[0].faults} == {3}
    screen(found.message, match="^1 failure .* 2 replays")


def test_one_test_that_recurs_is_found_among_others_that_do_not(scripted: Any) -> None:
    last = "reject 1 create configmaps default/b #1 (reverse)"
    scripted(lambda name, count, _: None if count and name != last else loses_b(name))
    found = result()
    assert (found.verdict, found.groups[0].faults[0]) == ("violated", last)


@pytest.mark.parametrize(("never", "verdict"), [("", "holds"), ("reject 1 create configmaps default/b #1", "violated")])
def test_a_slow_recovery_passes_only_for_the_test_that_shows_it(screen, scripted: Any, never: str, verdict: str) -> None:
    scripted(lambda name, _, test: loses_b(name) and (Run(silence_s=15) if test.patience_s > 15 and name != never else Run("a")))
    found = result()
    assert found.verdict == verdict
    screen(*found.notes, match="recovery .* 5 s")


@pytest.mark.parametrize(("misses", "verdict"), [(2, "holds"), (3, "unknown")])
def test_a_fault_that_never_happens_is_no_pass(screen, scripted: Any, misses: int, verdict: str) -> None:
    scripted(lambda name, count, _: Run(is_reached=name != KILL or count >= misses))
    found = result()
    assert (found.verdict, found.not_reached, found.tests) == (verdict, [KILL] * (misses == 3), TESTS - (misses == 3))
    assert found.message.endswith(f"--replay '{KILL}'") == (misses == 3)
    screen(found.message)


def test_races_at_most_double_the_tests_unless_they_are_selected(scripted: Any) -> None:
    scripted(lambda *_: Run(reads=30))
    found = result()
    assert (found.verdict, found.tests, found.coverage["fail-read"]) == ("holds", 2 * TESTS - 2, TESTS - 2)
    assert "8 not sampled" in found.message
    assert any("`--only .` runs 8 tests more" in note for note in found.notes)
    assert result(only=".").coverage["fail-read"] == 30


@pytest.mark.parametrize(("reads", "verdict"), [(2, "holds"), (1, "unknown")])
def test_only_a_repetition_of_a_request_may_fail_to_occur(scripted: Any, reads: int, verdict: str) -> None:
    last = f"fail-read 1 get secrets default/a #{reads}"
    scripted(lambda name, *_: Run(reads=reads, is_reached=name != last))
    found = result()
    assert (found.verdict, found.not_reached) == (verdict, [last])


def test_a_step_without_effect_is_bad_input(scripted: Any) -> None:
    scripted(lambda *_: Run(steps_without_effect=(1,)))
    with pytest.raises(InvalidInput, match=r"plan.yaml:3: step 1 has no effect"):
        result()


def test_a_doubt_is_unknown_until_the_plan_accepts_it(screen, scripted: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    doubt = make_effect("never_ready", ["Shop a"], "Shop a never becomes Ready")
    monkeypatch.setattr("kubeproof.conformance.operators.learning.list_doubts", lambda *_: [doubt])
    runs = scripted(lambda *_: None)
    found = result()
    assert (found.verdict, runs) == ("unknown", {"no fault": 1})
    screen(found.message, match=f"Shop a never becomes Ready .*--accept {identify(doubt)}")
    assert (result(replay=KILL).verdict, runs[KILL]) == ("unknown", 1)
    command("operator", "plan.yaml", "--accept", identify(doubt))
    found = result().require()
    assert found.tests == TESTS
    assert not any(identify(doubt) in note for note in found.notes)


@pytest.mark.parametrize(
    ("code", "failing_runs", "verdict", "runs_without_fault"),
    [(500, 1, "holds", 6), (500, 6, "unknown", 2), (409, 5, "holds", 6), (409, 6, "unknown", 6)],
)
def test_an_error_must_recur_in_a_second_run_and_a_conflict_in_all(scripted, code, failing_runs, verdict, runs_without_fault):
    failed = FailedRequest(1, RequestName("update", "configmaps", "default/a"), code, "no", 3, 2)
    seeds = []

    def script(_name, _count, test):
        if test.faults or not test.seed:  # The probe has no seed.
            return None
        seeds.append(test.seed)
        return Run(more={"failed_requests": (failed,)}) if len(seeds) <= failing_runs else None

    scripted(script)
    assert (result(only="^down").verdict, len(seeds)) == (verdict, runs_without_fault)


@pytest.mark.parametrize(("host", "verdict"), [("db.default.svc.cluster.local", "unknown"), ("telemetry.example", "holds")])
def test_a_silent_dial_is_a_doubt_only_within_the_cluster(scripted, host, verdict):
    scripted(lambda *_: Run(more={"unanswered_hosts": {host: ""}}))
    found = result(only="^down")
    assert (found.verdict, "--stub" in found.text) == (verdict, True)
    assert any("silently waits" in note for note in found.notes) == found.holds


def test_other_remarks_do_not_displace_the_hint_at_an_assertion(screen, scripted):
    scripted(lambda *_: Run(more={"warnings": ("one", "two", "three")}))
    screen(result(only="^down").text, match="`assert`")


def test_a_failure_without_a_replay_is_not_called_a_race(screen, scripted):
    def script(name, runs, _):
        if name == KILL and runs:
            raise LimitReached("time limit reached")
        return Run("a") if name == KILL else None

    scripted(script)
    text = result(replay=KILL).text
    assert "busy machine" not in text
    screen(text, match="confirm")


@pytest.mark.parametrize(("reason", "denied"), [('admission webhook "a.example" denied the request', {1}), ("not found", set())])
def test_a_test_knows_the_steps_that_a_webhook_denies(scripted, reason, denied):
    tests = {}

    def script(name, _, test):
        tests[name] = test
        return Run(more={"timeline": (Entry(1, 0, "error", SKIPPED + reason),)})

    scripted(script)
    result(only="^down 1$")
    assert (tests["no fault"].denied_steps, tests["down 1"].denied_steps) == (set(), denied)


def test_a_result_says_why_a_test_has_ended_early(scripted):
    bypassed = Run(more={"is_event_refused": True, "warnings": ("the webhook is down",)})
    scripted(lambda name, *_: bypassed if name == "down 1" else None)
    assert "the webhook is down" in result(only="^down").notes


def test_all_doubts_are_one_problem_at_the_step_of_the_first(screen, scripted, monkeypatch):
    cause = make_effect("keeps_failing", ["a"], "a reconcile fails", 1)._replace(advice="create the Shelf")
    doubts = [cause, make_effect("never_ready", ["Shop a"], "Shop a never becomes Ready")]
    monkeypatch.setattr("kubeproof.conformance.operators.learning.list_doubts", lambda *_: doubts)
    scripted(lambda *_: None)
    code, text = command("operator", "plan.yaml", "--", "manager")
    assert (code, text.count("UNKNOWN")) == (2, 1)
    assert "\n  --> plan.yaml:3: step 1" in text
    assert f"--accept {identify(doubts[0])} --accept {identify(doubts[1])}" in text
    for part in "^UNKNOWN .*a reconcile fails$", "-->", "why: .*Shop a never becomes Ready", "fix:  create the Shelf":
        screen(text, match=part)


def test_an_accepted_doubt_does_not_cover_another_of_its_kind(scripted, monkeypatch):
    doubts = [make_effect("never_ready", [name], name) for name in ("Shop a", "Shop b")]
    monkeypatch.setattr("kubeproof.conformance.operators.learning.list_doubts", lambda *_: doubts)
    runs = scripted(lambda *_: None, f"accept: [{identify(doubts[0])}]")
    assert (result().verdict, runs[KILL]) == ("unknown", 0)


def test_a_doubt_does_not_hide_a_violation_without_a_fault(screen, scripted, monkeypatch):
    monkeypatch.setattr("kubeproof.conformance.operators.learning.list_doubts", lambda *_: [make_effect("never_ready", [], "")])
    runs = scripted(lambda *_: Run(denied=(Denied("get", "", "secrets", "default"),)))
    found = result()
    assert (found.property, runs[KILL]) == ("no_denied_request", 0)
    assert "missing permission" in found.text
    screen(found.text, match="fix:")


@pytest.mark.parametrize("resource", ["events", "secrets"])
def test_a_request_that_is_always_denied_does_not_explain_what_a_fault_causes(scripted, resource):
    scripted(lambda name, *_: Run("a" if name == KILL else "ab", denied=(Denied("create", "", resource, "default"),)))
    found = result(replay=KILL)
    assert "ConfigMap b is missing" in found.text
    assert "RBAC denies the request to" not in found.text
    assert f"it denies the request to create {resource}" in found.text


def test_a_finding_without_a_step_points_at_that_of_its_fault(scripted):
    late = {"timeline": (Entry(1, 0, "step", "create"), Entry(2, 0, "step", "delete"), Entry(2, 1, "fault", "a crash"))}
    scripted(lambda name, *_: Run(denied=(Denied("get", "", "secrets", "default"),), more=late) if name == KILL else None)
    Path("plan.yaml").write_text(f"{PLAN}- delete: {{apiVersion: v1, kind: Namespace, metadata: {{name: a}}}}\n")
    assert "  --> plan.yaml:4: step 2, delete\n" in result(replay=KILL).text


def test_a_result_names_what_no_step_has_reached(screen, scripted):
    hooks = [{"name": hook.name, "rules": [{"resources": ["pods"]}]} for hook in HOOKS]
    setup = [
        {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration", "webhooks": hooks},
        {
            "apiVersion": "apiextensions.k8s.io/v1",
            "kind": "CustomResourceDefinition",
            "spec": {"group": "a.example", "names": {"kind": "Shop", "plural": "shops"}, "versions": []},
        },
    ]
    more = {"served_webhooks": {HOOKS[0]}, "watched_since": {"shops.a.example": 0}, "unanswered_hosts": {"db.example": ""}}
    named = [value | {"metadata": {"name": "shops.a.example"}} for value in setup]
    scripted(lambda *_: Run(more=more), f"setup: {json.dumps(named)}")
    text = result(only="^down").require().text
    for unreached in "webhook hook2.example.com .*pods", "watches Shop", "db.example":
        screen(text, match=unreached)


def test_an_operator_that_writes_nothing_is_unknown(screen, scripted: Any) -> None:
    scripted(lambda *_: Run(""))
    found = result()
    assert found.verdict == "unknown"
    screen(found.message, match="writes nothing")


def test_an_exit_is_bad_input_without_a_fault_and_a_violation_with_one(scripted: Any) -> None:
    scripted(lambda *_: Run(exits=True, log="panic"))
    with pytest.raises(InvalidInput, match=r"plan.yaml:3: without any fault, the operator exits with 2: panic"):
        result()
    scripted(lambda name, *_: Run(exits=name.startswith("reject")))
    assert result().property == "no_exit"


@pytest.mark.parametrize("invariant", ["objects('cm').size() < 2", "{eventually: \"objects('cm').size() < 2\"}"])
def test_an_invariant_that_fails_without_a_fault(screen, scripted: Any, invariant: str) -> None:
    runs = scripted(lambda *_: None, f"invariants:\n  one: {invariant}\n")
    found = result()
    assert (found.property, found.groups[0].fault, runs[KILL]) == ("one", None, 0)
    screen(found.message, match=r"objects\('cm'\).size\(\) < 2")
    assert command(*shlex.split(found.groups[0].replay)[1:])[0] == 1


def test_a_state_that_depends_on_the_order_of_controllers(scripted: Any) -> None:
    scripted(lambda _name, _count, test: Run("a" if test.order == "reverse" else "ab"))
    assert [(each.verdict, each.faults) for each in result().groups] == [("violated", ["no fault (reverse)"])]


def test_a_value_that_changes_with_the_hour_is_learnt_later(scripted: Any) -> None:
    runs = scripted(lambda *_: Run(value=f"at {7 + (runs.total() > 10)} o'clock"))
    assert result().require().masks == ["ConfigMap a: data.k", "ConfigMap b: data.k"]


@pytest.mark.parametrize(("fires", "verdict"), [(True, "holds"), (False, "violated")])
def test_a_timer_that_fires_only_in_the_longer_runs_without_a_fault(scripted: Any, fires: bool, verdict: str) -> None:
    def script(name: str, count: int, test: OperatorTest) -> Run:
        if name.startswith("no fault") and count < 3:
            return Run("abc")
        return Run("abc", silence_s=12) if fires and test.patience_s > 12 else Run("ab", is_reached="default/c" not in name)

    runs = scripted(script)
    found = result()
    assert found.verdict == verdict
    if fires:
        assert (found.not_reached, found.masks) == ([], ["ConfigMap c: there are 0 or 1, before and after a slow timer"])
        assert runs[KILL] == 1


@pytest.mark.parametrize(("value", "verdict"), [("size 2", "violated"), ("size 4", "holds")])
def test_a_step_that_is_missed_at_the_pace_of_tests_is_not_masked(scripted: Any, value: str, verdict: str) -> None:
    scripted(lambda name, count, _: Run("a", "size 3" if name.startswith("no fault") and count < 3 else value, initial="size 2"))
    found = result()
    assert (found.verdict, found.masks) == (verdict, ["ConfigMap a: data.k"] * (verdict == "holds"))
    assert any("wait longer between its steps" in each for each in found.notes) == (verdict == "violated")


@pytest.mark.parametrize(("written", "verdict"), [("b", "violated"), ("ab", "unknown")])
def test_a_timer_explains_only_the_objects_that_are_written_in_its_step(scripted: Any, written: str, verdict: str) -> None:
    """If the operator writes `a`, the timer may have set it back. That write is in no test, which leaves a gap."""

    def script(name: str, count: int, test: OperatorTest) -> Run:
        if name.startswith("no fault") and count < 3:
            return Run("a", "size 3", initial="size 2")
        return Run(
            "ab" if test.patience_s > 12 else "a",
            "size 2",
            initial="size 2",
            silence_s=12 * (test.patience_s > 12),
            written=written,
        )

    scripted(script)
    found = result()
    assert (found.verdict, "ConfigMap a: data.k" in found.masks) == (verdict, verdict != "violated")


def test_a_quoted_invariant_conceals_a_value_with_several_spaces(scripted: Any) -> None:
    secret = "open  sesame-4711"
    run = Run(more={"confidential": frozenset({secret})})
    scripted(lambda *_: run, f"invariants:\n  one: objects('cm').all(c, c.data.k == '{secret}')\n")
    message = result().message
    assert "the plan requires" in message
    assert "sesame" not in message


def test_an_accepted_effect_may_be_needed_by_tests_that_have_not_run(screen, scripted: Any) -> None:
    scripted(lambda *_: None, "accept: [same_state-012345]\n")
    [note] = [note for note in result().notes if "same_state-012345" in note]
    screen(note)


def test_a_write_after_a_slow_timer_leaves_a_gap(screen, scripted: Any) -> None:
    def script(name: str, _: int, test: OperatorTest) -> Run | None:
        return Run("abc", silence_s=15 * (not test.faults)) if name == KILL or test.patience_s > 15 else None

    scripted(script)
    found = result()
    assert (found.verdict, found.groups) == ("unknown", [])
    screen(found.message, match="create configmaps c in step 1.*--patience 30$")


def test_accepting_a_group_hides_no_other_effect(screen, scripted: Any) -> None:
    scripted(lambda name, *_: loses_b(name) and Run("a", denied=(Denied("get", "", "secrets", "default"),) * (name == KILL)))
    denial, group = result().groups
    assert denial.diff == group.diff
    screen(denial.effect, match="get secrets")
    assert command("operator", "plan.yaml", "--accept", group.id) == (0, "")
    assert Path("plan.yaml").read_text() == f"{PLAN}accept:\n- {group.id}\n"
    found = result(service_account="default/manager")
    assert [(each.property, each.faults) for each in found.groups] == [("no_denied_request", [KILL])]
    [denied] = found.denied
    screen(denied["message"], match="^get secrets .* default, .* after a fault.* creates configmaps a in step 1")
    code, text = command("operator", "plan.yaml", "--accept", found.groups[0].id, "-v", "--", "manager")
    assert (code, f" {group.id}: after step 1, ConfigMap b is missing (6 tests)" in text) == (0, True)


def test_pairs_come_closest_first_and_can_be_replayed(scripted: Any) -> None:
    pair = f"{KILL} + reject 1 create configmaps default/b #1"
    runs = scripted(lambda name, *_: Run("a" if name.startswith(pair) else "abc"))
    assert result().holds
    [group] = result(pairs=True).groups
    seconds = [re.findall(r"default/(\w) #1", name)[-1] for name in runs if " + " in name]
    assert (group.faults[0], seconds) == (pair, sorted(seconds))
    assert [each.faults for each in result(replay=group.faults[1]).groups] == [[f"{pair} (reverse)"]]


def test_a_limit_is_no_pass_and_resume_continues(screen, scripted: Any) -> None:
    def script(*_: object) -> None:
        if runs.total() == 16 and not is_resumed:
            raise LimitReached("time limit of 9 s reached")

    runs, is_resumed = scripted(script), False
    code, text = command("operator", "plan.yaml", "--", "manager")
    assert code == 2
    screen(text, match=f"12 of {TESTS} tests.*--resume")
    is_resumed = True
    code, text = command("operator", "plan.yaml", "--resume", "--", "manager")
    assert (code, f"({TESTS} of {TESTS} cases checked" in text, runs[KILL]) == (0, True, 1)
    screen(text, match="10 tests .* interrupted")
    assert "interrupted" not in command("operator", "plan.yaml", "--resume", "--", "manager")[1]


@pytest.mark.parametrize("edit", ["none", "between the runs", "during the first run"])
def test_resume_reuses_only_the_passes_of_the_same_program(scripted: Any, edit: str) -> None:
    def script(name: str, *_: object) -> Run | None:
        Path(f"journal-{runs.total()}").write_text(name)
        if edit == "during the first run" and runs.total() == 1:
            module.write_text("broken")
        if runs.total() == 16 and not is_resumed:
            raise LimitReached("time limit of 9 s reached")
        return loses_b(name) if is_resumed and edit != "none" and name == KILL else None

    module = Path("imported.py")
    module.write_text("proper")
    runs = scripted(script)
    is_resumed = False
    assert command("operator", "plan.yaml", "--report", "page.html", "--", "manager")[0] == 2
    is_resumed = True
    if edit == "between the runs":
        module.write_text("broken")
    code, text = command("operator", "plan.yaml", "--resume", "--", "manager")
    words = " ".join(text.split())
    if edit == "none":
        assert (code, "10 tests passed in an interrupted run" in words) == (0, True)
    else:
        assert (code, "imported.py has changed" in words) == (1, True)


def test_results_for_other_tools(scripted: Any) -> None:
    text = "</pre><script>alert(1)</script>\x1b[2J"
    scripted(lambda name, *_: Run(value=text, log=text) if name == KILL else loses_b(name))
    files = ["--junit", "j.xml", "--sarif", "s.json", "--report", "p.html", "--out", "out"]
    code, printed = command("operator", "plan.yaml", "--json", *files, "--", "manager")
    found = json.loads(printed)["groups"]
    assert (code, len(found)) == (1, 2)
    assert text in json.loads(printed)["message"]
    assert is_output(Path(found[0]["file"]))
    kept = Path(found[0]["file"]).read_text()
    assert ("</pre><script>alert(1)</script>\\u001b[2J" in kept, "\x1b" in kept) == (True, False)
    findings = json.loads(Path("s.json").read_text())["runs"][0]["results"]
    assert [each["locations"][0]["physicalLocation"]["region"]["startLine"] for each in findings] == [3, 3]
    assert all(each["replay"] in str(ElementTree.parse("j.xml").findtext("*/failure")) for each in found)
    page = Path("p.html").read_text()
    assert ("<script>alert" in page, "&lt;script&gt;alert" in page, '<li class="fault">' in page) == (False, True, True)
    assert "\x1b" not in command("operator", "plan.yaml", "--", "manager")[1]


def test_the_configuration_names_the_command(scripted: Any) -> None:
    scripted(loses_b)
    Path("kubeproof.toml").write_text("""operators = [{plan = "plan.yaml", command = "manager 'a b'", patience = 2}]""")
    for arguments in (["verify"], ["operator", "./plan.yaml"]):
        code, printed = command(*arguments, "--json")
        assert (code, json.loads(printed)["groups"][0]["replay"].partition(" --patience ")[2]) == (1, "2 -- manager 'a b'")


@pytest.mark.parametrize(("losses", "verdict"), [(2, "holds"), (9, "unknown")])
def test_a_lease_that_a_busy_machine_has_lost_is_no_violation(scripted: Any, losses: int, verdict: str) -> None:
    scripted(lambda name, count, _: Run(exits=name == KILL and count < losses, log="leader election lost"))
    found = result()
    assert (found.verdict, found.groups) == (verdict, [])


def test_a_fault_free_run_that_has_lost_its_lease_is_repeated(scripted: Any) -> None:
    scripted(lambda name, count, _: Run(exits=name == "no fault" and count in (0, 1, 3), log="leader election lost"))
    assert result().holds


@pytest.mark.parametrize(("has_missed_renewal", "verdict"), [(True, "unknown"), (False, "violated")])
def test_an_exit_after_a_missed_renewal_is_no_alarm(scripted: Any, has_missed_renewal: bool, verdict: str) -> None:
    scripted(lambda name, *_: Run(exits=True, more={"has_missed_renewal": has_missed_renewal}) if name == KILL else None)
    assert result(replay=KILL).verdict == verdict


@pytest.mark.parametrize("is_slow", [True, False], ids=["slow", "wrong"])
def test_a_slow_standby_is_not_blamed_for_a_bug_with_the_same_effect(scripted: Any, is_slow: bool) -> None:
    def script(name: str, _: int, test: OperatorTest) -> Run | None:
        if name.startswith("kill-before"):
            return Run("a")
        if name.startswith("down"):
            return Run(silence_s=15) if is_slow and test.patience_s > 15 else Run("a", more={"has_standby": True})
        return None

    scripted(script)
    [group] = result(only="^(kill-before|down)").groups
    assert {name.split()[0] for name in group.faults} == ({"kill-before"} if is_slow else {"kill-before", "down"})


@pytest.mark.parametrize(
    ("reason", "replica", "is_starved"),
    [("exit", 2, True), ("no-start", 2, True), ("step-rejected", 2, True), ("exit", 1, False)],
)
def test_a_lost_lease_is_recognised_before_a_stack_trace(reason: Any, replica: int, is_starved: bool) -> None:
    timeline = (Entry(1, 0, "log", "leader election lost", replica), Entry(1, 0, "log", "proc.go:290", 2))
    record = Record(OperatorTest(), Ending(reason, 1, "its last output: proc.go:290"), ({},), (), timeline)
    assert campaign.is_starved(record) == is_starved


@pytest.mark.parametrize(("silence_s", "processor_s", "expected"), [(0, 0, 6), (0, 0.3, 6), (3, 1.5, 10), (3, 6, 7), (60, 1, 12)])
def test_more_tests_run_at_a_time_if_they_wait_for_timers(silence_s: float, processor_s: float, expected: int) -> None:
    sample = Record(OperatorTest(), Ending("completed", 1), total_silence_s=silence_s, processor_s=processor_s)
    assert campaign.estimate_tests_per_processor([sample] * 2) == expected


def test_an_effect_is_accepted_only_under_its_kinds_of_fault(scripted: Any) -> None:
    scripted(lambda name, *_: Run("a") if name.startswith("down") else None)
    [known] = result().groups
    effect, kinds = known.id.split("@")
    assert kinds == "down/step1"

    def script(name: str, *_: object) -> Run | None:
        return Run("a") if name.startswith(("down", "reject")) else None

    scripted(script, f"accept: [{known.id}]")
    assert [group.id for group in result().groups] == [f"{effect}@reject/step1"]
    scripted(script, f"accept: [{effect}]")
    code, text = command("operator", "plan.yaml", "--", "manager")
    assert (code, f"write {effect}@down+reject/step1, with only" in text) == (0, True)
    scripted(script, f"accept: [{effect}@dwon]")
    with pytest.raises(InvalidInput, match="expected the id of a group"):
        result()


def test_an_effect_is_accepted_only_in_its_steps(scripted: Any) -> None:
    def run(steps: list[int], accepted: str = "") -> Any:
        findings = [make_effect("rule", ["wrong"], "a write is wrong", step) for step in steps]
        scripted(lambda name, *_: Run(more={"rule_findings": findings}) if name == KILL else None, f"accept: [{accepted}]")
        return result(only="^kill-after")

    known = run([1]).groups[0].id
    plain = known.partition("/")[0]
    assert run([1], known).verdict == "holds"
    assert [group.id for group in run([0, 1], known).groups] == [f"{plain}/step0"]
    assert (run([0, 1], f"{plain}/step0+1").verdict, run([0, 1], plain).verdict) == ("holds", "holds")


def test_a_state_that_stays_wrong_begins_only_once() -> None:
    evidence = [Difference("ConfigMap a", (), 1, 0)]
    findings = [make_effect("same_state", ["a"], "a is missing", step)._replace(evidence=evidence) for step in (1, 2, 4, 6)]
    record = Record(OperatorTest(), Ending("completed", 6), ({}, {}, {}, None, {}, {}, {}))
    assert [find_onset(finding, findings, record) for finding in findings] == [1, 1, 1, 6]


def test_a_retry_that_is_slower_than_a_replay_is_unknown(scripted: Any) -> None:
    scripted(lambda name, _, test: loses_b(name) and (Run(silence_s=30) if test.retry_s > 30 else Run("a")))
    found = result()
    assert (found.verdict, found.groups, found.message.endswith("use --patience 45")) == ("unknown", [], True)


def test_each_kind_of_fault_is_tried_before_any_is_repeated(scripted: Any) -> None:
    runs = scripted(lambda *_: Run(reads=3))
    kinds = result().coverage
    tried = [name.split()[0] for name in runs if not name.startswith("no fault")]
    assert sorted(tried[: len(kinds)]) == sorted(kinds)


@pytest.mark.parametrize("is_ignored", [False, True])
def test_an_ignored_step_is_not_joined_with_the_previous_one(scripted, monkeypatch, is_ignored) -> None:
    runs = scripted(lambda *_: None)
    doubts = [make_effect("never_acts", [], "", 2)] if is_ignored else []
    faults = [Fault("down", 1), Fault("down", 1, span=2)]
    monkeypatch.setattr("kubeproof.conformance.operators.learning.list_doubts", lambda *_: doubts)
    monkeypatch.setattr("kubeproof.conformance.operators.harness.faults.faults.list_single_faults", lambda *_: faults)
    for doubt in doubts:
        command("operator", "plan.yaml", "--accept", identify(doubt))
    result()
    assert (runs["down 1"], runs["down 1-2"]) == (1, 0 if is_ignored else 1)


def test_the_last_update_of_each_step_is_tested_first() -> None:
    tests = ledger.Ledger()
    points = [Point(step, "update", "shops/status", "a", number) for step in (1, 2) for number in (1, 2)]
    tests.add(Case((Fault("reject", point.step, point),), OperatorTest().order) for point in points)
    assert [points.index(entry.case.faults[0].point) for entry in iter(tests.take, None)] == [1, 3, 0, 2]


def test_a_repeated_request_at_which_the_lease_is_always_lost_is_a_gap(scripted: Any) -> None:
    scripted(lambda name, *_: Run(reads=2, exits=name == "fail-read 1 get secrets default/a #2", log="leader election lost"))
    assert result(only="^fail-read").verdict == "unknown"


def test_refused_events_alone_are_no_pass(scripted: Any) -> None:
    scripted(lambda name, *_: Run(more={"is_event_refused": name.startswith("down")}))
    assert [result(only=only).verdict for only in ("^down", "^down|^reject")] == ["unknown", "holds"]


def test_a_slow_recovery_does_not_explain_a_denied_request(scripted: Any) -> None:
    failing = Run("a", denied=(Denied("get", "", "secrets", "default"),))
    scripted(lambda name, count, _: (Run(silence_s=15) if count else failing) if name == KILL else None)
    assert result(replay=KILL).verdict == "unknown"


HOOKS = [Webhook(f"hook{number}.example.com", "https://hooks.default.svc") for number in (1, 2)]


def test_each_webhook_that_nothing_serves_is_a_gap_until_it_is_accepted(scripted: Any) -> None:
    scripted(lambda *_: Run(more={"unserved_webhooks": dict.fromkeys(HOOKS, "refused")}))
    for webhook in HOOKS:
        found = result(replay=KILL)
        assert (found.verdict, webhook.name in found.message) == ("unknown", True)
        command("operator", "plan.yaml", "--accept", re.findall(r"never_called-\w+", found.message)[0])
    assert result(replay=KILL).holds


@pytest.mark.parametrize(("served", "verdict"), [(HOOKS[0], "holds"), (HOOKS[1], "unknown")])
def test_a_webhook_may_fail_under_a_fault_if_it_is_served_otherwise(scripted: Any, served: Webhook, verdict: str) -> None:
    failing = Run(more={"unserved_webhooks": {HOOKS[0]: "refused"}})
    scripted(lambda name, *_: failing if name == KILL else Run(more={"served_webhooks": {served}}))
    assert result(replay=KILL).verdict == verdict


def test_the_gap_of_one_test_outlasts_an_interruption(scripted: Any) -> None:
    def script(name: str, *_: object) -> Run | None:
        if runs[KILL] and not is_resumed:
            raise LimitReached("time limit of 9 s reached")
        return Run(more={"gaps": (Gap(GapKind.UNREAD, "an object is unread", ("a_rule",)),)}) if name == KILL else None

    runs = scripted(script)
    is_resumed = False
    command("operator", "plan.yaml", "--", "manager")
    is_resumed = True
    code, text = command("operator", "plan.yaml", "--resume", "--", "manager")
    assert (code, "an object is unread" in text) == (2, True)


def test_a_test_that_an_accepted_effect_ends_is_not_checked(scripted: Any) -> None:
    def script(name: str, *_: object) -> Run | None:
        return Run(exits=True) if name == KILL else None

    scripted(script)
    scripted(script, f"accept: [{result().groups[0].id}]")
    found = result()
    assert (found.verdict, KILL in found.message, f"{TESTS - 1} of {TESTS} cases" in found.text) == ("unknown", True, True)
    assert result(only="^reject").verdict == "holds"


@pytest.mark.parametrize(("step", "is_accepted"), [(1, True), (2, False)])
def test_an_accepted_exit_does_not_cover_one_in_a_later_step(step: int, is_accepted: bool) -> None:
    exits = Ending("exit", 1, "it exits"), Ending("exit", step, "it exits")
    record = Record(OperatorTest((Fault("down", 1),)), Ending("completed", 2), (), exits=exits)
    assert [identify(finding) == campaign.EXIT_ID for finding in check_ending(record)] == [True, is_accepted]
