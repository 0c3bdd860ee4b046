"""The formats of logs: how they are read, alone and together, and what is rejected."""

import json
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from kubeproof.conformance.check import check_file, check_merged
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs.facts.content import compare
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import PARTIAL, Listing
from kubeproof.conformance.systems.kubernetes.logs.facts.order import FACTS_PER_BATCH, ExternalSorter
from kubeproof.conformance.systems.kubernetes.logs.readers.etcd import parse_etcd_key
from tests.conformance.systems.kubernetes.logs.cluster_logs import story
from tests.recorded import TESTDATA, read_expected
from tests.sampling import sample

GIVEN = TESTDATA / "kubernetes"
QUICK = ("small", "restore_nobump", "restore_bump", "f1_partition_v036", "kcm_zombie")


def pod(version: int, node: str = "", **metadata: Any) -> dict[str, Any]:
    metadata = {"name": "web", "namespace": "shop", "uid": "u", "resourceVersion": str(version), **metadata}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {"nodeName": node}}


def printed(*objects: dict[str, Any]) -> str:
    """Objects as `kubectl get -w -o json` prints them."""
    return "".join(json.dumps(each, indent=4) + "\n" for each in objects)


def sent(*objects: dict[str, Any]) -> str:
    """Objects as an API server sends them."""
    return "".join(json.dumps({"type": "MODIFIED", "object": each}) + "\n" for each in objects)


