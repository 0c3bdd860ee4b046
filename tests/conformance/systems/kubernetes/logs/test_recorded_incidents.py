"""What `check` states about any part of the logs of real incidents agrees with what a client observed meanwhile."""

from functools import cache
from itertools import chain
from random import Random

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from tests.conformance.check.screens import format_result
from tests.conformance.systems.kubernetes.logs.file_layouts import ANONYMOUS, LAYOUTS, SCATTERED, rearrange
from tests.conformance.systems.kubernetes.logs.recorded_incidents import Excerpt, Recording, Statement, format_time
from tests.recorded import TESTDATA
from tools.incidents.faults import FAULTS
from tools.incidents.single_faults import ROWS
from tools.incidents.thin import drop_equal_facts, drop_repeats
from tools.incidents.truth import Fact

OLDEST = ("etcd-3.1-0", "etcd-3.1-1", "etcd-3.1-2")
NEWEST = ("etcd-3.7-3", "etcd-3.7-4", "etcd-3.7-5")
SEEDS = [
    *(pytest.param(name, range(4), marks=pytest.mark.long, id=f"{name}-few") for name in OLDEST + NEWEST),
    *(pytest.param(name, range(4, 100), marks=pytest.mark.slow, id=f"{name}-many") for name in OLDEST + NEWEST),
    # The rows take the four kinds of excerpt in turn.
    *(pytest.param(name, [number % 4], marks=pytest.mark.long, id=f"{name}-few") for number, name in enumerate(ROWS)),
    *(pytest.param(name, range(24), marks=pytest.mark.slow, id=f"{name}-many") for name in ROWS),
    pytest.param("etcd-3.7-4", [34, 98, 99], marks=pytest.mark.long, id="parts-without-an-id"),
    pytest.param("etcd-3.1-0", [70], marks=pytest.mark.long, id="a-folder-for-each-machine"),
]


@cache
def load(name):
    return Recording(TESTDATA / ("matrix" if name in ROWS else "incidents") / name)


def list_mistakes(recording, excerpt, statements, verdict):
    for statement in statements:
        if second := recording.find_contradiction(recording.limit_to_logs(statement, excerpt)):
            yield f"wrong: {statement}, refuted at {format_time(second)}"
    if excerpt.layout != SCATTERED and not any(name.startswith("etcd") for name in excerpt.omitted):
        for trouble in recording.list_evident(excerpt):
            is_demanded = not excerpt.omitted or trouble.subject != "outage"
            if is_demanded and not recording.is_stated(trouble, statements, excerpt):
                yield f"missing: {trouble}"
    if verdict is Verdict.VIOLATED:
        is_right = any(map(recording.is_split, range(excerpt.start, excerpt.end)))
    elif any(statement.value == "split" for statement in statements):
        is_right = False
    elif any(statement.subject == "outage" and statement.is_open for statement in statements):
        # A failing replica justifies a doubt in a part of the logs. All of them also show the replicas that work.
        has_all = excerpt == Excerpt(recording.start, recording.end)
        has_outage = not has_all or any(trouble.subject == "outage" for trouble in recording.list_evident(excerpt))
        is_right = verdict is Verdict.UNKNOWN and (has_outage or recording.ends_degraded())
    else:
        # A part of the logs may have nothing to check.
        is_whole = excerpt.start == recording.start and not excerpt.omitted
        is_unordered = excerpt.layout == SCATTERED or (excerpt.layout and recording.has_untimed_log(excerpt))
        has_unnamed_start = excerpt.layout == ANONYMOUS and recording.folder.name.startswith("failed-start")
        may_be_unknown = is_unordered or has_unnamed_start or not is_whole or recording.ends_amid_failures(excerpt)
        is_right = verdict is Verdict.HOLDS or (verdict is Verdict.UNKNOWN and may_be_unknown)
    if not is_right:
        yield f"verdict: {verdict.value}"


def check_excerpt(recording, excerpt, folder):
    """Return the mistakes of `check`. Its input stays in the folder."""
    folder.mkdir(exist_ok=True)
    last_line, pods = recording.write(excerpt, folder)
    if last_line is None:
        return []
    result = check_file(str(folder), None, Limits())
    statements = list(recording.read_statements(result.details.get("incident", {}), last_line, pods))
    return list(list_mistakes(recording, excerpt, statements, result.verdict))


@pytest.mark.long
@pytest.mark.parametrize("name", [*OLDEST, *NEWEST, *ROWS])
def test_a_whole_recording_agrees_with_the_client(tmp_path, name):
    recording = load(name)
    assert check_excerpt(recording, Excerpt(recording.start, recording.end), tmp_path) == []


