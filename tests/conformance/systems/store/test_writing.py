"""Requests are written as recordings have them."""

from typing import Any

import msgspec
import pytest

from kubeproof.conformance.systems.store.recorded_responses.convert import convert_request, convert_response
from kubeproof.conformance.systems.store.recorded_responses.recorded import Exchange
from kubeproof.conformance.systems.store.recorded_responses.writing import serialize_message

PUT = {"request_put": {"key": "k", "value": "\xff", "lease": 7}}


@pytest.mark.parametrize(
    ("op", "req"),
    [
        ("Range", {"key": "k", "limit": 3, "sort_order": "DESCEND", "sort_target": 9, "serializable": True}),
        ("Txn", {"compare": [{"result": "LESS", "target": "MOD", "key": "k", "mod_revision": 5}], "success": [PUT, {}]}),
        ("LeaseGrant", {"TTL": 5, "ID": 7}),
    ],
)
def test_requests(op: str, req: Any) -> None:
    assert serialize_message(convert_request(msgspec.convert({"op": op, "req": req, "resp": {}}, Exchange))) == req


def test_responses() -> None:
    pair = {"key": "k", "create_revision": 2, "mod_revision": 3, "version": 2, "value": "v"}
    ranges = [{"response_range": {"header": {"revision": 3}, "kvs": [pair], "count": 1}}]
    resp = {"header": {"revision": 3}, "succeeded": True, "responses": ranges}
    assert serialize_message(convert_response(msgspec.convert({"op": "Txn", "req": {}, "resp": resp}, Exchange))) == resp
