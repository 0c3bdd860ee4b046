"""Where the tests find recordings that are too large for the repository."""

import os
from pathlib import Path

import pytest

VARIABLE = "KUBEPROOF_TESTDATA"
TESTDATA = Path(os.environ.get(VARIABLE) or Path(__file__).parents[2] / "shared" / "testdata").absolute()
MISSING = f"no recordings at {TESTDATA}: all tests that read them are left out. {VARIABLE} names another folder"

needs_recordings = pytest.mark.skipif(not TESTDATA.is_dir(), reason=MISSING)