@pytest.mark.long
@pytest.mark.parametrize("name", ["errors-apiserver-and-checks", "hang-apiserver-and-checks"])
def test_an_api_server_that_never_serves_again_is_not_back(tmp_path, name):
    recording = load(name)
    others = frozenset(log for log in recording.logs if not log.startswith("kube-apiserver-cp-1"))
    recording.write(Excerpt(recording.start, recording.end, others), tmp_path)
    screen = format_result(check_file(str(tmp_path), None, Limits()))
    assert screen.startswith("OUTAGE")
    assert "is back" not in screen


def choose_excerpt(recording, seed):
    """Half of the seeds omit some logs, and half of each kind rename and split the files."""
    random = Random(f"{recording.folder.name} {seed}")
    excerpt = recording.choose_excerpt(random, omits=seed % 2 == 1)
    return excerpt._replace(layout=random.choice(LAYOUTS)) if seed % 4 >= 2 else excerpt


@pytest.mark.parametrize(("name", "seeds"), SEEDS)
def test_a_random_excerpt_agrees_with_the_client(tmp_path, name, seeds):
    recording = load(name)
    for seed in seeds:
        excerpt = choose_excerpt(recording, seed)
        folder = tmp_path / f"seed-{seed}"
        assert check_excerpt(recording, excerpt, folder) == [], folder


@pytest.mark.parametrize("name", ["etcd-3.1-1", "etcd-3.7-4"])
def test_an_orderly_shutdown_is_no_outage(tmp_path, name):
    recording = load(name)
    recording.write(Excerpt(recording.plan["shutdown"], recording.end), tmp_path)
    result = check_file(str(tmp_path), None, Limits())
    assert result.details["incident"]["outages"] == []
    assert result.verdict is Verdict.HOLDS


@pytest.mark.parametrize("names", [OLDEST, NEWEST], ids=["oldest", "newest"])
def test_each_release_has_suffered_every_fault(names):
    assert {step for name in names for step in load(name).plan} >= {*FAULTS, "shutdown"}


@pytest.mark.parametrize(
    ("name", "fault", "right", "wrong"),
    [
        ("etcd-3.1-0", "kill-two", ("quorum", "", "lost"), ("quorum", "", "present")),
        ("etcd-3.1-0", "kill-two", ("member", "cp-1", "crashed"), ("member", "cp-1", "stopped")),
        ("etcd-3.1-0", "kill-two", ("member", "cp-2", "up"), ("member", "cp-3", "up")),
        ("etcd-3.1-0", "kill-two", ("member", "cp-3", "unreachable"), ("member", "cp-3", "removed")),
        ("etcd-3.1-0", "kill-two", ("lease", "kube-scheduler", ""), ("lease", "kube-scheduler", "cp-2")),
        ("etcd-3.1-0", "kill-two", ("outage", "", "lost"), ("stores", "", "split")),
        ("etcd-3.1-0", "stop-member", ("member", "cp-2", "stopped"), ("member", "cp-2", "crashed")),
        ("etcd-3.1-0", "stop-member", ("quorum", "", "present"), ("quorum", "", "lost")),
        ("etcd-3.1-0", "stop-member", ("apiserver", "cp-2", "failing"), ("apiserver", "cp-2", "stopped")),
        ("etcd-3.1-0", "restore-one", ("stores", "", "split"), ("alarm", "", "NOSPACE")),
        ("etcd-3.1-0", "restore-one", ("leader", "", "cp-2"), ("apiserver", "cp-2", "failing")),
        ("etcd-3.7-5", "isolate-leader", ("member", "cp-2", "unreachable"), ("leader", "", "cp-2")),
        ("etcd-3.7-5", "pause-member", ("member", "cp-2", "unreachable"), ("member", "cp-1", "unreachable")),
        ("etcd-3.7-5", "pause-member", ("apiserver", "cp-1", "serving"), ("apiserver", "cp-2", "serving")),
        ("etcd-3.7-5", "pause-member", ("lease", "kube-scheduler", "cp-1"), ("lease", "kube-scheduler", "")),
        ("etcd-3.7-5", "pause-member", ("quorum", "", "present"), ("outage", "", "lost")),
        ("etcd-3.7-5", "pause-member", ("api", "", "doubtful"), ("api", "", "lost")),
        ("etcd-3.7-5", "pause-member", ("candidate", "cp-2", "failing"), ("candidate", "cp-1", "failing")),
        ("etcd-3.7-5", "isolate-leader", ("member", "cp-2", "leaderless"), ("member", "cp-1", "leaderless")),
        ("etcd-3.7-5", "restore-one", ("cluster", "cp-2", "a7d02f28d6f2a076"), ("cluster", "cp-1", "a7d02f28d6f2a076")),
        ("etcd-3.7-5", "quota", ("alarm", "", "NOSPACE"), ("alarm", "", "CORRUPT")),
        ("failed-start-apiserver", "failed-start-apiserver", ("apiserver", "cp-1", "crashed"), ("apiserver", "cp-3", "crashed")),
        ("lose-etcd", "lose-etcd", ("apiserver", "cp-1", "failing"), ("apiserver", "cp-1", "crashed")),
        (
            "failed-start-leaders",
            "failed-start-leaders",
            ("candidate", "kube-scheduler-cp-1", "crashed"),
            ("candidate", "kube-scheduler-cp-2", "crashed"),
        ),
        (
            "crash-after-election",
            "crash-after-election",
            ("election", "kube-controller-manager", "doubtful"),
            ("election", "kube-scheduler", "doubtful"),
        ),
    ],
)
def test_the_oracle_rejects_a_planted_statement(name, fault, right, wrong):
    recording = load(name)
    start = recording.plan[fault] + 31
    assert recording.find_contradiction(Statement(*right, start, start + 2)) is None
    assert recording.find_contradiction(Statement(*wrong, start, start + 2)) is not None


