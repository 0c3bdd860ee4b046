"""A wrong revision in a header is a violation of its own, which a user can accept, and which hides nothing else."""

from collections.abc import Sequence
from itertools import chain
from pathlib import Path
from random import Random
from typing import Any

import pytest
from msgspec.structs import replace

from kubeproof.conformance.histories import REJECTED, UNKNOWN
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import decide
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.acceptance import accept_keys
from kubeproof.conformance.systems.etcd.histories import order
from kubeproof.conformance.systems.etcd.histories.describe import classify_operation
from kubeproof.conformance.systems.etcd.histories.judge import MOST_VIOLATIONS, judge
from kubeproof.conformance.systems.etcd.histories.operations import (
    DELETE,
    NEVER,
    PUT,
    Answer,
    Delete,
    Lease,
    Operation,
    Put,
    Range,
    Request,
    Step,
    Txn,
    Value,
)
from kubeproof.conformance.systems.etcd.histories.order import READS, rank
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.watching import Response, Watch, WatchRequest
from tests.commands import run
from tests.conformance.histories.wing_gong import is_linearizable
from tests.conformance.systems.etcd.histories.etcd_model import EtcdModel, called
from tests.conformance.systems.etcd.histories.random_etcd import Etcd, changed, watched_history
from tests.conformance.systems.etcd.histories.test_run import ALL, call, judged, resp, watched

Events = list[dict[str, Any]]


class WithoutHeaders(EtcdModel):
    """The oracle's model if a response to a read or a transaction may have any revision."""

    def step(self, state: Any, request: Any, answer: Any) -> Any:
        if answer is UNKNOWN or not (answer.range or answer.txn):
            return super().step(state, request, answer)
        for revision in (state.revision, state.revision + 1):
            if (after := super().step(state, request, replace(answer, revision=revision))) is not REJECTED:
                return after
        return REJECTED


def decide_properties(operations: list[Operation], watches: list[Watch]) -> dict[str, Verdict]:
    recording = Recording(operations, (), watches, None, False, lambda _: ("file", 1))
    return dict(decide(judge(recording, Limits()).account).properties)


def spoil_headers(operations: list[Operation], random: Random) -> None:
    """A revision that is too high might be the work of a request without a response, so with one of these none is raised."""
    shifts = (-3, -2, -1) if any(operation.end == NEVER for operation in operations) else (-2, -1, 1, 2)
    for operation in operations:
        is_read = rank(operation) == READS and (operation.answer.range or operation.answer.txn)
        if is_read and random.random() < 0.4:
            operation.answer.revision = max(1, operation.answer.revision + random.choice(shifts))


AHEAD_OF_A_REVOCATION = 8763
BEFORE_A_PENDING_COMPACTION = 16925
SEEDS = [
    [*range(400), AHEAD_OF_A_REVOCATION, BEFORE_A_PENDING_COMPACTION],
    pytest.param(range(400, 20_000), marks=pytest.mark.slow),
]


@pytest.mark.parametrize("seeds", SEEDS)
def test_wrong_headers_alone_leave_a_history_linearizable(seeds: Sequence[int]) -> None:
    violated = 0
    for seed in seeds:
        random = Random(seed)
        operations, events = watched_history(random, random.randrange(4, 14), 3, random.choice((0, 0.2)))
        watch = Watch(
            WatchRequest(revision=2, with_prefix=True), [Response(events, revision=events[-1].revision)] if events else []
        )
        spoil_headers(operations, random)
        puts = [op for op in operations if op.end != NEVER and classify_operation(op) == "put"]
        if puts and random.random() < 0.3:
            random.choice(puts).answer.revision += 1
        try:
            verdicts = decide_properties(operations, [watch])
        except InvalidInput:  # The first revision is that of a store with a past.
            continue
        is_right = is_linearizable(EtcdModel(operations), called(operations))
        assert verdicts.get("linearizable") is not Verdict.VIOLATED, seed
        assert is_right or verdicts["header_revision"] is Verdict.VIOLATED, seed
        assert not is_right or verdicts.get("header_revision") is not Verdict.VIOLATED, seed
        violated += not is_right
    assert len(seeds) / 4 < violated < len(seeds)


@pytest.mark.parametrize("seeds", SEEDS)
def test_wrong_headers_hide_no_other_mistake(seeds: Sequence[int]) -> None:
    found = 0
    for seed in seeds:
        random = Random(seed)
        operations = changed(watched_history(random, random.randrange(4, 12), 3, random.choice((0, 0.2)))[0], random)
        spoil_headers(operations, random)
        if sum(op.end != NEVER for op in operations) < 2 or is_linearizable(WithoutHeaders(operations), called(operations)):
            continue
        try:
            assert decide_properties(operations, [])["linearizable"] is Verdict.VIOLATED, seed
        except InvalidInput:
            continue
        found += 1
    assert found > len(seeds) / 20


