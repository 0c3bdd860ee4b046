"""Every documented bug is found after its pinned number of states, and nothing is found without it."""

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios import track_record

pytestmark = pytest.mark.long

BUGS = track_record.load_bugs()


@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")  # PySyncObj's journal leaves a file open.
@pytest.mark.parametrize("id_", BUGS)
def test_a_bug_is_found_with_a_silent_control(id_, tmp_path, monkeypatch):
    if reason := track_record.find_skip_reason(BUGS[id_]):
        pytest.skip(reason)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    result = track_record.check_bug(id_, Limits())
    assert (result.verdict, result.message) == ("holds", "")
    assert BUGS[id_].get_pinned_count() in (None, result.details["states"])
