"""Windows gets one line, and its pytest keeps working."""

import subprocess
import sys

import pytest

from kubeproof.conformance.run.process.platforms import UNSUPPORTED

pytestmark = pytest.mark.fast


WITHOUT_POSIX = "import sys; sys.modules.update(resource=None, fcntl=None); "


def test_the_command_names_the_supported_systems():
    script = WITHOUT_POSIX + "from kubeproof.conformance.cli import main; main()"
    done = subprocess.run([sys.executable, "-c", script, "--help"], capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr) == (3, UNSUPPORTED + "\n")


@pytest.mark.long
def test_the_plugin_fails_only_the_tests_that_use_it(tmp_path):
    (tmp_path / "test_own.py").write_text("def test_other(): pass\ndef test_trace(kubeproof_recording): pass\n")
    script = WITHOUT_POSIX + "import pytest; pytest.main(['-q'])"
    done = subprocess.run([sys.executable, "-c", script], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert "1 failed, 1 passed" in done.stdout
    assert UNSUPPORTED in done.stdout
