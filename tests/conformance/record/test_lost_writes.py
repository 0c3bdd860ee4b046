"""`record etcd` and `check` together must find a fault that is planted in the installed etcd.

test_etcd_moments.py has the clean run, in which a correct etcd survives its kills.
"""

import json
from pathlib import Path

import pytest

from kubeproof.conformance.record.etcd import faults, moments
from kubeproof.conformance.record.etcd.command import record
from kubeproof.conformance.record.etcd.record import Plan
from tests import commands
from tests.conformance.record.etcd import BINARY, make_clients_patient, needs_etcd

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("processes"), needs_etcd]

FORGETFUL_ETCD = """\
#!/bin/sh
# A member gets a new folder at each start, so it loses what it has acknowledged.
exec "{binary}" "$@" --data-dir="{folder}/data-$$"
"""


def test_the_writes_that_a_kill_loses_are_found(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    wrapper = tmp_path / "etcd"
    wrapper.write_text(FORGETFUL_ETCD.format(binary=BINARY, folder=tmp_path))
    wrapper.chmod(0o755)
    monkeypatch.setattr(moments, "MOMENTS", ())
    monkeypatch.setattr(faults, "CALM_S", 0)
    make_clients_patient(monkeypatch)
    record(str(wrapper), Plan(operations=1, faults=("kill",)), "run", None, str(tmp_path / "run.ndjson"))
    checked = commands.run(["check", "run.ndjson", "--json"], tmp_path)
    assert checked.returncode == 1, checked.stdout
    violations = json.loads(checked.stdout)["violations"]
    messages = [violation["message"] for violation in violations if violation["property"] == "linearizable"]
    assert any("m1 came back from a kill" in message for message in messages), checked.stdout
