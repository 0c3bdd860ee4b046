"""The plans from which the audit logs of traces/specifications/ can be recorded again."""

import pytest

from kubeproof.conformance.check.coverage.claims import FOLDER
from tools.audit_logs.scenario import list_names, load_scenario


@pytest.mark.long
def test_each_plan_can_be_read_and_has_its_recording():
    for name in list_names():
        assert load_scenario(name).steps
        assert (FOLDER / f"audit/{name}.log.gz").exists()
