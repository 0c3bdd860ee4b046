"""The output of `etcdctl endpoint status` and `endpoint hashkv`: members at one point of their history must agree."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result

Item = dict[str, Any]


def status(member: int, index: int, revision: int, cluster: int = 2**64 - 1) -> Item:
    header = {"cluster_id": cluster, "member_id": member, "revision": revision}
    return {"Endpoint": f"m{member}", "Status": {"header": header, "raftAppliedIndex": index}}


def hashed(member: int, revision: int, hash_: int, **more: int) -> Item:
    header = {"cluster_id": 1, "member_id": member, "revision": revision}
    return {"Endpoint": f"m{member}", "HashKV": {"header": header, "hash": hash_, "compact_revision": -1} | more}


def checked(path: Path, text: str) -> Result:
    path.write_text(text)
    return check_file(str(path), None, Limits())


SHAPES: dict[str, Callable[[list[Item]], str]] = {
    "array": json.dumps,
    "indented": lambda items: json.dumps(items, indent=2),
    "lines": lambda items: "\n".join(map(json.dumps, items)),
    "a call for each": lambda items: "".join(json.dumps([each]) for each in items),
    "with errors": lambda items: f'{{"level":"warn"}}\nFailed to get the status of endpoint m1 (timeout)\n{json.dumps(items)}\n',
    "in a terminal": lambda items: f"[root@m1 ~]# etcdctl endpoint status\n{json.dumps(items)}\n[10:00:00] done\n",
    "with other commands": lambda items: (
        f'{{"header":{{"cluster_id":1}},"members":[]}}\n[{{"endpoint":"m1","health":true}}]\n{json.dumps(items)}\n'
    ),
}


@pytest.mark.parametrize("shape", SHAPES)
@pytest.mark.parametrize(
    ("items", "properties"),
    [
        ([status(1, 9, 5), status(2, 9, 5)], {"same_revision": "holds"}),
        ([status(1, 9, 5), status(2, 9, 5), status(3, 9, 4)], {"same_revision": "violated"}),
        ([status(1, 9, 5), status(1, 9, 4)], {"same_revision": "violated"}),
        ([status(1, 9, 5)], {}),
        ([status(1, 0, 5), status(2, 0, 5), status(2, 0, 6)], {}),
        ([status(1, 0, 5), status(2, 9, 5), status(3, 9, 4)], {"same_revision": "violated"}),
        ([status(1, 9, 5), status(1, 9, 5) | {"Endpoint": "the same member"}], {}),
        ([status(1, 9, 5), status(2, 10, 4)], {}),
        ([status(1, 9, 5), status(2, 9, 4, cluster=3)], {}),
        ([hashed(1, 5, 7), hashed(2, 5, 7)], {"same_hash": "holds"}),
        ([hashed(1, 5, 7), hashed(2, 5, 8)], {"same_hash": "violated"}),
        ([hashed(1, 5, 7), hashed(2, 6, 8)], {}),
        ([hashed(1, 5, 7), hashed(2, 5, 8, compact_revision=3)], {}),
        ([hashed(1, 5, 7, hash_revision=4), hashed(2, 6, 8, hash_revision=4)], {"same_hash": "violated"}),
        ([hashed(1, 5, 7), hashed(2, 5, 7), hashed(1, 5, 8), hashed(2, 5, 8)], {"same_hash": "holds"}),
        (
            [status(1, 9, 5), status(2, 9, 5), hashed(1, 5, 7), hashed(2, 5, 8)],
            {"same_revision": "holds", "same_hash": "violated"},
        ),
        (
            [*(status(member, 9, 5, cluster=1) for member in (1, 2, 3)), hashed(1, 5, 7), hashed(2, 5, 7), hashed(3, 6, 8)],
            {"same_revision": "holds"},
        ),
    ],
)
def test_members(tmp_path: Path, shape: str, items: list[Item], properties: dict[str, str]) -> None:
    result = checked(tmp_path / "output", SHAPES[shape](items))
    verdict = "violated" if "violated" in properties.values() else "holds" if properties else "unknown"
    assert (result.verdict, result.details["properties"]) == (verdict, properties), result.message


AGREEING = [status(1, 9, 5), status(2, 9, 5)]
UNREACHED = "Failed to get the status of endpoint m3 (context deadline exceeded)\n"


@pytest.mark.parametrize(
    ("text", "verdict"),
    [
        pytest.param(json.dumps([hashed(1, 5, 7), hashed(2, 5, 7), hashed(3, 4, 8)]), "unknown", id="another revision"),
        pytest.param(json.dumps([*AGREEING, status(3, 8, 5)]), "unknown", id="another index"),
        pytest.param(json.dumps([*AGREEING, status(1, 9, 4, cluster=3)]), "unknown", id="another cluster"),
        pytest.param(UNREACHED + json.dumps(AGREEING), "unknown", id="unreached"),
        pytest.param(UNREACHED + json.dumps([*AGREEING, status(3, 8, 5), status(3, 9, 5)]), "holds", id="a further sample"),
    ],
)
def test_members_that_agree_do_not_vouch_for_another(tmp_path: Path, text: str, verdict: str) -> None:
    result = checked(tmp_path / "output", text)
    assert result.verdict == verdict, result.message


def test_the_members_that_stand_out_are_named(tmp_path: Path) -> None:
    result = checked(tmp_path / "output", json.dumps([status(1, 9, 5), status(2, 9, 4), status(3, 9, 5), status(4, 8, 4)]))
    assert result.message == (
        "members have diverged: at applied index 9, m2 has revision 4, but m3 has revision 5; "
        "not compared with another member: m4"
    )


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("+---+\n| ENDPOINT | ID |\n", "expected the output of etcdctl endpoint with -w json"),
        ('[{"Endpoint":"m1"}]', ":1: expected Status or HashKV"),
        ('[{"Endpoint":"m1","Status":{"header":{}}}]', "revision"),
        ('\n[{"Endpoint":"m1","Status":{', ":2: expected the JSON of etcdctl endpoint"),
        (json.dumps(AGREEING) + '\n{"header":{"revision":5}}', ":2: "),
    ],
)
def test_what_cannot_be_compared(tmp_path: Path, text: str, message: str) -> None:
    result = checked(tmp_path / "output", text)
    assert (result.verdict, message in result.message) == ("invalid", True), result.message
