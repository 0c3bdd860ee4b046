"""`kubeproof doctor` tries the programs that `verify` runs, since one on the PATH may still not work."""

import json
import shutil

import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli.doctor import doctor
from kubeproof.conformance.systems.kubernetes.inputs.programs import isolation


@pytest.mark.parametrize(("unshare", "namespaces"), [("exit 1", "missing"), ('shift 2; exec "$@"', "works")])
def test_the_first_rows_tell_working_programs_from_broken_and_missing_ones(unshare, namespaces, tmp_path, monkeypatch):
    scripts = {"helm": "echo No version is set >&2; exit 126", "oras": "exit 0", "unshare": unshare}
    for name, script in scripts.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o755)
    (tmp_path / "git").symlink_to(shutil.which("git"))
    monkeypatch.setenv("PATH", str(tmp_path))
    rows = [*map(json.loads, CliRunner().invoke(doctor, ["--json"], catch_exceptions=False).stdout.splitlines())]
    states = {row["part"]: row["state"].partition(":")[0] for row in rows[:5]}
    assert states == {"helm": "broken", "kustomize": "missing", "git": "works", "oras": "broken", "namespaces": namespaces}
    assert "No version is set" in rows[0]["state"]


def test_a_program_that_never_tells_its_version_is_broken(tmp_path, monkeypatch):
    (tmp_path / "helm").write_text(f"#!/bin/sh\nexec {shutil.which('sleep')} 9999\n")
    (tmp_path / "helm").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(isolation, "VERSION_TIMEOUT_S", 0.01)
    monkeypatch.setattr("kubeproof.conformance.cli.doctor.TRIAL_TIMEOUT_S", 0.01)
    assert "helm does not finish" in CliRunner().invoke(doctor, catch_exceptions=False).stdout
