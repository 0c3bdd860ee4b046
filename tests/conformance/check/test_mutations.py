"""Every reader of outside input gets damaged copies of good files. It returns a verdict or InvalidInput, never another error."""

import gzip
import time
from collections.abc import Callable
from pathlib import Path
from random import Random

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.commands.configuration import read_project
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.conformance.schedule.placement import place
from kubeproof.conformance.systems.raft.interaction import run_file
from tests.recorded import EXTERNAL, TESTDATA, skip_without
from tests.timing import TIMEOUT_S

pytestmark = pytest.mark.fast


COUNTS = [pytest.param(25, id="few"), pytest.param(7_000, id="many", marks=pytest.mark.slow)]
"""The number of damaged copies of each file. Many are 10^5 for all files together, which take 40 minutes."""
SIZE_MAX = 40_000
ROOT = Path(__file__).parents[3]
VALUES = [
    b"null",
    b"-1",
    b"1e999",
    b"NaN",
    b"9" * 40,
    b'""',
    b"[]",
    b"{}",
    b"true",
    b'"\\ud800"',
    b"\xff",
    b'"\\u0000"',
    b"0x1f",
    b"- ",
]

RECORDINGS = [
    ROOT / "traces/bad-vote-not-stored.ndjson",
    TESTDATA / "etcd-raft/traces",
    TESTDATA / "etcd/answers",
    TESTDATA / "kubernetes-answers/api",
    TESTDATA / "kubernetes-answers/controllers",
    TESTDATA / "kubernetes-answers/scheduler",
    TESTDATA / "kubernetes/small",
]
EXTERNAL_RECORDINGS = [
    pytest.param(EXTERNAL / name, marks=skip_without(name))
    for name in ("histories/jepsen-etcd", "histories/kv", "kubernetes-answers/storage")
]


def sample(path: Path) -> bytes:
    """The beginning of a file, or of the smallest one in a folder."""
    if path.is_dir():
        files = [file for file in path.iterdir() if file.is_file() and file.suffix not in (".tsv", ".md")]
        path = min(files, key=lambda file: (file.stat().st_size < 1000, file.stat().st_size))
    with gzip.open(path) if path.suffix == ".gz" else path.open("rb") as file:
        return file.read(SIZE_MAX)


def mutated(data: bytes, random: Random) -> bytes:
    """Change one place, or a few."""
    for _ in range(random.choice((1, 1, 1, 3))):
        begin, length = random.randrange(len(data) or 1), random.choice((1, 1, 8, 200))
        match random.randrange(7):
            case 0:
                data = data[:begin]
            case 1:
                data = data[:begin] + random.randbytes(length) + data[begin + length :]
            case 2:
                data = data[:begin] + data[begin + length :]
            case 3:
                data = data[:begin] + data[begin : begin + length] * random.choice((2, 2, 300)) + data[begin + length :]
            case 4:
                lines = data.splitlines(keepends=True) or [b""]
                random.shuffle(lines) if random.random() < 0.2 else lines.insert(
                    random.randrange(len(lines)), random.choice(lines)
                )
                data = b"".join(lines)
            case _:
                spots = [place for place, byte in enumerate(data) if byte in b":,"] or [0]
                begin = random.choice(spots) + 1
                end = min((place for mark in b",}]\n" if (place := data.find(mark, begin)) >= 0), default=len(data))
                data = data[:begin] + random.choice(VALUES) + data[end:]
    return data


def judge(read: Callable[[str], object], data: bytes, path: Path, count: int) -> None:
    random = Random(count)
    for number in range(count):
        path.write_bytes(mutated(data, random))
        begun = time.process_time()
        try:
            read(str(path))
        except InvalidInput, LimitReached:
            pass
        except Exception as error:
            raise AssertionError(f"mutation {number}: {type(error).__name__}: {error}") from error
        assert time.process_time() - begun < TIMEOUT_S, f"mutation {number} hangs in spite of the time limit"


@pytest.mark.parametrize("count", COUNTS)
@pytest.mark.parametrize("source", RECORDINGS + EXTERNAL_RECORDINGS, ids=lambda path: path.name)
@pytest.mark.long
def test_recordings(source: Path, count: int, tmp_path: Path) -> None:
    judge(lambda path: check_file(path, None, Limits(10)), sample(source), tmp_path / "file", count)


SCENARIO = b"""
system: cluster
node: pysyncobj-0.3.17
size: {members: 3, terms: 2, messages: 4}
expected: violated
property: election_safety
leaves_out: [log_matching]
distinct:
  - {size: {members: 2}, states: 21}
"""
TABLE = b'[tool.kubeproof]\ncheck = ["a", "b*"]\nnodes = [{command = "x", scenarios = ["y"]}]\n'


@pytest.mark.parametrize("count", COUNTS)
@pytest.mark.parametrize(
    ("name", "data", "read"),
    [
        ("scenario.yaml", SCENARIO, load),
        ("pyproject.toml", TABLE, lambda path: read_project(Path(path).parent)),
        (
            "cluster.yaml",
            (ROOT / "docs/examples/cluster.yaml").read_bytes(),
            lambda path: place([path], "default/batch", None, Limits(), None),
        ),
        (
            "pod.yaml",
            (ROOT / "docs/examples/web.yaml").read_bytes(),
            lambda path: place([str(ROOT / "docs/examples/cluster.yaml")], path, None, Limits(), None),
        ),
        ("campaign.txt", sample(ROOT / "conformance/systems/raft/interaction/testdata"), lambda path: run_file(path, Limits(10))),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_other_files(name: str, data: bytes, read: Callable[[str], object], count: int, tmp_path: Path) -> None:
    judge(read, data, tmp_path / name, count)
