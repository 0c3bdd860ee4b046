"""`kubeproof record kubernetes` against a server that fails, and what `kubeproof check` makes of the recording."""

import json
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import msgspec
import pytest

from kubeproof.conformance.record.kubernetes import stream as streams
from kubeproof.conformance.record.kubernetes import watches
from kubeproof.conformance.record.kubernetes.client import Client
from kubeproof.conformance.record.kubernetes.kubeconfig import read_kubeconfig
from kubeproof.conformance.record.kubernetes.stream import Stream
from kubeproof.conformance.record.kubernetes.watches import PATHS, record
from kubeproof.conformance.run.results.result import InvalidInput
from tests import commands
from tests.conformance.record.api_server import Exchange, Step, api_server, event, kubeconfig, pod

CONTAINER = {"name": "c", "image": "web:1", "env": [{"name": "PASSWORD", "value": "secret"}], "args": ["secret"]}
WEB = pod("web", 5, containers=[CONTAINER])
WEB["metadata"]["annotations"] = {"kubectl.kubernetes.io/last-applied-configuration": "secret"}


@pytest.fixture(autouse=True)
def impatient(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(streams, "FIRST_WAIT_S", 0.001)


def listing(it: Exchange) -> None:
    it.page([WEB], 10)


def sending(*lines: bytes) -> Step:
    return lambda it: it.respond(200, b"".join(lines))


def followed(folder: Path, *script: Step, all_fields: bool = False, path: str = "/api/v1/pods") -> list[str]:
    """Record pods to the end of a script, into `out`. Returns what each request has asked for."""
    lines = []

    def write(kind: str, fields: Mapping[str, Any]) -> None:
        line = {"kind": kind, "stream": "a/pods", "t": streams.format_now(), **fields}
        lines.append(msgspec.json.encode(line) + b"\n")

    with api_server(*script) as server:
        access = read_kubeconfig(kubeconfig(folder, a={"server": server.url}))
        stream = Stream(Client(access), path, write, all_fields=all_fields)
        server.scripted = path.rpartition("/")[2]
        server.then = lambda _: stream.stop()
        stream.run(None)
    (folder / "out").mkdir()
    (folder / "out/watch").write_bytes(b"".join(lines))
    queries = [each.query for each in server.requests]
    return [f"watch {each['resourceVersion']}" if "watch" in each else f"list {each.get('continue', '')}" for each in queries]


def checked(folder: Path, *options: str) -> dict[str, Any]:
    result: dict[str, Any] = json.loads(commands.run(["check", str(folder / "out"), "--json", *options]).stdout)
    return result


@pytest.mark.parametrize(
    ("failure", "then"),
    [
        (sending(event("MODIFIED", pod("web", 11)), event("MODIFIED", pod("web", 12))[:30]), "watch 11"),
        (sending(event("BOOKMARK", {"metadata": {"resourceVersion": "20"}})), "watch 20"),
        (sending(b"<html>\n"), "watch 10"),
        (sending(event("ERROR", {"code": 500})), "watch 10"),
        (lambda it: it.respond(502, b"Bad Gateway"), "watch 10"),
        (lambda it: it.respond(302, b"", Location="/api/v1/pods"), "watch 10"),
        (lambda _: None, "watch 10"),
        (sending(event("ERROR", {"code": 410})), "list "),
        (lambda it: it.reject(410), "list "),
        (lambda it: it.reject(504, "Timeout: Too large resource version: 10, current: 3"), "list "),
        (sending(event("MODIFIED", {})), "list "),
    ],
)
def test_a_watch_goes_on_after_a_failure(tmp_path: Path, failure: Step, then: str) -> None:
    assert followed(tmp_path, lambda it: it.page([WEB, pod("db", 6)], 10), failure) == ["list ", "watch 10", then]
    assert checked(tmp_path)["verdict"] == "holds"


@pytest.mark.parametrize("resource", ["leases", "pods"])
def test_only_a_lease_keeps_its_strategy(tmp_path: Path, resource: str) -> None:
    value = WEB | {"spec": {"strategy": "OldestEmulationVersion"}}
    followed(tmp_path, lambda it: it.page([value], 10), path=PATHS[resource])
    assert ("OldestEmulationVersion" in (tmp_path / "out/watch").read_text()) == (resource == "leases")


def test_a_server_that_has_restarted_may_deny_a_request(tmp_path: Path) -> None:
    assert followed(tmp_path, listing, sending(), lambda it: it.reject(403)) == ["list ", *["watch 10"] * 3]


def test_the_client_waits_as_long_as_the_server_asks(tmp_path: Path) -> None:
    begun = time.monotonic()
    assert followed(tmp_path, lambda it: it.reject(429, Retry_After="1")) == ["list ", "list "]
    assert time.monotonic() - begun >= 1


def test_pages_are_one_list(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(streams, "LINE_BYTES", 1)
    asked = followed(
        tmp_path,
        lambda it: it.page([pod("gone", 3)], 4, "old"),
        lambda it: it.reject(410),
        lambda it: it.page([pod("a", 5), pod("b", 6)], 10, "next"),
        lambda it: it.reject(429),
        lambda it: it.page([pod("c", 7)], 10),
        sending(event("MODIFIED", pod("a", 11))),
    )
    assert asked == ["list ", "list old", "list ", "list next", "list next", "watch 10", "watch 11"]
    three = "--always", 'three=objects("pods").size() == 3'
    assert checked(tmp_path, *three)["verdict"] == "holds"
    file = tmp_path / "out/watch"
    file.write_text("".join(line for line in file.read_text().splitlines(True) if '"uid-b"' not in line))
    assert checked(tmp_path, *three)["verdict"] == "unknown", "a list that lacks a page is not complete"


@pytest.mark.parametrize(("node", "verdict"), [({}, "holds"), ({"nodeName": "n"}, "violated")])
def test_only_the_kept_fields_are_compared_with_other_logs(tmp_path: Path, node: dict[str, str], verdict: str) -> None:
    followed(tmp_path, listing)
    assert "secret" not in (tmp_path / "out/watch").read_text()
    (tmp_path / "out/other").write_bytes(event("ADDED", WEB | {"spec": WEB["spec"] | node}))
    assert checked(tmp_path)["verdict"] == verdict


@pytest.mark.parametrize(
    ("expression", "all_fields", "verdict"),
    [
        ('p.spec.containers.all(c, c.image.contains("@sha256:"))', False, "violated"),
        ("p.spec.containers.all(c, !has(c.env))", False, "unknown"),
        ("p.spec.containers.all(c, c.?env.orValue([]).size() == 0)", False, "unknown"),
        ('!("annotations" in p.metadata)', False, "unknown"),
        ("p.spec.containers.all(c, !has(c.env))", True, "violated"),
    ],
)
def test_invariants_about_other_fields_are_unknown(tmp_path: Path, expression: str, all_fields: bool, verdict: str) -> None:
    followed(tmp_path, listing, all_fields=all_fields)
    assert checked(tmp_path, "--always", f'mine=objects("pods").all(p, {expression})')["verdict"] == verdict


def test_a_whole_cluster_has_more_kinds_and_an_end(tmp_path: Path) -> None:
    with api_server(lambda it: it.page([WEB], "opaque")) as server:
        record(kubeconfig(tmp_path, a={"server": server.url}), str(tmp_path), 0, whole_cluster=True)
    lines = [json.loads(line) for line in (tmp_path / "watch-a.ndjson").read_text().splitlines()]
    lists = {line["stream"]: line["items"] for line in lines if line["kind"] == "LIST"}
    assert lists["a/pods"][0]["spec"] == WEB["spec"]
    assert lists["a/jobs"] == []
    assert lines[-1]["kind"] == "END"


def test_watches_that_end_immediately_get_a_warning(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(streams, "BRIEF_S", 600)
    monkeypatch.setattr(watches, "PATHS", {"pods": PATHS["pods"]})
    run = Stream.run

    def run_script(stream: Stream, end: float | None) -> None:
        server.then = lambda _: stream.stop()
        run(stream, end)

    monkeypatch.setattr(Stream, "run", run_script)
    with api_server(listing, sending(), sending()) as server:
        done = record(kubeconfig(tmp_path, a={"server": server.url}), str(tmp_path), None)
    assert done.gaps[-1] == "a: each watch ends immediately, so no change is recorded of pods"


def test_missing_rights_name_the_resource(tmp_path: Path) -> None:
    with api_server(listing) as server:
        server.codes = {"nodes": 403, "endpointslices": 404}
        with pytest.raises(InvalidInput, match=r"may not read nodes \(status 403\)"):
            record(kubeconfig(tmp_path, a={"server": server.url}), str(tmp_path / "out"), None)


def test_other_contexts_are_contacted_only_when_named_and_of_the_same_cluster(tmp_path: Path) -> None:
    with api_server() as one, api_server() as two:
        path, out = kubeconfig(tmp_path, **{"a/1": {"server": one.url}, "a:1": {"server": two.url}}), str(tmp_path / "out")
        assert (record(path, out, 0).servers, two.requests) == (("a/1",), [])
        assert record(path, out, 0, ["a/1", "a:1"]).servers == ("a/1", "a:1")
        two.uid = "cluster-2"
        with pytest.raises(InvalidInput, match="a/1 and a:1 are different clusters"):
            record(path, out, 0, ["a/1", "a:1"])
