"""Scenarios in the format of etcd-io/raft's interaction tests. They pin messages and log lines, byte for byte."""

from pathlib import Path

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.raft.interaction import run_file
from kubeproof.conformance.systems.raft.interaction.datadriven import parse
from tests.conformance.systems.raft.interaction.files import FILES, name


@pytest.mark.essential
@pytest.mark.parametrize("path", FILES, ids=name)
def test_file_holds(path: Path) -> None:
    result = run_file(str(path), Limits())
    assert result.verdict is Verdict.HOLDS, f"{result.message}\n{result.details['diff']}"
    assert result.kind == "interaction"
    assert result.details["directives"] == len(parse(path.read_text()))