@pytest.mark.parametrize("write", [printed, sent])
def test_a_watch_ends_at_the_first_violation(write: Any) -> None:
    program = Path(sys.executable).with_name("kubeproof")
    with subprocess.Popen([program, "check", "-", "--json"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdin
        assert process.stdout
        process.stdin.write(write(pod(5), pod(6, "node-1"), pod(9, "node-2")))
        process.stdin.flush()  # and nothing closes it
        result = json.loads(process.stdout.readline())
    assert (result["property"], result["events"], process.returncode) == ("bind_once", 3, 1)


def test_an_object_that_kubectl_prints_for_the_last_time(tmp_path: Path) -> None:
    """kubectl does not print that an object was deleted, but shows it once more, with another version."""
    gone = {"deletionTimestamp": "2026-01-01T00:00:00Z", "deletionGracePeriodSeconds": 0}
    (tmp_path / "pods").write_text(printed(pod(5), pod(6, "a", **gone), pod(7, "a", **gone), pod(8, "b", uid="v")))
    assert check_file(str(tmp_path / "pods"), None, Limits()).verdict is Verdict.HOLDS


def test_files_are_merged(tmp_path: Path) -> None:
    story().save(tmp_path)
    result = check_merged([str(tmp_path / "audit.log"), str(tmp_path / "watches.ndjson")], None, Limits())
    assert (result.verdict, result.details["properties"]["watch_reliable"]) == (Verdict.HOLDS, "holds")


@pytest.mark.parametrize(
    ("change", "verdict", "message"),
    [
        (lambda text: text[:-100], Verdict.HOLDS, "audit.log: the last line is truncated and was skipped"),
        (lambda text: text[200:], Verdict.HOLDS, "audit.log: line 1 is incomplete and skipped"),
        (
            lambda text: text.replace("\n", "\n" + text[:300] + "\n", 2),
            Verdict.UNKNOWN,
            "2 lines look like events, but were not read, first line 2 of",
        ),
        (lambda text: text.replace('"uid": "uid-pods', '"uid": 7, "x": "', 1), Verdict.INVALID, "responseObject.metadata.uid"),
        (lambda text: "kube-apiserver " + text.replace("\n", "\nsome text\n"), Verdict.HOLDS, ""),
    ],
)
def test_damaged_logs(tmp_path: Path, change: Any, verdict: Verdict, message: str) -> None:
    path = story().save(tmp_path) / "audit.log"
    path.write_text(change(path.read_text()))
    result = check_file(str(path), None, Limits())
    assert result.verdict is verdict
    assert message in result.message


@pytest.mark.parametrize(("cut", "verdict"), [(lambda line: line[:-50], Verdict.UNKNOWN), (lambda _: "", Verdict.VIOLATED)])
def test_a_watch_that_lacks_an_event(tmp_path: Path, cut: Any, verdict: Verdict) -> None:
    """Nobody knows of which stream an incomplete line was. If there is none, the watch has not shown the change."""
    path = story().save(tmp_path) / "watches.ndjson"
    lines = path.read_text().splitlines()
    at = next(at for at, line in enumerate(lines) if "a2/pods" in line and "MODIFIED" in line)
    path.write_text("\n".join([*lines[:at], cut(lines[at]), *lines[at + 1 :], ""]))
    assert check_file(str(tmp_path), None, Limits()).verdict is verdict


@pytest.mark.parametrize(
    ("key", "object_"),
    [
        ("/registry/pods/shop/web", ("pods", "shop/web")),
        ("/registry/minions/node-1", ("nodes", "/node-1")),
        ("/registry/services/specs/shop/web", ("services", "shop/web")),
        ("/registry/apiregistration.k8s.io/apiservices/v1.apps", ("apiservices", "/v1.apps")),
        ("/registry/example.com/pods/shop/web", ("pods.example.com", "shop/web")),
    ],
)
def test_keys_of_etcd(key: str, object_: tuple[str, str]) -> None:
    assert parse_etcd_key(key) == object_


@pytest.mark.parametrize(("uid", "fields"), [(b"u", []), (b"v", ["metadata.uid"])])
@pytest.mark.parametrize(
    ("part", "form"),
    [
        (b'{"metadata":{"uid":"%s"},"spec":{}}', "v1"),
        (b'{"kind":"PartialObjectMetadata","apiVersion":"meta.k8s.io/v1","metadata":{"uid":"%s"}}', PARTIAL),
    ],
)
def test_an_item_or_metadata_is_compared_with_its_object(part: bytes, form: str, uid: bytes, fields: list[str]) -> None:
    whole = b'{"kind":"Pod","apiVersion":"v1","metadata":{"uid":"u"},"spec":{}}'
    assert [each.field for each in compare(whole, "v1", part % uid, form)] == fields
    assert [each.field for each in compare(part % uid, form, whole, "v1")] == fields


def test_order_of_facts_that_exceed_the_memory() -> None:
    ordered = ExternalSorter[Listing]("at", in_memory=60 * FACTS_PER_BATCH)
    facts = [Listing(number * 7919 % 700, number, "pods", None) for number in range(10 * FACTS_PER_BATCH)]
    for begin in range(0, len(facts), 500):
        ordered.add(facts[begin : begin + 500])
    assert [fact for block in ordered for fact in block] == sorted(facts, key=lambda fact: fact.at)


def table() -> dict[str, dict[str, str]]:
    """The expected verdicts of each recorded run, by property."""
    rows: dict[str, dict[str, str]] = {}
    for path, verdict, property_, *_ in read_expected(GIVEN):
        if path in QUICK or path.startswith("edited"):
            rows.setdefault(path, {})[property_.partition(" ")[0]] = verdict
    return rows


@pytest.mark.parametrize("run", sample(table(), table().keys() - {"restore_bump", "kcm_zombie"}))
def test_recorded_clusters(run: str) -> None:
    def list_violated(**options: Any) -> list[str]:
        result = check_file(str(GIVEN / run), None, Limits(), **options)
        return [name for name, verdict in result.details["properties"].items() if verdict == "violated"]

    expected = [name for name, verdict in table()[run].items() if verdict == "reject"]
    if run.startswith("edited") and expected:
        # An edited line may also break later properties, so the costly comparison with the reference would prove nothing.
        assert list_violated(custom_controllers=["all"])[:1] == expected
    else:
        assert sorted(list_violated()) == sorted(expected)
