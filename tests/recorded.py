"""Where the tests find recordings that are too large for the repository."""

import os
from collections.abc import Iterable
from pathlib import Path

import pytest

VARIABLE = "KUBEPROOF_TESTDATA"
TESTDATA = Path(os.environ.get(VARIABLE) or Path(__file__).parents[2] / "shared" / "testdata").absolute()
MISSING = f"no recordings at {TESTDATA}: set {VARIABLE} (tests/README.md)"

needs_recordings = pytest.mark.skipif(not TESTDATA.is_dir(), reason=MISSING)


def list_recorded(cases: Iterable) -> list:
    """Return the cases that were found in the recordings as parameters. Without recordings, one skipped case stands for them."""
    return list(cases) or [pytest.param(None, id="recordings", marks=pytest.mark.skip(reason=MISSING))]


def read_expected(folder: Path) -> list[list[str]]:
    """Return the rows of a folder's table of verdicts, or none if it is missing."""
    table = folder / "EXPECTED.tsv"
    if not table.exists():
        return []
    return [line.split("\t") for line in table.read_text().splitlines()[1:]]