GRANT = Request("leaseGrant", lease_grant=Lease(1))
REVOKE = Request("leaseRevoke", lease_revoke=Lease(1))
PUT_LEASED = Request("txn", txn=Txn(operations_on_success=[Step(PUT, put=Put("a", Value("1"), 1))]))
DELETE_LEASED = Request("txn", txn=Txn(operations_on_success=[Step(DELETE, delete=Delete("a"))]))
GET_LEASED = Request("range", range=Range("a"))


@pytest.mark.parametrize("shift", [-1, 1])
@pytest.mark.parametrize("is_answered", [True, False])
@pytest.mark.parametrize("removal", [DELETE_LEASED, REVOKE], ids=["deletion", "revocation"])
def test_a_revocation_may_return_the_revision_at_which_another_request_has_ended_its_key(
    removal: Request, is_answered: bool, shift: int
) -> None:
    etcd = Etcd()
    requests = [GRANT, PUT_LEASED, removal, GET_LEASED, REVOKE]
    operations = [Operation(request, 10 * at + 1, etcd.answer(request), 10 * at + 5, at) for at, request in enumerate(requests)]
    if not is_answered:
        operations[2] = replace(operations[2], answer=Answer(error="timeout"), end=NEVER)
    operations[3].answer.revision += shift
    watch = Watch(WatchRequest(revision=2, with_prefix=True), [Response(etcd.events, revision=etcd.revision)])
    verdicts = decide_properties(operations, [watch])
    assert (verdicts["linearizable"], verdicts["header_revision"]) == (Verdict.HOLDS, Verdict.VIOLATED)


