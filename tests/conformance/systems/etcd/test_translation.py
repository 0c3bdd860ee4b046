"""`check --spec mvcc`, `watch`, `lease` and `backup` on recordings of etcd. Edits for guards are in traces/specifications."""

import json
from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.check.specification import check_against
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.etcd.histories.run import read_run
from kubeproof.conformance.systems.etcd.translation.locks import find_handovers
from tests.commands import run
from tests.conformance.systems.etcd.edits import judge_edits
from tests.recorded import TESTDATA, find_recording, read_expected, skip_without
from tests.timing import count_lines, expire_after

SHIPPED = Path(__file__).parents[4] / "traces" / "real" / "etcd"
RESTORES = Path(__file__).with_name("restores")
RUNS = TESTDATA / "etcd" / "runs"
RIGHT_REPORTS = sorted({Path(path).name for path, *_ in read_expected(RUNS.parent) if Path(path).match("runs/[gsx]*")})
SHORT_REPORT = "g21-tombstone-36"
COMPACTED = {"err": {"code": 11, "msg": "etcdserver: mvcc: required revision has been compacted"}}
TIMEOUT = {"unknown": "deadline exceeded"}


def check(name, path):
    return check_against(name, [str(path)], None, Limits())


def call(client, op, **req):
    return {"action": "invoke", "actor": f"client-{client}", "args": {"member": "m1", "op": op, "req": req}}


def end(client, outcome):
    return {"action": "return", "actor": f"client-{client}", "args": outcome}


def at(revision, **fields):
    return {"resp": {"header": {"revision": revision}, **fields}}


def pair(revision):
    """The key that each revision from 2 on has written."""
    return {"key": "a", "value": str(revision), "create_revision": 2, "mod_revision": revision, "version": revision - 1}


def put(revision):
    return [call(0, "Put", key="a", value=str(revision)), end(0, at(revision))]


def found(header, revision):
    return at(header, kvs=[pair(revision)], count=1)


def deliver(*revisions):
    resp = {"header": {"revision": revisions[-1]}, "events": [{"kv": pair(revision)} for revision in revisions]}
    return {"action": "watch_response", "actor": "watcher-0", "args": {"resp": resp}}


WATCH = {"action": "watch_request", "actor": "watcher-0", "args": {"req": {"create_request": {"key": "a", "start_revision": 1}}}}
GRANT = [call(0, "LeaseGrant", ID=7, TTL=2), end(0, at(1, ID=7, TTL=2))]
LOST_PUT = [call(0, "Put", key="a", value="2"), end(0, TIMEOUT)]
LEASED_PUT = [call(0, "Put", key="a", value="2", lease=7), end(0, at(2))]
READ_PAST = call(1, "Range", key="a", revision=2)
COMPACT = [call(0, "Compact", revision=3), end(0, at(3))]
KEEP = call(1, "LeaseKeepAlive", ID=7)
REVOKE = call(0, "LeaseRevoke", ID=7)
SAVE, RESTORE = ({"action": action, "actor": "m1"} for action in ("save", "restore"))
LIST = call(0, "Range", key="\0", range_end="\0")
WATCH_ALL = WATCH | {"args": {"req": {"create_request": {"key": "\0", "range_end": "\0", "start_revision": 6}}}}
RESTORED = [*put(2), SAVE, *put(3), RESTORE, LIST, end(0, at(5))]
TWO_LEASES = [*GRANT, call(0, "LeaseGrant", ID=8, TTL=2), end(0, at(1, ID=8, TTL=2))]


def lock(lease, revision, time_ms):
    put = {"request_put": {"key": "a", "lease": lease}}
    request = call(1, "Txn", compare=[{"target": "CREATE", "key": "a"}], success=[put])
    return [request, end(1, at(revision, succeeded=True, responses=[{"response_put": {}}])) | {"time_ms": time_ms}]


def notify(revision):
    return {"action": "watch_response", "actor": "watcher-0", "args": {"resp": {"header": {"revision": revision}}}}


