"""Makes an internal error fail its test with the traceback. Otherwise it would be a result, and fail at some missing field.

A test that provokes one on purpose raises an exception whose text is `PLANTED`.
"""

import os
import subprocess
import traceback

import pytest

from kubeproof.conformance.run.process import internal_errors

PLANTED = "a planted crash"


def reject_internal_error(done):
    """Return a completed command, unless it has reported an internal error."""
    output = "".join(os.fsdecode(text or "") for text in (done.stdout, done.stderr)) if done.returncode == 4 else ""
    if internal_errors.PREFIX in output and PLANTED not in output:
        pytest.fail(output, pytrace=False)
    return done


def install(patch):
    """Watch the commands that run in this process, and those of subprocess.run."""
    run = subprocess.run

    def fail(error):
        if PLANTED not in str(error):
            pytest.fail("".join(traceback.format_exception(error)), pytrace=False)

    patch.setenv(internal_errors.DEBUG, "1")
    patch.setattr(internal_errors, "print_traceback", fail)
    patch.setattr(subprocess, "run", lambda *arguments, **options: reject_internal_error(run(*arguments, **options)))