def test_a_search_that_ends_early_blames_no_header(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(order, "MOST_BACKTRACKS", 0)
    verdicts = [{*decide_properties(watched_history(Random(seed), 30, 3, 0.3)[0], []).values()} for seed in range(200)]
    assert {*chain(*verdicts)} == {Verdict.HOLDS, Verdict.UNKNOWN}


# ---- Runs, and their accepted differences


def pair(key: str, revision: int) -> dict[str, Any]:
    return {"key": key, "value": key, "create_revision": revision, "mod_revision": revision, "version": 1}


def create(key: str, header: int, *, succeeded: bool = True) -> Events:
    request = {"compare": [{"target": "MOD", "key": key}], "success": [{"request_put": {"key": key, "value": key}}]}
    return call(1, "Txn", request, resp=resp(header, succeeded=succeeded, responses=[{"response_put": {}}] * succeeded))


def read(key: str, header: int, *pairs: dict[str, Any], member: str = "m1", **fields: Any) -> Events:
    events = call(1, "Range", {"key": key, **fields}, resp=resp(header, kvs=pairs, count=len(pairs)))
    events[0]["args"]["member"] = member
    return events


def deliver(key: str, revision: int, header: int = 0) -> Events:
    return [watched(1, header or revision, events=[{"kv": pair(key, revision)}])]


WATCH = [{"action": "watch_request", "actor": "watcher-0", "time_ms": 0, "args": {"member": "m1", "req": ALL}}]
TWO_KEYS = [*WATCH, *create("a", 2), *deliver("a", 2), *create("b", 3), *deliver("b", 3)]
KNOWN = [*TWO_KEYS, *create("a", 2, succeeded=False), *read("x", 2)]
DELETION = watched(1, 4, events=[{"type": "DELETE", "kv": {"key": "a", "mod_revision": 4}}])
LATER = call(60_000, "Range", {"key": "x"}, resp=resp(4))


def list_keys(path: Path, events: Events) -> set[str]:
    with accept_keys(()) as acceptance:
        verdicts = judged(path, events).details["properties"]
    assert verdicts["linearizable"] == "holds"  # type: ignore[index]
    return {key.removeprefix("header_revision: ") for key in acceptance.found if key.startswith("header_revision")}


@pytest.mark.parametrize(
    ("events", "keys"),
    [
        (read("x", 3), set()),
        (create("a", 2, succeeded=False), {"behind failed creation"}),
        (read("a", 2, pair("a", 2)), {"behind get"}),
        (read("x", 2), {"behind get of an absent key"}),
        (read("x", 2, member="m2"), {"behind_another_member get of an absent key"}),
        ([*read("x", 3, member="m2"), *read("x", 2, member="m2")], {"behind get of an absent key"}),
        ([*read("c", 4, range_end="d"), *create("c", 4)], {"ahead list"}),
        ([*create("c", 5), *read("c", 4, pair("c", 4))], {"ahead creation"}),
        ([*call(1, "DeleteRange", {"key": "a"}, resp=resp(5, deleted=1)), DELETION], {"ahead deletion"}),
        (
            [{**create("c", 4)[0], "actor": "client-1"}, *read("c", 4), {**create("c", 4)[1], "actor": "client-1"}],
            {"other_state get of an absent key"},
        ),
    ],
)
def test_a_difference_has_its_kind_and_its_operation(tmp_path: Path, events: Events, keys: set[str]) -> None:
    assert list_keys(tmp_path / "run", [*TWO_KEYS, *events]) == keys


@pytest.mark.parametrize(
    ("events", "broken"),
    [
        pytest.param(read("y", 2), None, id="the same again"),
        pytest.param([*create("c", 4), *read("c", 4)], "linearizable", id="a lost write"),
        pytest.param(read("b", 2), "linearizable", id="a stale read"),
        pytest.param([*create("c", 4), *create("d", 5), *deliver("d", 5)], "watch_reliable", id="a lost event"),
        pytest.param([*create("c", 4), *LATER], "watch_alive", id="a silent watch"),
        pytest.param(read("x", 2, member="m2"), "header_revision", id="another member"),
        pytest.param([*read("x", 2) * MOST_VIOLATIONS, *read("a", 2, pair("a", 2))], "header_revision", id="after many"),
    ],
)
def test_accepted_differences_hide_no_other(tmp_path: Path, events: Events, broken: str | None) -> None:
    with accept_keys(()) as acceptance:
        assert judged(tmp_path / "run", KNOWN).verdict is Verdict.VIOLATED
    with accept_keys(acceptance.found):
        result = judged(tmp_path / "run", [*KNOWN, *events])
    assert result.verdict is (Verdict.VIOLATED if broken else Verdict.HOLDS)
    assert not broken or result.details["properties"][broken] == "violated"  # type: ignore[index]


def test_a_stale_read_is_blamed_for_its_keys_and_cannot_be_accepted(tmp_path: Path) -> None:
    judged(tmp_path / "known", KNOWN)
    judged(tmp_path / "stale", [*KNOWN, *read("b", 2)])
    accepted = ("--accepted", str(tmp_path / "accepted.toml"))
    assert run(["check", str(tmp_path / "known"), *accepted, "--update-accepted"]).returncode == 1
    assert run(["check", str(tmp_path / "known"), *accepted]).returncode == 0
    run(["check", str(tmp_path / "stale"), *accepted, "--update-accepted"])
    stale = run(["check", str(tmp_path / "stale"), *accepted])
    assert stale.returncode == 1
    assert "b is not returned, but it exists" in stale.stdout
    assert "put b = 'b'" in stale.stdout


def test_the_main_violation_names_the_wrong_header_and_not_a_later_one(tmp_path: Path) -> None:
    result = judged(tmp_path / "run", [*TWO_KEYS, *create("c", 5), *read("c", 4, pair("c", 4))])
    assert result.details["properties"]["revision_monotone"] == "violated"  # type: ignore[index]
    assert result.property == "header_revision"
    assert "its keys show that it has made revision 4" in result.message


def test_a_conflict_has_the_recorded_revisions_if_a_correction_causes_it(tmp_path: Path) -> None:
    """The store returns to revision 5 and loses d. The last deletion is not the one at revision 4, which has no response."""
    first = call(1, "DeleteRange", {"key": "a"}, unknown="timeout")
    lost = [*create("a", 5), *create("d", 6), *deliver("a", 5), *deliver("d", 6), *create("e", 7)]
    last = call(1, "DeleteRange", {"key": "a"}, resp=resp(6, deleted=1))
    result = judged(tmp_path / "run", [*TWO_KEYS, *first, DELETION, *lost, *last])
    assert result.property == "linearizable"
    assert "it returns revision 6, although an earlier operation had returned 7" in result.message


def test_a_deletion_that_is_returned_as_a_key_can_be_accepted(tmp_path: Path) -> None:
    def lose_race(returned: dict[str, Any]) -> Events:
        request = {
            "compare": [{"target": "MOD", "key": "a", "mod_revision": 2}],
            "success": [{"request_delete_range": {"key": "a"}}],
            "failure": [{"request_range": {"key": "a"}}],
        }
        response = resp(4, responses=[{"response_range": {"kvs": [returned], "count": 1}}])
        winner = call(1, "DeleteRange", {"key": "a"}, resp=resp(4, deleted=1))
        return [*TWO_KEYS, *winner, DELETION, *call(1, "Txn", request, resp=response)]

    events = lose_race({"key": "a", "mod_revision": 4})
    assert judged(tmp_path / "run", events).verdict is Verdict.VIOLATED
    with accept_keys(["linearizable: deleted_key failed deletion"]):
        assert judged(tmp_path / "run", events).verdict is Verdict.HOLDS
        assert judged(tmp_path / "run", [*events, *read("b", 4)]).verdict is Verdict.VIOLATED
        assert judged(tmp_path / "run", lose_race(pair("a", 4))).verdict is Verdict.VIOLATED


def test_a_deletion_of_a_range_without_a_response_explains_an_absent_key(tmp_path: Path) -> None:
    deletion = call(1, "DeleteRange", {"key": "_", "range_end": "c"}, unknown="timeout")
    verdicts = judged(tmp_path / "run", [*TWO_KEYS, *deletion, *deliver("c", 4), *read("b", 4)]).details["properties"]
    assert (verdicts["linearizable"], verdicts["watch_reliable"]) == ("holds", "violated")  # type: ignore[index]


def test_the_header_of_an_event_does_not_excuse_a_silent_watch(tmp_path: Path) -> None:
    events = [*WATCH, *create("a", 2), *create("b", 3), *create("c", 4), *deliver("a", 2, header=4), *LATER]
    assert judged(tmp_path / "run", events).details["properties"]["watch_alive"] == "violated"  # type: ignore[index]