LOCKED = [*TWO_LEASES, *lock(7, 2, 10)]
UNLOCK = [call(0, "DeleteRange", key="a"), end(0, at(3, deleted=1))]

HISTORIES = {
    "read concurrent with a put": ("mvcc", "holds", [*put(2), call(1, "Range", key="a"), *put(3), end(1, found(2, 2))]),
    "read after a put": ("mvcc", "violated", [*put(2), *put(3), call(1, "Range", key="a"), end(1, found(2, 2))]),
    "serializable read": ("mvcc", "holds", [*put(2), *put(3), call(1, "Range", key="a", serializable=True), end(1, found(2, 2))]),
    "read concurrent with a compaction": ("mvcc", "holds", [*put(2), *put(3), READ_PAST, *COMPACT, end(1, found(3, 2))]),
    "read after a compaction": ("mvcc", "violated", [*put(2), *put(3), *COMPACT, READ_PAST, end(1, found(3, 2))]),
    "error during a compaction": ("mvcc", "holds", [*put(2), *put(3), COMPACT[0], READ_PAST, end(1, COMPACTED), COMPACT[1]]),
    "error before a compaction": ("mvcc", "violated", [*put(2), *put(3), READ_PAST, end(1, COMPACTED), *COMPACT]),
    "timeout that a watch shows": ("mvcc", "holds", [WATCH, *LOST_PUT, deliver(2), *put(3)]),
    "timeout that nothing shows": ("mvcc", "unknown", [*LOST_PUT, *put(3)]),
    "revision without a request": ("mvcc", "violated", [WATCH, *put(2), deliver(2), deliver(3), *put(4)]),
    "watcher that falls behind": ("watch", "holds", [WATCH, *put(2), deliver(2), *put(3), *put(4), deliver(3, 4)]),
    "event that is missing at the end": ("watch", "holds", [WATCH, *put(2), deliver(2), *put(3)]),
    "event that is skipped": ("watch", "violated", [WATCH, *put(2), deliver(2), *put(3), *put(4), *put(5), deliver(4, 5)]),
    "events in the wrong order": ("watch", "violated", [WATCH, *put(2), *put(3), *put(4), deliver(3, 2, 4)]),
    "keepalive during a revocation": ("lease", "holds", [*GRANT, KEEP, REVOKE, end(0, at(1)), end(1, at(1, ID=7, TTL=2))]),
    "keepalive after a revocation": ("lease", "violated", [*GRANT, REVOKE, end(0, at(1)), KEEP, end(1, at(1, ID=7, TTL=2))]),
    "revocation that times out": ("lease", "holds", [*GRANT, REVOKE, end(0, TIMEOUT), KEEP, end(1, at(1, ID=7))]),
    "grant that times out": ("lease", "holds", [GRANT[0], end(0, TIMEOUT), KEEP, end(1, at(1, ID=7, TTL=2))]),
    "lease that expires in time": ("lease", "holds", [*GRANT, KEEP, end(1, at(1, ID=7)) | {"time_ms": 2100}]),
    "lease that expires early": ("lease", "violated", [*GRANT, KEEP, end(1, at(1, ID=7)) | {"time_ms": 1900}]),
    "expiry without times": ("lease", "holds", [*GRANT, KEEP, end(1, at(1, ID=7))]),
    "deletion by an expiry without times": ("mvcc", "unknown", [*GRANT, *LEASED_PUT, call(1, "Range", key="a"), end(1, at(3))]),
    "other time to live": ("lease", "violated", [*GRANT, KEEP, end(1, at(1, ID=7, TTL=3))]),
    "no lease": ("lease", "unknown", put(2)),
    "lock after its expiry": ("lease", "holds", [*LOCKED, *lock(8, 4, 2100)]),
    "lock before its expiry": ("lease", "violated", [*LOCKED, *lock(8, 4, 1900)]),
    "lock after its deletion": ("lease", "holds", [*LOCKED, *UNLOCK, *lock(8, 4, 20)]),
    "lock during its deletion": ("lease", "holds", [*LOCKED, UNLOCK[0], *lock(8, 4, 20), end(0, TIMEOUT)]),
    "lock during a revocation": ("lease", "holds", [*LOCKED, REVOKE, *lock(8, 4, 20), end(0, at(3))]),
    "lock before a revocation": ("lease", "violated", [*LOCKED, *lock(8, 3, 20), REVOKE, end(0, at(3))]),
    "bump of a restore": ("mvcc", "unknown", RESTORED),
    "skipped revision before a restore": ("mvcc", "violated", [*put(2), SAVE, *put(4), RESTORE, *put(9)]),
    "no restore": ("backup", "unknown", [*put(2), SAVE]),
    "bump that is large enough": ("backup", "holds", RESTORED),
    "bump that is too small by one": ("backup", "violated", [*put(2), SAVE, *put(3), RESTORE, *put(5)]),
    "refused compaction after a restore": ("backup", "holds", [*RESTORED, COMPACT[0], end(0, COMPACTED), *put(6)]),
    "compaction directly after a restore": (
        "backup",
        "holds",
        [*put(2), SAVE, *put(3), RESTORE, COMPACT[0], end(0, COMPACTED), *put(6)],
    ),
    "restore without a later response": ("backup", "unknown", [*put(2), SAVE, *put(3), RESTORE]),
    "restore without a backup": ("backup", "unknown", [*put(2), RESTORE, *put(9)]),
    "restore after a timeout": ("backup", "unknown", [*put(2), SAVE, *LOST_PUT, RESTORE, *put(9)]),
    "restore during a request": ("backup", "unknown", [SAVE, put(2)[0], RESTORE, put(2)[1], *put(9)]),
    "event before the response": ("backup", "holds", [*RESTORED, WATCH_ALL, put(6)[0], deliver(6), put(6)[1], notify(6)]),
    "progress instead of an event": ("backup", "violated", [*RESTORED, WATCH_ALL, *put(6), notify(6)]),
    "watch of one key": ("backup", "holds", [*RESTORED, WATCH, *put(6), *put(7), deliver(7)]),
}


