"""`kubeproof serve --data`: whatever a server that is killed leaves on disk, the next one has all that was answered."""

import errno
import json
import os
import resource
from pathlib import Path
from random import Random
from typing import Any

import pytest

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.serve.handler import Clock, Handler
from kubeproof.conformance.serve.journal import FILE, Journal
from kubeproof.conformance.serve.recording import Recording
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.run_events import Options
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.messages import Request
from tests.conformance.serve.server import served
from tests.timing import TIMEOUT_S

MAPS = "/api/v1/namespaces/default/configmaps"


def opened(folder: Path) -> tuple[Journal, Alone]:
    journal = Journal(str(folder))
    return journal, Alone(lambda: "2026-01-01T00:00:00Z", Random(1), journal.store)


def objects(server: Alone) -> Any:
    return server.handle(Request("GET", MAPS)).body["items"]


def test_a_kill_at_any_moment(tmp_path: Path) -> None:
    """The file is cut where a killed server may have stopped writing."""
    journal, server = opened(tmp_path)
    journal.sync()
    file, answered = tmp_path / FILE, []
    bodies = [json.dumps({"metadata": {"name": f"m{number}"}, "data": {"text": "\n\u00e9" * number}}) for number in range(4)]
    requests = [Request("POST", MAPS, body=body.encode()) for body in bodies]
    for number, request in enumerate([*requests, Request("DELETE", f"{MAPS}/m1"), *requests[1:]]):
        server.handle(request)
        journal.sync()
        answered.append((file.stat().st_size, objects(server)))
        if number % 3 == 2:
            server.compact()
    journal.close()
    content = file.read_bytes()
    ends = [size for size, _ in answered]
    for cut in {*range(ends[0], len(content), 97), *ends, *[end - short for end in ends[1:] for short in (1, 2)]}:
        file.write_bytes(content[:cut])
        journal, again = opened(tmp_path)
        assert objects(again) == next(state for size, state in reversed(answered) if size - 1 <= cut), (
            "a commit needs no line end"
        )
        journal.close()


def test_data_that_cannot_be_used(tmp_path: Path) -> None:
    journal = Journal(str(tmp_path))
    with pytest.raises(InvalidInput, match="is used by another server"):
        Journal(str(tmp_path))
    journal.close()
    file = tmp_path / FILE
    file.write_bytes(b"rubbish\n" + file.read_bytes())
    with pytest.raises(InvalidInput, match="1: expected a commit of a store"):
        Journal(str(tmp_path))
    assert file.read_bytes().startswith(b"rubbish\n"), "it is not replaced"


def creation(name: str) -> Request:
    return Request("POST", MAPS, body=json.dumps({"metadata": {"name": name}}).encode())


def names(folder: Path) -> list[str]:
    journal, server = opened(folder)
    journal.close()
    return [each["metadata"]["name"] for each in objects(server)]


def handling(folder: Path) -> tuple[Journal, Handler]:
    journal, server = opened(folder)
    journal.sync()
    return journal, Handler(server, Clock(lambda: ""), journal.sync, Recording(None, Options(seed=1, time="")))


def test_short_writes_are_completed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    journal, handler = handling(tmp_path)
    write = os.write
    with monkeypatch.context() as patched:
        patched.setattr(os, "write", lambda file, content: write(file, content[:100]))
        assert handler.handle(creation("a"))[1].code == 201
    journal.close()
    assert names(tmp_path) == ["a"]


@pytest.mark.parametrize("call", ["write", "fsync"])
def test_a_write_that_is_not_saved_is_never_visible(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, call: str) -> None:
    journal, handler = handling(tmp_path)
    assert handler.handle(creation("saved"))[1].code == 201
    number, watching = handler.handle(Request.to("GET", f"{MAPS}?watch=1"))
    assert len(handler.take_events(number, watching.body)) == 1

    def fail(*_: object) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    with monkeypatch.context() as patched:
        patched.setattr(os, call, fail)
        assert handler.handle(creation("rejected"))[1].code == 500
    assert [handler.handle(each)[1].code for each in (Request("GET", f"{MAPS}/rejected"), creation("later"))] == [500, 500]
    assert handler.take_events(number, watching.body) == []
    with pytest.raises(InvalidInput, match="No space left on device"):
        handler.require_intact()
    journal.close()
    assert names(tmp_path) == ["saved"]


@pytest.mark.long
@pytest.mark.skipif(not hasattr(resource, "prlimit"), reason="needs Linux")
@pytest.mark.parametrize("option", ["--data", "--out"])
def test_a_server_with_a_full_disk_exits(tmp_path: Path, option: str) -> None:
    with served(tmp_path, "--api-only", option, str(tmp_path / "full")) as server, server.client() as client:
        resource.prlimit(server.process.pid, resource.RLIMIT_FSIZE, (50_000, 50_000))
        assert server.send(client, "POST", MAPS, {"metadata": {"name": "large"}, "data": {"a": "x" * 60_000}})[0] == 500
        assert server.process.wait(TIMEOUT_S) == 3
        assert server.process.stderr
        (line,) = server.process.stderr.read().splitlines()
        assert f"{option}: cannot write" in line


@pytest.mark.parametrize(("kept", "expected"), [(1, "acd"), (4, "acd"), (200, "acd"), (-2, "acd"), (-1, "abcd")])
@pytest.mark.parametrize("then", [None, "PUT", "DELETE"])
def test_a_file_that_an_earlier_version_has_torn(tmp_path: Path, kept: int, expected: str, then: str | None) -> None:
    """It has written only the first bytes of the commit that creates b, and went on in the same line."""
    journal, handler = handling(tmp_path)
    for name in "abcd":
        handler.handle(creation(name))
    lines = (tmp_path / FILE).read_bytes().splitlines(keepends=True)
    if then:
        body = b'{"metadata": {"name": "b"}, "data": {"a": "1"}}' if then == "PUT" else b""
        assert handler.handle(Request(then, f"{MAPS}/b", body=body))[1].code == 200
    journal.close()
    content = (tmp_path / FILE).read_bytes()
    (tmp_path / FILE).write_bytes(content.replace(lines[-3], lines[-3][:kept]))
    for _ in range(2):
        assert "".join(names(tmp_path)) == {None: expected, "PUT": "abcd", "DELETE": "acd"}[then]


def test_a_damaged_commit_is_not_skipped(tmp_path: Path) -> None:
    journal, handler = handling(tmp_path)
    handler.handle(creation("a"))
    journal.close()
    file = tmp_path / FILE
    file.write_bytes(file.read_bytes()[:-20] + b"\n")
    with pytest.raises(InvalidInput, match="3: expected a commit of a store"):
        Journal(str(tmp_path))