@pytest.mark.parametrize(("start", "end", "is_right"), [(7, 49, True), (-5, 49, False), (7, 70, False)])
def test_the_oracle_rejects_a_wrong_start_or_end(start, end, is_right):
    recording = load("etcd-3.1-0")
    fault = recording.plan["kill-two"]
    assert (recording.find_contradiction(Statement("quorum", "", "lost", fault + start, fault + end)) is None) == is_right


def test_the_oracle_rejects_silence_and_a_wrong_verdict():
    recording = load("etcd-3.1-0")
    fault = recording.plan["isolate-two"]
    excerpt = Excerpt(recording.start, fault + 42)
    lost = Statement("quorum", "", "lost", fault + 11, excerpt.end, is_open=True)
    outage = lost._replace(subject="outage")

    def list_kinds(statements, verdict):
        return [mistake.partition(":")[0] for mistake in list_mistakes(recording, excerpt, statements, verdict)]

    assert list_kinds([lost, outage], Verdict.UNKNOWN) == []
    assert list_kinds([], Verdict.HOLDS) == ["missing", "missing"]
    assert list_kinds([lost, outage._replace(is_open=False)], Verdict.HOLDS) == ["missing"]
    assert list_kinds([lost, outage], Verdict.HOLDS) == ["verdict"]
    assert list_kinds([lost, outage], Verdict.VIOLATED) == ["verdict"]


def test_the_oracle_rejects_an_outage_while_other_replicas_work():
    recording = load("lose-apiserver")
    outage = Statement("outage", "", "doubtful", recording.plan["lose-apiserver"], recording.end, is_open=True)
    assert [*list_mistakes(recording, Excerpt(recording.start, recording.end), [outage], Verdict.UNKNOWN)] == ["verdict: unknown"]


def test_the_oracle_rejects_a_pass_of_leaders_that_crash_in_turn():
    recording = load("crash-after-election")
    [mistake] = list_mistakes(recording, Excerpt(recording.start, recording.end), [], Verdict.HOLDS)
    assert mistake.startswith("missing: outage")


@pytest.mark.parametrize("layout", LAYOUTS)
def test_a_layout_splits_logs_and_loses_no_line(layout):
    logs = {f"etcd-cp-{node}.{start}.log": [(node, start, line) for line in range(9)] for node in (1, 2) for start in range(6)}
    files = {path: lines for path, _, lines in rearrange(logs, layout, Random(0))}
    assert len(files) > len(logs)
    assert sorted(chain(*files.values())) == [*chain(*logs.values())]


def test_a_thinned_record_has_the_first_and_the_last_of_equal_results():
    facts = [Fact(second, second, "etcd-cp-1", "write", value) for second, value in enumerate(["ok", None, None, None, "ok"])]
    assert [fact.start for fact in drop_equal_facts(facts)] == [0, 1, 3, 4]


def test_only_quick_repeats_are_dropped_from_a_recording():
    kept = [(100, "W | lost 1abae318bc589329 after 1ms"), (100, "W | lost ddc94412dde9164d after 1ms")]
    repeat = (101, "W | lost 1abae318bc589329 after 25ms")
    later = [(102, "2 I | raft: term 2"), (102, "2 I | raft: term 3"), (105, repeat[1])]
    assert list(drop_repeats([*kept, repeat, *later])) == [line for _, line in kept + later]
