"""The ways in which docs/requirements.md records a real log, and keeps a design in CI."""

import shutil
from functools import partial
from runpy import run_path

import pytest

from kubeproof.conformance.record.etcd.server import find_free_ports
from tests.blocks import ROOT, read_block
from tests.commands import run
from tests.conformance.designs.exploration.expiry import FILES, LATE_LOG, LOG
from tests.guides.terminal import fill_in, needs
from tests.sampling import sample_first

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
    entry = fill_in(read_block("docs/requirements.md", "designs = "), {"}]": ", set = {steps = 3, waits = 0}}]"})
    for name, text in (FILES | {"kubeproof.toml": entry}).items():
        (tmp_path / name).write_text(text)
    (tmp_path / "audit").mkdir()
    shutil.copy(LOG, tmp_path / "audit")
    done = run(["verify", "--jobs", "1"], tmp_path)
    assert done.returncode == 1, done.stdout + done.stderr
    assert f"--> audit/{LOG.name}:" in done.stdout
    assert "4 of 5 checks passed" in done.stdout


@pytest.mark.parametrize("design", sample_first(["small", "example"]))
def test_the_call_in_pytest_passes(design, kubeproof_design, request, monkeypatch, tmp_path):
    """The console blocks of the guide prove, explore and check the example, too."""
    test = shutil.copytree(EXAMPLE, tmp_path / "expiry") / "test_expiry.py"
    test.write_text(read_block("docs/requirements.md", "kubeproof_design"))
    if design == "small":
        for name, text in FILES.items():
            test.with_name(name).write_text(text)
        shutil.copy(LATE_LOG, test.with_name("audit.log.gz"))
        kubeproof_design = partial(kubeproof_design, steps=3, waits=0)
    monkeypatch.setattr(request.node, "path", test)  # The paths are relative to the test.
    test_jobs_expire = run_path(str(test))["test_jobs_expire"]
    test_jobs_expire(kubeproof_design)
    test.with_name("audit.log.gz").unlink()
    with pytest.raises(pytest.fail.Exception, match=r"audit\.log\.gz"):
        test_jobs_expire(kubeproof_design)
