"""The command for a missing extra installs it into the environment in which kubeproof runs."""

import shlex
import sys

import pytest

from kubeproof.conformance.run.process.extras import format_install_command


@pytest.mark.parametrize(
    ("record", "expected"),
    [
        ("pyvenv.cfg", "pip install jinja2"),
        ("pipx_metadata.json", "pipx inject kubeproof-next jinja2"),
        ("uv-receipt.toml", "uv pip install --python {environment} jinja2"),
    ],
)
def test_the_command_is_that_of_the_installer(record, expected, tmp_path, monkeypatch):
    environment = tmp_path / "Application Support/kubeproof-next"
    environment.mkdir(parents=True)
    (environment / record).touch()
    monkeypatch.setattr(sys, "prefix", str(environment))
    assert shlex.split(format_install_command("report")) == [word.format(environment=environment) for word in expected.split()]
