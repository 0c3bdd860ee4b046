"""Recordings as logs and tools leave them: the verdict is that of the recording, and half an event is never passed over."""

import bz2
import gzip
import io
import json
import lzma
import zipfile
from collections.abc import Callable, Sequence
from compression import zstd
from pathlib import Path

import pytest

from kubeproof.conformance.run.results.verdict import Verdict
from tests.conformance.systems.raft.trace.samples import BAD, check_bytes, run_lines, trace_lines
from tests.sampling import sample

pytestmark = pytest.mark.fast


Lines = Sequence[bytes]
TIME = "2026-01-02T03:04:05.678901234Z"


def objects(lines: Lines, **fields: Callable[[str], object]) -> bytes:
    """One JSON object a line, each field made from the line."""
    made = ({name: make(line.decode()) for name, make in fields.items()} for line in lines)
    return b"".join(json.dumps(each).encode() + b"\n" for each in made)


def before(text: str) -> Callable[[Lines], bytes]:
    return lambda lines: b"".join(text.encode() + line for line in lines)


def text_between(lines: Lines) -> bytes:
    """The output of a test; some of it has objects, too."""
    text = b"""=== RUN   TestCluster
    cluster_test.go:88: waiting for {Term:1 Vote:2}

{
  "pretty": "printed",
  "inner": [
  ]
}
"""
    return text + b"".join(line + text * (number % 7 == 0) for number, line in enumerate(lines)) + b"PASS"


def in_pieces(size: int) -> Callable[[Lines], bytes]:
    """Lines of a container runtime that splits long ones, with those of another stream among them."""

    def made(lines: Lines) -> bytes:
        out = []
        for line in lines:
            text = line.decode().rstrip("\n")
            while len(text) > size:
                out += [f"{TIME} stdout P {text[:size]}\n", f"{TIME} stderr F a warning\n"]
                text = text[size:]
            out.append(f"{TIME} stdout F {text}\n")
        return "".join(out).encode()

    return made


def docker_in_pieces(lines: Lines) -> bytes:
    pieces = [line[at : at + 250] for line in lines for at in range(0, len(line), 250)]
    return objects(pieces, log=str, stream=lambda _: "stdout", time=lambda _: TIME)


LOGS: dict[str, Callable[[Lines], bytes]] = {
    "github": before(f"{TIME} "),
    "gitlab": before(f"{TIME} 01O "),
    "kubectl": before(f"[pod/etcd-0/etcd] {TIME} "),
    "compose": before("etcd-1  | "),
    "syslog": before("Jan 02 03:04:05 host etcd[12]: "),
    "grep": before("etcd.log:17:"),
    "colours": lambda lines: b"".join(b"\x1b[36m" + line.rstrip() + b"\x1b[0m\n" for line in lines),
    "marks": before("\ufeff"),
    "text": text_between,
    "cri": before(f"{TIME} stdout F "),
    "cri in pieces": in_pieces(250),
    "docker": lambda lines: objects(lines, log=str, stream=lambda _: "stdout", time=lambda _: TIME),
    "docker in pieces": docker_in_pieces,
    "journal": lambda lines: objects(lines, PRIORITY=lambda _: "6", MESSAGE=str.rstrip),
    "go test": lambda lines: objects(lines, Time=lambda _: TIME, Action=lambda _: "output", Test=lambda _: "T", Output=str),
}


def in_zip(*names: str) -> Callable[[bytes], bytes]:
    def packed(data: bytes) -> bytes:
        file = io.BytesIO()
        with zipfile.ZipFile(file, "w", zipfile.ZIP_DEFLATED) as archive:
            for name in names:
                archive.writestr(name, data)
        return file.getvalue()

    return packed


PACKED: dict[str, Callable[[bytes], bytes]] = {
    "gzip": gzip.compress,
    "xz": lzma.compress,
    "bzip2": bz2.compress,
    "zstd": zstd.compress,
    "zip": in_zip("trace.ndjson"),
    "gzip in zip": lambda data: in_zip("trace.ndjson.gz")(gzip.compress(data)),
}
ENCODINGS = ["utf-8", "utf-16-le", "utf-16-be"]


