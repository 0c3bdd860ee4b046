"""What etcdctl prints and the gateway answers, compared with itself."""

import base64
import json
from pathlib import Path
from typing import Any

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits


def header(revision: int, *, of_gateway: bool = False) -> dict[str, Any]:
    return {"cluster_id": "1", "revision": str(revision) if of_gateway else revision}


def pair(value: str, revision: Any) -> dict[str, Any]:
    key, text = (base64.b64encode(each.encode()).decode() for each in ("a", value))
    return {"key": key, "value": text, "create_revision": revision, "mod_revision": revision, "version": 1}


PUT = {"header": header(2)}
GET = {"header": header(2), "kvs": [pair("x", 2)], "count": 1}
WATCH = {"Header": header(2), "Events": [{"kv": pair("x", 2)}], "CompactRevision": 0, "Canceled": False, "Created": False}
OF_GATEWAY = {"result": {"header": header(2, of_gateway=True), "events": [{"kv": pair("x", "2")}]}}


@pytest.mark.parametrize(
    ("answers", "broken"),
    [
        ([PUT, GET, WATCH], None),
        ([OF_GATEWAY, GET], None),
        ([GET, {"header": header(1)}], "linearizable"),
        ([GET, WATCH | {"Events": [{"kv": pair("y", 2)}]}], "no_revision_reuse"),
        ([GET, GET | {"kvs": [pair("x", 2) | {"version": 2}]}], "no_revision_reuse"),
        ([GET, GET | {"kvs": [pair("", 2)]}], None),
        ([GET, {"header": header(3), "prev_kv": pair("y", 2)}], "no_revision_reuse"),
        ([GET | {"kvs": [pair("x", 3)]}], "header_revision"),
        ([WATCH, WATCH], "watch_unique"),
    ],
)
def test_answers(tmp_path: Path, answers: list[Any], broken: str | None) -> None:
    path = tmp_path / "answers"
    path.write_text("\n".join(map(json.dumps, answers)))
    result = check_file(str(path), None, Limits())
    assert (result.details["format"], result.property) == ("etcdctl", broken), result.message
