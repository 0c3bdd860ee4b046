"""How the runs of cases become a verdict. The reference, with planted differences, stands in for the recorder."""

import gzip
import json
import shlex
import tomllib
from collections import Counter
from copy import deepcopy
from pathlib import Path

import pytest
from click.testing import CliRunner
from msgspec.structs import astuple

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.commands.conform.component.job import make_jobs
from kubeproof.conformance.commands.conform.component.options import ComponentOptions
from kubeproof.conformance.conform.components import COMPONENTS, Component
from kubeproof.conformance.conform.corpus.batches import make_batches
from kubeproof.conformance.conform.corpus.selection import is_custom, read_cases
from kubeproof.conformance.library.arguments import open_execution
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.corpus import files, reference
from kubeproof.conformance.systems.kubernetes.corpus.case import Case, Observation, Recording
from kubeproof.conformance.systems.kubernetes.corpus.comparing import (
    LAST_WRITE,
    WORK,
    Difference,
    compare,
    compare_with_reference,
)
from kubeproof.conformance.systems.kubernetes.corpus.families import FAMILIES
from kubeproof.conformance.systems.kubernetes.corpus.reference import USUAL_CLOCK, play
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.comparison import Described
from kubeproof.conformance.systems.kubernetes.write_validation.subjects import SUBJECTS
from tests.blocks import read_block
from tests.conformance.conform.corpus.cases import create, create_workload, make_case, write_program

result = pytest.importorskip("kubeproof.conformance.conform.corpus.result", exc_type=ImportError)
recorder = pytest.importorskip("kubeproof.conformance.conform.corpus.recorder", exc_type=ImportError)

SHIPPED = files.SHIPPED
CASES = [make_case("a", steps=2), make_case("b"), make_case("c", "deployment")]
AGREES, LATE, LIMIT, CRASH, NO_START = "agrees", "late", "limit", "crash", "no start"
THROTTLED = "throttled "
MISSING, SURPLUS = "missing", "surplus"
REPAIRED, IDLE = "repaired", "idle"
EVENT = "Event Pod Warning Preempted"
UPDATE = "--accepted known.toml --update-accepted"
EXCUSES = ("--baseline ./old", "--accepted known.toml")
LOSSES = {LATE: recorder.Loss.LATE, CRASH: recorder.Loss.BATCH, NO_START: recorder.Loss.NO_START}


PLAYED = {}
COMPARED = {}
"""The tests repeat a few runs hundreds of times, so the reference plays each case once, and is compared with each run once."""


def play_once(case, release):
    key = repr(case), release
    if key not in PLAYED:
        PLAYED[key] = [*play(case, release)]
    return deepcopy(PLAYED[key])


def compare_once(recording, release):
    key = repr(recording), release, reference.WRITES_MAX
    if key not in COMPARED:
        COMPARED[key] = compare_with_reference(recording, release)
    return COMPARED[key]


def record(case, mistakes=AGREES, release=result.RECORDED):
    """Return the reference's run with some mistakes, which are joined by `+`."""
    observations = play_once(case, release)
    if mistakes == IDLE:
        observations = [*reference.ReferenceRun(FAMILIES[case.family]._replace(components=()), release).play(case)]
    for mistake in mistakes.split("+"):
        plant(mistake, f"{case.steps[0][0].kind}/web" if case.steps[0] else "", observations)
    return Recording(case.name, case.family, case.steps, "zzns", [*USUAL_CLOCK[: len(case.steps)]], observations)


def plant(mistake, workload, observations):
    """Make a field of the workload's status 7, or the number after `=`. After `Event `, the last step has that.

    With MISSING or SURPLUS, a pod is, and `=` gives a surplus one a label. REPAIRED ends the following mistakes in the last step.
    """
    name, _, value = mistake.partition("=")
    changes = observations[0].changes
    if mistake.startswith("Event "):
        observations[-1].events.append(mistake.removeprefix("Event "))
    elif name in (MISSING, SURPLUS):
        pod = next(key for key in changes if key.startswith("Pod/"))
        changes |= {pod: None} if name == MISSING else {"Pod/other": changes[pod] | {"metadata": {"labels": {"a": value}}}}
    elif mistake == REPAIRED:
        observations[-1].changes[workload] = deepcopy(changes[workload])
    elif mistake not in (AGREES, IDLE):
        changes[workload]["status"][name] = int(value or 7)