def write_run(path, events):
    header = {"kubeproof": "run", "version": 1, "system": "etcd", "source": "test"}
    path.write_text("".join(json.dumps(line) + "\n" for line in (header, *events)))
    return path


@pytest.mark.parametrize("history", HISTORIES)
def test_a_run_is_decided_by_its_revisions_and_times(tmp_path, history):
    name, verdict, events = HISTORIES[history]
    result = check(name, write_run(tmp_path / "run.ndjson", events))
    assert result.verdict == verdict, result.message


@pytest.mark.parametrize(
    ("history", "says"),
    [
        ("watcher that falls behind", "taken as streams that end and resume: 1"),
        ("event that is missing at the end", "later events may be missing"),
        ("expiry without times", "as the Run has no time_ms: 1"),
        ("grant that times out", "without a response that later responses show: 1"),
        ("watch of one key", "as they do not continue a list of all keys: 1"),
    ],
)
def test_a_choice_is_named_also_among_all_specifications(tmp_path, history, says):
    name, _, events = HISTORIES[history]
    path = write_run(tmp_path / "run.ndjson", events)
    assert says in check(name, path).message
    assert says in check("all", path).message


@pytest.mark.parametrize("name", ["restore-without-bump", "restore-small-bump"])
def test_a_real_restore_after_which_a_watch_misses_the_loss_is_rejected(name):
    result = check("backup", RESTORES / f"{name}.ndjson.gz")
    assert result.verdict is Verdict.VIOLATED
    assert result.get_details(CheckDetails).guard.guard == "bump_exceeds_lost"


def test_a_real_restore_is_no_fault_of_the_store():
    path = SHIPPED.parents[1] / "specifications" / "etcd" / "restore.ndjson.gz"
    for result in (check_file(str(path), None, Limits()), check("all", path)):
        assert result.verdict is Verdict.UNKNOWN
        assert "only --spec backup checks the rest" in result.message