@pytest.fixture(params=[run_lines, trace_lines], ids=["run", "etcd-raft"])
def good(request: pytest.FixtureRequest) -> Lines:
    lines: Lines = request.param()
    return lines


# ---- logs


@pytest.mark.parametrize("log", LOGS.values(), ids=LOGS)
def test_a_log_of_a_good_run(tmp_path: Path, log: Callable[[Lines], bytes], good: Lines) -> None:
    result = check_bytes(tmp_path, log(good))
    assert (result.verdict, result.message, result.details["events"]) == (Verdict.HOLDS, "", 200)


@pytest.mark.parametrize("log", LOGS.values(), ids=LOGS)
def test_a_log_of_a_bad_run(tmp_path: Path, log: Callable[[Lines], bytes]) -> None:
    expected = check_bytes(tmp_path, BAD.read_bytes())
    logged = log(BAD.read_bytes().splitlines(keepends=True))
    result = check_bytes(tmp_path, logged)
    assert (result.verdict, result.property) == (Verdict.VIOLATED, expected.property)
    assert result.details["events"] == expected.details["events"]
    line = int(str(result.details["line"]))
    assert b"become_follower" in logged.split(b"\n")[line - 1]


@pytest.mark.parametrize("log", LOGS.values(), ids=LOGS)
@pytest.mark.parametrize("kept", sample([1, 2, 20, -10, -2], [1, 20, -2]))
@pytest.mark.parametrize("end", [b"", b"\n"], ids=["joined", "alone"])
@pytest.mark.long
def test_half_an_event_is_invalid(tmp_path: Path, log: Callable[[Lines], bytes], good: Lines, kept: int, end: bytes) -> None:
    """The writer was killed and started again on the same file."""
    if end and kept == 1 and log in (text_between, docker_in_pieces, LOGS["cri in pieces"]):
        pytest.skip("a lone { may begin an object that is printed on many lines, if no other object follows")
    half = good[100][:kept]
    rest = [half + end, good[101]] if end else [half + good[101]]
    result = check_bytes(tmp_path, log([*good[:100], *rest, *good[102:]]))
    assert result.verdict is Verdict.INVALID
    assert result.details["line"] is not None


@pytest.mark.parametrize("log", LOGS.values(), ids=LOGS)
def test_the_rest_of_an_event_is_invalid(tmp_path: Path, log: Callable[[Lines], bytes], good: Lines) -> None:
    for lost in (5, 40, len(good[100]) - 4):
        result = check_bytes(tmp_path, log([*good[:100], good[100][lost:], *good[101:]]))
        assert result.verdict is Verdict.INVALID


# ---- files


@pytest.mark.parametrize("pack", PACKED.values(), ids=PACKED)
def test_packed(tmp_path: Path, pack: Callable[[bytes], bytes], good: Lines) -> None:
    packed = pack(b"".join(good))
    assert check_bytes(tmp_path, packed).details["events"] == 200
    result = check_bytes(tmp_path, packed[: len(packed) * 2 // 3])
    assert result.verdict is Verdict.INVALID
    assert "expected whole" in result.message


def test_archives_that_are_not_one_recording(tmp_path: Path) -> None:
    for data, what in (
        (in_zip("a", "b")(b"{}"), "got an archive that has none: name one of its files"),
        (in_zip("a")(in_zip("b")(b"{}")), "got '{}'"),
        (bytes(257) + b"ustar" + bytes(250), "expected whole tar data"),
    ):
        assert what in check_bytes(tmp_path, data).message


@pytest.mark.parametrize("encoding", ENCODINGS)
def test_the_byte_order_mark_tells_the_encoding(tmp_path: Path, encoding: str, good: Lines) -> None:
    text = "\ufeff" + b"".join(good).decode().replace("\n", "\r\n")
    assert check_bytes(tmp_path, text.encode(encoding)).details["events"] == 200


@pytest.mark.long
def test_objects_on_many_lines_or_in_an_array(tmp_path: Path, good: Lines) -> None:
    records = [json.loads(line) for line in good]
    for text in ("\n".join(json.dumps(each, indent=2) for each in records), json.dumps(records), json.dumps(records, indent=1)):
        result = check_bytes(tmp_path, text.encode())
        assert result.verdict is Verdict.INVALID
        assert "expected one JSON object a line" in result.message
