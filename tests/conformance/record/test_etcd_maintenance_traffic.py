"""What `record etcd --format etcd-answers` sends, without a server: nothing unnamed, and nothing that is known to crash one."""

from collections.abc import Iterator

import msgspec
import pytest

from kubeproof.conformance.record.etcd.maintenance_traffic import MaintenanceTraffic, may_change_a_key_twice
from kubeproof.conformance.record.etcd.traffic import SAFE_TTL_S
from kubeproof.conformance.systems.store.recorded_responses.convert import convert_any_request
from kubeproof.conformance.systems.store.recorded_responses.recorded import AnyExchange
from kubeproof.conformance.systems.store.recorded_responses.writing import serialize_message
from kubeproof.impl.etcd.sole_member import SoleMember
from kubeproof.impl.store import Options, Server, StoreError, Version, as_released

ENUMS = "sort_order", "sort_target", "result", "target", "action", "alarm"


def list_fields(value) -> Iterator[tuple[str, object]]:
    if isinstance(value, dict):
        yield from value.items()
        value = [*value.values()]
    if isinstance(value, list):
        for element in value:
            yield from list_fields(element)


@pytest.mark.parametrize("version", Version, ids=str)
def test_the_requests_are_harmless_to_a_released_server(version):
    """The reference panics where the release does, and its model of the file's size stands in for the real one."""
    member = SoleMember(9, Server.alone(Options(version, bugs=as_released(version))), quota_bytes=100_000)
    traffic = MaintenanceTraffic(int(version), version)
    errors = set()
    for _ in range(1500):
        op, req = traffic.generate_request()
        assert all(isinstance(value, str) for name, value in list_fields(req) if name in ENUMS)
        assert op != "LeaseGrant" or req["TTL"] >= SAFE_TTL_S
        assert req.get("action") != "ACTIVATE" or req["memberID"]
        member.applier.space.measure()
        member.applier.space.size = member.applier.space.in_use
        response = member.answer(convert_any_request(msgspec.convert({"op": op, "req": req}, AnyExchange)), 0)
        if isinstance(response, StoreError):
            errors.add(type(response).__name__)
        traffic.learn({} if isinstance(response, StoreError) else serialize_message(response))
        changed = [(main, record.key) for (main, _), record in member.kv.backend.key.now.items()]
        assert len(changed) == len(set(changed))
    assert errors >= {"ErrNoSpace", "ErrCorrupt", "ErrDuplicateKey", "ErrEmptyKey", "ErrCompacted"}


@pytest.mark.parametrize(("end", "is_overlooked"), [("\0", True), ("b", False), ("a", False)])
def test_only_the_duplicates_that_etcd_overlooks_are_omitted(end, is_overlooked):
    txn = {"success": [{"request_delete_range": {"key": "a", "range_end": end}}, {"request_put": {"key": "a"}}]}
    assert may_change_a_key_twice(txn) == is_overlooked
