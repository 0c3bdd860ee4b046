"""The ways in which docs/requirements.md records a real log, and keeps a design in CI."""

import shutil
import subprocess
import sys

import pytest

from kubeproof.conformance.record.etcd.server import find_free_ports
from tests.blocks import ROOT, read_block
from tests.commands import run
from tests.conformance.designs.exploration.expiry import FILES, LOG
from tests.guides.terminal import needs
from tests.timing import TIMEOUT_S

EXAMPLE = ROOT / "conformance/cli/examples/expiry"


@pytest.mark.long
@pytest.mark.xdist_group("processes")
@needs("etcd", "kubectl", "kube-apiserver", "kube-controller-manager", "openssl")
def test_the_script_records_a_log_that_takes_the_decision(terminal):
    for path in ROOT / "docs/examples/designs/record.sh", EXAMPLE / "expiry.py", EXAMPLE / "expiry.yaml":
        terminal.copy(path, path.name)
    terminal.variables["PORT"] = str(*find_free_ports(1))
    assert "explains 1 write of the operator: 1 as expire" in terminal.run(read_block("docs/requirements.md", "bash record.sh"))


def test_the_entry_finds_in_a_real_log_what_the_design_has_omitted(tmp_path):
    """This design lacks failed Jobs. The proof and the exploration pass, since its users never let one fail."""
    for name, text in (FILES | {"kubeproof.toml": read_block("docs/requirements.md", "designs = ")}).items():
        (tmp_path / name).write_text(text)
    (tmp_path / "audit").mkdir()
    shutil.copy(LOG, tmp_path / "audit")
    done = run(["verify", "--jobs", "1"], tmp_path)
    assert done.returncode == 1, done.stdout + done.stderr
    assert f"--> audit/{LOG.name}:" in done.stdout
    assert "4 of 5 checks passed" in done.stdout


def test_the_call_in_pytest_passes(tmp_path):
    test = shutil.copytree(EXAMPLE, tmp_path / "expiry") / "test_expiry.py"
    test.write_text(read_block("docs/requirements.md", "kubeproof_design"))
    options = ["-q", "-p", "no:cacheprovider", "-c", "/dev/null", f"--rootdir={tmp_path}"]
    command = [sys.executable, "-B", "-m", "pytest", *options, str(test)]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    assert "1 passed" in done.stdout, done.stdout + done.stderr