def write_answers(path, *exchanges):
    lines = [{"meta": {"server": "3.6.14", "operations": len(exchanges)}}]
    lines += [{"i": number, "op": op, "req": req, **outcome} for number, (op, req, outcome) in enumerate(exchanges)]
    path.write_text("".join(json.dumps(line) + "\n" for line in lines))
    return path


def test_a_wrong_answer_is_rejected_with_its_line_and_guard(tmp_path):
    puts = [("Put", {"key": "a", "value": str(revision)}, at(revision)) for revision in (2, 3)]
    path = write_answers(tmp_path / "answers", *puts, ("Range", {"key": "a"}, found(3, 2)))
    done = run(["check", str(path), "--spec", "mvcc"])
    assert done.returncode == 1
    returned = "the response has key 'a' at revision 3, with the value '2' (mod revision 2, create revision 2, version 1)"
    assert f"VIOLATED  range: {returned}, but the store has the value '3' (mod revision 3," in done.stdout
    assert "the guard newest requires: " in done.stdout
    assert done.stdout.splitlines()[1].startswith(f"  --> {path}:4")
    assert "answers:3: txn: a put sets key 'a' to '3' at revision 3" in done.stdout


@pytest.mark.parametrize(
    ("history", "says"),
    [
        ("read after a put", "the response has revision 2, but according to the earlier events, the store is at revision 3"),
        ("read after a compaction", "version 1), but the oldest revision that the store keeps is 3"),
        ("event that is skipped", "the revisions 4 to 5, but it has not delivered the event of key 'a' at revision 3"),
        ("lease that expires early", "the keepalive finds lease 7 gone, but lease 7 has at least 0.099 s left"),
        ("lock before its expiry", "lease 8 takes the lock, but lease 7 holds it and lease 7 is neither revoked nor expired"),
        ("bump that is too small by one", "at revision 4, but it was at revision 3 before, so it must continue at 5 or later"),
        ("timeout that nothing shows", "to check the rest, omit --spec"),
    ],
)
def test_a_rejection_is_said_in_the_words_of_etcd(tmp_path, history, says):
    name, _, events = HISTORIES[history]
    assert check(name, write_run(tmp_path / "run.ndjson", events)).message.partition(" (guard ")[0].endswith(says)


def test_a_small_bump_is_the_mistake_of_whoever_has_restored(tmp_path):
    path = write_run(tmp_path / "run.ndjson", HISTORIES["bump that is too small by one"][2])
    assert "--bump-revision" in check("backup", path).get_details(CheckDetails).violations[0].advice


def read_handovers(tmp_path, count):
    """Return a history in which a lock is handed over so often, and deleted once before every third taking."""
    events = []
    for number in range(count + 1):
        if number % 3 == 0:
            events += UNLOCK
        events += lock(number + 1, number + 2, 0)
    path = write_run(tmp_path / "run.ndjson", events)
    return read_run(str(path), iter([path.read_bytes()]))


def test_handovers_are_found_in_linear_time(tmp_path):
    short, long = (read_handovers(tmp_path, count) for count in (30, 300))
    assert [second.lease for _, second in find_handovers(short, Limits())] == [n + 1 for n in range(31) if n % 3]
    assert count_lines(lambda: [*find_handovers(long, Limits())]) < 12 * count_lines(lambda: [*find_handovers(short, Limits())])


def test_the_search_for_handovers_stops_at_a_limit(tmp_path):
    with pytest.raises(LimitReached):
        [*find_handovers(read_handovers(tmp_path, 30), expire_after(checks=3))]


