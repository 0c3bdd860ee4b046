"""An accepted key of a history stands for one kind of mistake, and no other mistake passes with it."""

from itertools import permutations
from pathlib import Path
from typing import Any

import pytest

from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.acceptance import accept_keys
from tests.conformance.systems.etcd.histories.test_run import (
    COMPACTED,
    HOUR,
    KV,
    START,
    THREE,
    call,
    expiry,
    finds,
    judged,
    renews,
    resp,
    watched,
)

Events = list[dict[str, Any]]

FUTURE = {"code": 11, "msg": "etcdserver: mvcc: required revision is a future revision"}
OTHER = {"key": "b", "value": "1", "create_revision": 3, "mod_revision": 3, "version": 1}
PUT_OTHER = call(9, "Put", {"key": "b", "value": "1"}, resp=resp(3))
LATER = call(6_000, "Range", {"key": "c"}, resp=resp(3))


def read_past(count: int = 1, **fields: Any) -> Events:
    return call(9, "Range", {"key": "a", "revision": 2}, resp=resp(2, count=count, kvs=[KV | fields]))


def deliver_other(**fields: Any) -> Events:
    return [*PUT_OTHER, watched(11, 3, events=[{"kv": OTHER | fields}])]


def deliver_previous(**fields: Any) -> Events:
    event = {"kv": KV | {"mod_revision": 3, "version": 2}, "prev_kv": KV | fields}
    return [*call(9, "Put", {"key": "a", "value": "1", "lease": 7}, resp=resp(3)), watched(11, 3, events=[event])]


def query_lease(**fields: Any) -> Events:
    return call(9, "LeaseTimeToLive", {"ID": 7}, resp=resp(2, **{"ID": 7, "TTL": 9, "grantedTTL": 10} | fields))


MISTAKES: dict[str, list[Events]] = {
    "serializable_revision": [read_past(count=2), read_past(version=2), read_past(value="2"), read_past(mod_revision=1)],
    "watch_reliable": [deliver_other(version=2), deliver_other(lease=7), deliver_other(value="2")],
    "watch_prev_kv": [deliver_previous(version=2), deliver_previous(value="2"), deliver_previous(mod_revision=1)],
    "watch_alive": [[*PUT_OTHER, *LATER], [*call(9, "DeleteRange", {"key": "a"}, resp=resp(3, deleted=1)), *LATER]],
    "lease_kept": [expiry(5_000), [*renews(8_000), *expiry(12_000)]],
    "lease_terms": [query_lease(grantedTTL=11), query_lease(keys=["x"]), query_lease(ID=8)],
    "leases_end": [[*THREE, *finds(HOUR)], [*call(9, "LeaseRevoke", {"ID": 7}, resp=resp(3)), expiry(11)[0], *renews(20_000)]],
    "error_justified": [call(9, "Range", {"key": "a", "revision": 1}, err=error) for error in (COMPACTED, FUTURE)],
}
"""Different mistakes that violate the same guarantee."""


def list_keys(path: Path, events: Events) -> set[str]:
    with accept_keys(()) as acceptance:
        assert judged(path, [*START, *events]).verdict is Verdict.VIOLATED
    return {*acceptance.found}


def judge_with(path: Path, keys: set[str], events: Events) -> Verdict:
    with accept_keys(keys) as acceptance:
        result = judged(path, [*START, *events])
    assert not acceptance.tested, "another execution may show a difference that this one lacks"
    return result.verdict


@pytest.mark.parametrize("guarantee", MISTAKES)
def test_an_accepted_mistake_hides_no_other_of_its_guarantee(tmp_path: Path, guarantee: str) -> None:
    path = tmp_path / "run"
    for known, new in permutations(MISTAKES[guarantee], 2):
        keys = list_keys(path, known)
        assert any(key.startswith(guarantee) for key in keys)
        assert judge_with(path, keys, known) is Verdict.HOLDS, keys
        assert judge_with(path, keys, new) is Verdict.VIOLATED, keys


@pytest.mark.parametrize(
    ("known", "both"),
    [
        pytest.param(read_past(count=2), read_past(count=2, value="2"), id="a read"),
        pytest.param(deliver_other(version=2), deliver_other(version=2, lease=7), id="an event"),
        pytest.param(deliver_previous(version=2), deliver_previous(version=2, value="2"), id="a previous value"),
        pytest.param(query_lease(keys=["x"]), query_lease(keys=["x"], grantedTTL=11), id="a lease"),
    ],
)
def test_a_response_is_compared_beyond_an_accepted_field(tmp_path: Path, known: Events, both: Events) -> None:
    assert judge_with(tmp_path / "run", list_keys(tmp_path / "run", known), both) is Verdict.VIOLATED


def test_another_state_in_a_transaction_needs_no_key_for_its_count(tmp_path: Path) -> None:
    txn = {"success": [{"request_range": {"key": "a", "serializable": True}}]}
    events = call(9, "Txn", txn, resp=resp(2, succeeded=True, responses=[{"response_range": resp(2)}]))
    assert list_keys(tmp_path / "run", events) == {"serializable_stale: other_state transaction"}


@pytest.mark.parametrize(
    ("wide", "events"), [("lease_kept: any", expiry(5_000)), ("watch_reliable: fields of a put", deliver_other(lease=7))]
)
def test_a_stored_key_for_several_mistakes_is_named_with_its_replacement(tmp_path: Path, wide: str, events: Events) -> None:
    with accept_keys([wide]) as acceptance:
        assert judged(tmp_path / "run", [*START, *events]).verdict is Verdict.VIOLATED
    assert judge_with(tmp_path / "run", {*acceptance.too_wide[wide]}, events) is Verdict.HOLDS
