"""Our scenarios, and the files of etcd-io/raft when they are beside the project."""

from pathlib import Path

import pytest

from tests.recorded import EXTERNAL, skip_without

ROOT = Path(__file__).parents[5]
SCENARIOS = sorted((ROOT / "conformance/systems/raft/interaction/testdata").glob("*.txt"))
GIVEN = EXTERNAL / "etcd-raft"
GIVEN_FILES = sorted(path for suite in ("interaction", "confchange", "quorum") for path in (GIVEN / suite).glob("*.txt"))
FILES = [*SCENARIOS, *GIVEN_FILES]
if not GIVEN_FILES:
    FILES.append(pytest.param(GIVEN / "interaction", marks=skip_without("etcd-raft/interaction")))


def name(path: Path) -> str:
    return f"{path.parent.name}/{path.stem}"