@pytest.mark.parametrize(
    ("end", "version", "verdict"), [("\0", 1, Verdict.HOLDS), ("\0", 2, Verdict.VIOLATED), ("b", 1, Verdict.VIOLATED)]
)
def test_two_changes_of_a_key_that_etcd_accepts_are_named_and_hide_no_fault(tmp_path, end, version, verdict):
    txn = {"success": [{"request_delete_range": {"key": "a", "range_end": end}}, {"request_put": {"key": "a", "value": "3"}}]}
    results = [{"response_delete_range": {"deleted": 1}}, {"response_put": {}}]
    path = write_answers(
        tmp_path / "answers",
        ("Put", {"key": "a", "value": "2"}, at(2)),
        ("Txn", txn, at(3, succeeded=True, responses=results)),
        ("Range", {"key": "a", "revision": 2}, found(3, 2)),
        ("Range", {"key": "a"}, at(3, kvs=[pair(3) | {"create_revision": 3, "version": version}], count=1)),
    )
    result = check("mvcc", path)
    assert result.verdict is verdict
    if verdict is Verdict.HOLDS:
        assert "as if it were two keys, and without its events: 1, the first in line 3" in result.message


def test_answers_of_a_store_that_was_in_use_are_invalid(tmp_path):
    assert check("mvcc", write_answers(tmp_path / "answers", ("Put", {"key": "a"}, at(50)))).verdict is Verdict.INVALID


def test_steps_may_still_begin_with_meta(tmp_path):
    path = tmp_path / "steps.ndjson"
    steps = [{"meta": {"server": "3.6.14"}}, {"sorts": {"revision": [0]}}, {"action": "txn_begin", "args": {"r": 1}}]
    path.write_text("".join(json.dumps(line) + "\n" for line in steps))
    assert check("mvcc", path).verdict is Verdict.HOLDS


QUICK = ("a01-mixed.ndjson.gz", "w01-random.v36.ndjson.gz")


@pytest.mark.parametrize(
    "name",
    [
        pytest.param(path.name, marks=pytest.mark.long if path.name in QUICK else pytest.mark.slow)
        for path in sorted(SHIPPED.iterdir())
    ],
)
def test_real_answers_hold(name):
    result = check("all", SHIPPED / name)
    assert result.verdict is Verdict.HOLDS, result.message


@pytest.mark.parametrize("count", [pytest.param(8, marks=pytest.mark.long), pytest.param(200, marks=pytest.mark.slow)])
@pytest.mark.parametrize("name", QUICK)
def test_only_edits_that_the_reference_rejects_are_violated(tmp_path, name, count):
    rejected = [edit for edit in judge_edits(SHIPPED / name, tmp_path, count, 40) if edit.specifications is Verdict.VIOLATED]
    assert len(rejected) >= count // 2
    assert all(edit.rules is not Verdict.HOLDS for edit in rejected)


@pytest.mark.parametrize(
    "report",
    [
        SHORT_REPORT,
        *(
            pytest.param(name, marks=[pytest.mark.slow, skip_without(f"etcd/runs/{name}")])
            for name in RIGHT_REPORTS
            if name != SHORT_REPORT
        ),
    ],
)
def test_right_reports_hold(report):
    result = check("all", find_recording(f"etcd/runs/{report}"))
    assert result.verdict is Verdict.HOLDS, result.message


@pytest.mark.parametrize(
    ("report", "name", "guard"),
    [
        pytest.param("e09-deleted-count-wrong", "mvcc", "absent", marks=pytest.mark.long),
        pytest.param("e12-ambiguous-write-that-happened-removed", "mvcc", "next_revision", marks=pytest.mark.slow),
        pytest.param("e32-past-revision-read-wrong", "mvcc", "newest", marks=pytest.mark.slow),
        pytest.param("b09-tombstone-34", "watch", "has_no_events", marks=pytest.mark.long),
        pytest.param("e45-progress-ahead-of-events", "watch", "in_order", marks=pytest.mark.slow),
    ],
)
def test_wrong_reports_are_rejected_in_the_file_of_a_client(report, name, guard):
    result = check(name, RUNS / report)
    assert result.verdict is Verdict.VIOLATED
    assert result.get_details(CheckDetails).guard.guard == guard
    assert ", client-" in result.message