@pytest.fixture(autouse=True)
def small_corpus(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("kubeproof.conformance.conform.corpus.trial.compare_with_reference", compare_once)
    monkeypatch.setattr(files, "SHIPPED", tmp_path / "shipped")
    for family in ("replicaset", "deployment"):
        files.write_shipped(family, [record(case) for case in CASES if case.family == family], "v1.34.3")
    for name, version in (("fork", "v1.34.3"), ("old", "v1.34.3"), ("newer", "v1.35.0"), ("nameless", "like")):
        write_program(tmp_path / name, version)


@pytest.fixture
def conform(monkeypatch):
    """Return a function that runs the command. Its keywords list what each run of a case does; the last item goes on."""

    def run(words, *, baseline=None, as_json=True, **scripts):
        counts = Counter()

        def record_cases(cases, programs, *_, **__):
            for case in cases:
                script = (baseline if programs.controller_manager == ("./old",) else scripts).get(case.name, [AGREES])
                outcome = script[min(counts[programs, case.name], len(script) - 1)]
                counts[programs, case.name] += 1
                if outcome == LIMIT:
                    raise LimitReached("time limit of 1 s reached")
                if outcome in LOSSES:
                    yield recorder.Unrecorded(case, outcome, LOSSES[outcome])
                elif outcome.startswith(THROTTLED):
                    yield recorder.Throttled(*astuple(record(case, outcome.removeprefix(THROTTLED))))
                else:
                    yield record(case, outcome, programs.reference)

        monkeypatch.setattr(result, "record_cases", record_cases)
        arguments = ["--out", "out", *(["--json"] if as_json else []), *shlex.split(words)]
        done = CliRunner().invoke(cli, ["conform", "controller-manager", *arguments], standalone_mode=False)
        if isinstance(done.exception, InvalidInput):
            return f"INVALID {done.exception}"
        assert done.exception is None
        return json.loads(done.stdout) if as_json else done.output

    return run


@pytest.mark.parametrize(
    ("runs", "verdict", "message"),
    [
        ([AGREES], "holds", "in 3 cases of 2 families"),
        (["replicas"], "violated", "case a: step 0: ReplicaSet/web status.replicas: kube-controller-manager has 7, but the"),
        (["replicas", "replicas", AGREES], "holds", "in 3 cases"),
        (["replicas", "readyReplicas", "availableReplicas"], "unknown", "another place in 1 case, such as a"),
        (["replicas", LATE], "unknown", "1 case could not be run, such as a: late"),
        ([LATE], "unknown", "could not be run"),
        ([CRASH], "unknown", "such as a: crash"),
        ([CRASH, CRASH, AGREES], "holds", "in 3 cases"),
        ([LATE, AGREES], "holds", "in 3 cases"),
        ([LATE, "replicas"], "violated", "case a"),
        ([THROTTLED + AGREES], "unknown", "a: its objects were written more than 300 times in one step"),
        ([THROTTLED + "replicas"], "violated", "case a"),
        (["replicas", LIMIT], "unknown", "time limit of 1 s reached"),
    ],
)
def test_only_a_difference_that_recurs_fails_and_only_an_agreement_passes(conform, runs, verdict, message):
    found = conform("corpus -- ./fork", a=runs)
    assert found["verdict"] == verdict
    assert message in found["message"]


@pytest.fixture
def low_limit(monkeypatch):
    """A tenth of the writes that a step may have."""
    monkeypatch.setattr(reference, "WRITES_MAX", 30)
    monkeypatch.setattr("kubeproof.conformance.conform.corpus.trial.FEW_WRITES", 10)


@pytest.mark.usefixtures("low_limit")
def test_the_limit_of_writes_is_not_blamed_on_the_program(conform):
    large = Case("large", "replicaset", [[create_workload("ReplicaSet", reference.WRITES_MAX // 2)]])
    files.write_shipped("replicaset", [record(large)], "v1.34.3")
    assert conform("corpus -- ./fork", large=[THROTTLED + "replicas"])["verdict"] == "unknown"


@pytest.mark.usefixtures("low_limit")
def test_a_case_that_is_too_large_for_the_reference_stops_no_other():
    large = Case("large", "replicaset", [[create_workload("ReplicaSet", reference.WRITES_MAX + 1)]])
    small = record(CASES[1])
    recordings = [Recording(*astuple(large), small.namespace, small.clock, small.observations), small]
    trial = result.Trial(lambda *_, **__: recordings, result.RECORDED)
    trial.run([large, CASES[1]])
    assert "too large to compare" in trial.find(large).problems[0].reason
    assert [runs.case.name for runs in trial if runs.is_recorded] == ["b"]


def test_each_compared_run_is_counted(conform):
    assert conform("corpus -- ./fork", a=["replicas", AGREES])["runs"] == 5


def test_cases_with_one_place_are_one_problem_whose_file_repeats_it(conform):
    found = conform("corpus -- ./fork", a=["replicas"], b=["replicas"], c=["replicas"])
    assert [group["faults"] for group in found["groups"]] == [["a", "b"], ["c"]]
    words = found["groups"][0]["replay"].removeprefix("kubeproof conform controller-manager ")
    assert conform(words)["verdict"] == "holds"
    text = conform(words, a=["replicas"], as_json=False)
    assert "kubectl create -f -" in text
    assert "Step 1" not in text


def test_a_baseline_excuses_only_its_own_differences(conform):
    found = conform("corpus --baseline ./old -- ./fork", a=["replicas"], b=["replicas"], baseline={"a": ["replicas"]})
    assert [group["faults"] for group in found["groups"]] == [["b"]]
    found = conform("corpus --baseline ./old -- ./fork", a=["replicas"], baseline={"a": ["replicas"]})
    assert (found["verdict"], found["properties"]) == ("holds", {"no_new_difference": "holds"})
    assert conform("corpus --baseline ./old -- ./fork", a=["replicas"], baseline={"a": [LATE]})["verdict"] == "unknown"


@pytest.mark.parametrize(
    ("old", "new", "verdict"),
    [
        ([MISSING], [MISSING], "holds"),
        ([MISSING], [SURPLUS], "violated"),
        ([SURPLUS], [MISSING], "violated"),
        (["surplus=1"], ["surplus=2"], "violated"),
        (["surplus=1", "surplus=2", "surplus=3"], ["surplus=4", "surplus=5", "surplus=6"], "violated"),
        (["replicas=7"], ["replicas=8"], "violated"),
        (["replicas=7"], ["replicas=8", "replicas=9"], "violated"),
        (["replicas=7"], ["replicas=8", "replicas=7"], "holds"),
        (["replicas=6", "replicas=7"], ["replicas=8"], "violated"),
        (["replicas=2", "replicas=3", "replicas=4"], ["replicas=5", "replicas=6", "replicas=7"], "holds"),
        (["replicas"], ["replicas+updatedReplicas"], "violated"),
        (["replicas"], [f"replicas+{EVENT}"], "violated"),
        (["replicas"], [EVENT], "violated"),
        ([f"replicas+{EVENT}"], [EVENT], "holds"),
        ([f"{REPAIRED}+replicas"], ["replicas"], "violated"),
        (["replicas"], [f"{REPAIRED}+replicas"], "holds"),
        (["replicas"], [THROTTLED + "replicas"], "unknown"),
    ],
)
def test_an_old_difference_excuses_nothing_else_in_its_case(conform, old, new, verdict):
    conform(f"corpus {UPDATE} -- ./fork", a=old)
    for option in EXCUSES:
        assert conform(f"corpus {option} -- ./fork", a=new, baseline={"a": old})["verdict"] == verdict


def test_an_old_difference_excuses_no_case_that_has_agreed(conform):
    conform(f"corpus {UPDATE} -- ./fork", a=[MISSING], b=[MISSING, AGREES])
    for option in EXCUSES:
        found = conform(f"corpus {option} -- ./fork", a=[MISSING], b=[MISSING], baseline={"a": [MISSING]})
        assert [group["faults"] for group in found["groups"]] == [["b"]]
        assert option in found["groups"][0]["replay"].replace(str(Path.cwd()), ".")


@pytest.mark.parametrize(("mistake", "verdict"), [("replicas", "holds"), (IDLE, "unknown")])
def test_a_program_whose_cases_are_all_excused_passes_only_if_it_has_acted(conform, mistake, verdict):
    wrong = {case.name: [mistake] for case in CASES}
    conform(f"corpus {UPDATE} -- ./fork", **wrong)
    for option in EXCUSES:
        assert conform(f"corpus {option} -- ./fork", baseline=wrong, **wrong)["verdict"] == verdict


def test_an_accepted_case_runs_once_and_counts_as_excused(conform):
    conform(f"corpus {UPDATE} -- ./fork", a=["replicas"])
    found = conform("corpus --accepted known.toml -- ./fork", a=["replicas"])
    assert (found["verdict"], found["runs"]) == ("holds", 3)
    assert found["subjects"] == {"case": {"total": 3, "checked": 2, "excused": 1}}


@pytest.mark.parametrize(
    ("mistake", "wide", "narrow"),
    [
        (MISSING, "Pod missing", "Pod/web-~1 missing"),
        ("replicas", "ReplicaSet status.replicas", "ReplicaSet/web status.replicas 7 for 1"),
        ("replicas", "ReplicaSet status.replicas 7 for 1", "ReplicaSet/web status.replicas 7 for 1"),
    ],
)
def test_a_key_without_a_case_accepts_nothing_and_is_replaced(conform, tmp_path, mistake, wide, narrow):
    wide = f"same_outcomes: replicaset {wide}"
    narrow = f"same_outcomes: case replicaset/b step 0 {narrow}"
    (tmp_path / "known.toml").write_text(f'"{wide}" = "my reason"\n')
    found = conform(f"corpus {UPDATE} -- ./fork", b=[mistake])
    assert (found["verdict"], found["accepted_differences"]["too_wide"]) == ("violated", {wide: [narrow]})
    assert tomllib.loads((tmp_path / "known.toml").read_text()) == {narrow: "my reason"}


def test_the_key_in_the_manual_has_the_form_of_a_written_one():
    examination = result.Examination(result.Runs(Case("job-1a1b9c", "job", [[]])), result.Runs(CASES[0]), ())
    key = examination.choose_key(Difference(3, "Job/a", "status.ready", 1, 2))
    assert [*tomllib.loads(read_block("docs/conform-components.md", "same_outcomes: case"))] == [key]


def test_an_update_removes_only_the_keys_of_steps_that_have_run(conform, tmp_path):
    def list_steps():
        return [" ".join(key.split()[2:5]) for key in tomllib.loads((tmp_path / "known.toml").read_text())]

    found = conform(f"corpus {UPDATE} -- ./fork", a=["replicas"], c=["replicas"])
    shortened = next(group["file"] for group in found["groups"] if group["faults"] == ["a"])
    conform(f"{shortened} {UPDATE} -- ./fork")
    assert list_steps() == ["deployment/c step 0", "replicaset/a step 1"]
    conform(f"corpus --family replicaset {UPDATE} -- ./fork")
    assert list_steps() == ["deployment/c step 0"]


def test_an_update_keeps_the_other_value_of_a_race(conform):
    conform(f"corpus {UPDATE} -- ./fork", b=["replicas=6", "replicas=7"])
    conform(f"corpus {UPDATE} -- ./fork", b=["replicas=6"])
    assert conform("corpus --accepted known.toml -- ./fork", b=["replicas=7"])["verdict"] == "holds"


def test_no_excuse_covers_the_steps_that_the_reference_cannot_follow(conform, monkeypatch):
    conform(f"corpus {UPDATE} -- ./fork", a=["replicas"])

    def give_up(recording, release):
        return [*compare_once(recording, release), Difference(1, WORK, "", Described("no end"), Described("an end"))]

    monkeypatch.setattr("kubeproof.conformance.conform.corpus.trial.compare_with_reference", give_up)
    assert conform("corpus --accepted known.toml -- ./fork", a=["replicas"])["verdict"] == "unknown"


def test_equal_mistakes_in_two_items_of_a_list_are_two_differences():
    def observe(is_ready):
        return [Observation(changes={"EndpointSlice/a": {"endpoints": [{"ready": is_ready}] * 2}})]

    differences = [*compare(CASES[1], observe(True), observe(False))]
    assert [difference.field for difference in differences] == ["endpoints[0].ready", "endpoints[1].ready"]
    assert {difference.place for difference in differences} == {"EndpointSlice endpoints[].ready"}


def test_a_failed_case_has_a_report(conform, tmp_path):
    assert conform("corpus --report page.html -- ./fork", a=["replicas"])["verdict"] == "violated"
    assert "kubectl create" in (tmp_path / "page.html").read_text()


@pytest.mark.parametrize(
    ("subject", "field", "expected", "seen", "variant"),
    [
        ("Pod", LAST_WRITE, 1.0, 9.3, "late"),
        ("Pod", LAST_WRITE, 9.0, 1.2, "early"),
        ("Event", "Pod Warning Preempted", None, Described("one"), "surplus"),
        ("Job/a", "spec.suspend", None, True, "true for nothing"),
        ("Pod/a", "spec.hostname", None, "abc", "6cc43f85 for nothing"),
    ],
)
def test_a_variant_has_no_time_and_no_text(subject, field, expected, seen, variant):
    assert Difference(0, subject, field, expected, seen).variant == variant


@pytest.mark.parametrize(
    ("subject", "field", "wrap", "is_hidden"),
    [
        ("Secret/a", "data.key", str, True),
        ("Secret/a", "data", lambda text: {"key": text}, True),
        ("Secret/a", "", lambda text: {"kind": "Secret", "data": {"key": text}}, True),
        ("Pod/a", "spec.containers[0].env[1].value", str, True),
        ("Pod/a", "metadata.annotations.example.com/copy", str, True),
        ("Pod/a", "spec.hostname", str, False),
    ],
)
def test_a_key_depends_on_no_confidential_value(subject, field, wrap, is_hidden):
    examination = result.Examination(result.Runs(CASES[0]), result.Runs(CASES[0]), ())
    one, other = (Difference(0, subject, field, None, wrap(text)) for text in ("hunter2", "swordfish"))
    assert (examination.choose_key(one) == examination.choose_key(other)) is is_hidden
    assert one.fingerprint != other.fingerprint  # A baseline still tells them apart.


def test_an_accepted_event_hides_no_other(conform):
    conform("corpus --accepted known.toml --update-accepted -- ./fork", a=["Event Pod Warning Preempted"])
    assert conform("corpus --accepted known.toml -- ./fork", a=["Event Pod Warning Preempted"])["verdict"] == "holds"
    assert conform("corpus --accepted known.toml -- ./fork", a=["Event Pod Normal Scheduled"])["verdict"] == "violated"


@pytest.mark.parametrize("command", ["./newer", "./fork --emulated-version=1.33", "./nameless"])
def test_a_difference_of_another_release_is_unknown_until_it_is_excused(conform, command):
    assert conform(f"corpus -- {command}")["properties"] == {"same_outcomes": "holds"}
    found = conform(f"corpus {UPDATE} -- {command}", a=["replicas"])
    assert found["verdict"] == "unknown"
    assert [difference["faults"] for difference in found["differences"]] == [["a"]]
    for option in EXCUSES:
        assert conform(f"corpus {option} -- {command}", a=["replicas"], baseline={"a": ["replicas"]})["verdict"] == "holds"
    assert conform(f"corpus --accepted known.toml -- {command}", b=["replicas"])["verdict"] == "unknown"
    assert conform(f"corpus --release 1.34 -- {command}", a=["replicas"])["verdict"] == "violated"


def test_a_difference_that_may_be_intended_comes_with_the_ways_to_excuse_it(conform, screen):
    screen(conform("corpus -- ./newer", a=["replicas"], as_json=False))


@pytest.mark.parametrize("flag", ["--feature-gates=MyGate=true", "--my-flag", "--min-resync-period 1s"])
def test_a_difference_under_an_unlisted_flag_is_unknown_unless_the_user_decides(conform, flag):
    command = f"-- ./fork {flag}"
    assert conform(f"corpus {command}")["properties"] == {"same_outcomes": "holds"}
    found = conform(f"corpus {command}", a=["replicas"])
    assert found["verdict"] == "unknown"
    assert f"without {flag.replace('=', ' ').split()[0]}," in found["message"]
    assert [difference["faults"] for difference in found["differences"]] == [["a"]]
    for option in ("--release 1.34", "--baseline ./old"):
        assert conform(f"corpus {option} {command}", a=["replicas"], baseline={})["verdict"] == "violated"
    conform(f"corpus --accepted known.toml --update-accepted {command}", a=["replicas"])
    assert conform(f"corpus --accepted known.toml {command}", a=["replicas"])["verdict"] == "holds"


@pytest.mark.parametrize(
    ("flag", "verdict"),
    [
        ("--horizontal-pod-autoscaler-tolerance=0.5", "unknown"),
        ("--horizontal-pod-autoscaler-sync-period=1m", "violated"),  # The corpus overrides it.
        ("--terminated-pod-gc-threshold=1", "violated"),
        ("--v=2", "violated"),
    ],
)
def test_the_flag_of_a_controller_concerns_only_its_family(conform, flag, verdict):
    scaled = Case("scaled", "autoscalers", CASES[1].steps)
    files.write_shipped("autoscalers", [record(scaled)], "v1.34.3")
    assert conform(f"corpus -- ./fork {flag}", scaled=["replicas"])["verdict"] == verdict
    assert conform(f"corpus -- ./fork {flag}", scaled=["replicas"], a=["replicas"])["verdict"] == "violated"


@pytest.mark.parametrize(("program", "release"), [("./newer", "1.35"), ("./fork", "1.36")])
def test_the_release_of_a_survey_makes_no_difference_certain(conform, monkeypatch, program, release):
    monkeypatch.setattr(Component, "find_plans", lambda _: {})
    monkeypatch.setattr(Component, "find_further_plans", lambda _: {})
    assert conform(f"--release {release} -- {program}", a=["replicas"])["verdict"] == "unknown"


@pytest.mark.parametrize(
    ("runs", "verdict"),
    [([LIMIT], "unknown"), ([CRASH], "unknown"), ([CRASH, AGREES], "holds"), ([NO_START], "unknown"), ([LATE], "unknown")],
)
def test_a_limit_or_a_crash_is_no_pass_in_any_release(conform, runs, verdict):
    found = conform("corpus -- ./newer", b=runs)
    assert found["verdict"] == verdict
    assert found["subjects"]["case"]["total"] == 3
    assert (found["subjects"]["case"]["checked"] == 3) is (verdict == "holds")


@pytest.mark.parametrize(("first", "verdict"), [(LATE, "holds"), (CRASH, "holds"), (NO_START, "unknown")])
@pytest.mark.parametrize("program", ["./fork", "./newer"])
def test_a_single_case_is_repeated_unless_the_program_has_not_started(conform, program, first, verdict):
    assert conform(f"corpus --family deployment -- {program}", c=[first, AGREES])["verdict"] == verdict


def test_a_family_without_recordings_is_named(conform):
    assert "the corpus has no cases of the families job, cronjob" in conform("corpus -- ./fork")["notes"][0]


def test_a_case_that_crashes_the_program_is_the_only_one_without_a_verdict():
    cases = [make_case(f"case-{number}") for number in range(11)]

    def record_batches(cases, *, isolates):
        for batch in make_batches(cases, isolates=isolates):
            has_crashed = "case-5" in [case.name for case in batch]
            yield from (recorder.Unrecorded(case, CRASH, LOSSES[CRASH]) if has_crashed else record(case) for case in batch)

    trial = result.Trial(record_batches, result.RECORDED)
    trial.run(cases)
    trial.repeat([*trial])
    assert [runs.case.name for runs in trial if not runs.agrees] == ["case-5"]


@pytest.mark.parametrize("option", ["--family replicaset", "--custom-controller deployment-controller"])
def test_families_can_be_omitted(conform, option):
    found = conform(f"corpus {option} -- ./fork", c=["replicas"])
    assert (found["verdict"], found["tests"]) == ("holds", 2)
    assert found["subjects"]["case"]["checked"] == 2
    assert f"{option.split()[0]} omits" in found["notes"][0]


def test_each_family_can_be_omitted_for_a_release_that_lacks_its_controller():
    names = [subject.name for subject in SUBJECTS]
    assert [family for family in FAMILIES if not is_custom(family, names)] == []


@pytest.mark.parametrize(
    ("options", "runs_corpus"),
    [
        ({}, True),
        ({"baseline": "./old"}, True),
        ({"plans": ["quota"]}, False),
        ({"plans": ["corpus", "quota"]}, True),
        ({"only": "crash"}, False),
        ({"replay": "no fault"}, False),
        ({"pairs": True}, False),
        ({"scripts": True}, False),
        ({"no_flags": True}, False),
        ({"upgrade_from": "./old"}, False),
        ({"custom_controllers": ["all"]}, False),
    ],
)
def test_the_corpus_runs_unless_the_user_selects_something_else(options, runs_corpus):
    with open_execution(None, None) as execution:
        jobs = make_jobs(ComponentOptions(command="./fork", **options), execution, "controller-manager")
    assert ("corpus" in [job.subject for job in jobs]) is runs_corpus


@pytest.mark.parametrize(
    ("words", "problem"),
    [
        ("corpus --family jbo", "--family"),
        ("--family replicaset", "--family needs"),
        ("quota --baseline ./old", "--baseline needs"),
        ("corpus --only crash", "not for the corpus"),
        ("corpus --no-flags", "not for the corpus"),
        ("absent.jsonl", "absent.jsonl"),
        ("empty.jsonl", "expected a case after the header"),
        ("twice.jsonl", "twice.jsonl:3: name:"),
        ("other.jsonl", "expected a case for kube-controller-manager"),
        ("foreign.jsonl", "foreign.jsonl:2: steps[0][0]: expected a name that begins with zzns, since a Node has no"),
    ],
)
def test_bad_input_is_invalid(conform, tmp_path, words, problem):
    contents = {"empty": [], "twice": [CASES[1]] * 2, "other": [make_case("d", "scheduler")]}
    contents["foreign"] = [Case("e", "taints", [[create("Node", "n1")]])]
    for name, cases in contents.items():
        (tmp_path / f"{name}.jsonl").write_bytes(files.encode_recordings([*map(record, cases)], "v1.34.3"))
    text = conform(f"{words} -- ./fork", as_json=False)
    assert "INVALID" in text
    assert problem in text


def test_a_shipped_case_is_valid_as_a_file():
    for path in SHIPPED.glob("*.jsonl.gz"):
        component = COMPONENTS["scheduler" if path.name.startswith("scheduler") else "controller-manager"]
        assert read_cases(str(path), component, Limits())


def test_the_shipped_answers_are_those_of_the_release_that_is_claimed():
    versions = set()
    for path in SHIPPED.glob("*.jsonl.gz"):
        with gzip.open(path) as file:
            versions.add(json.loads(next(file))["kubernetes"].rpartition(".")[0])
    assert versions == {f"v{result.RECORDED}"}
