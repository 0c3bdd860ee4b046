"""This folder has the checks of `make verify-full` as cases, so that `make test-changed` runs those that an edit reaches.

CI runs that target itself, so pytest collects these files only if they are named (../conftest.py). Each group has its own file,
because all cases of a file run again when its list of checks may have changed.
"""

import pytest


def list_cases(checks):
    """Return each check as a case. Each family of checks may have its own worker."""
    return [
        pytest.param(check, id=name, marks=pytest.mark.xdist_group(name.rpartition("/")[0])) for name, check in checks.items()
    ]


def list_failures(results):
    assert results
    return [f"{result.subject}: {result.message}" for result in results if not result]
