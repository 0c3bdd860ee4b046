"""A large document is converted once, whatever surrounds it, and everything keeps its line."""

from unittest.mock import Mock

import pytest
import yaml

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.parsing import documents

FILLER = "x" * documents.LARGE_DOCUMENT_BYTES


def read(text):
    return [*documents.read_documents(documents.Printed("output", text.encode()), Limits())]


def test_two_versions_share_a_large_document(monkeypatch):
    spy = Mock(wraps=documents.convert_documents)
    monkeypatch.setattr(documents, "convert_documents", spy)
    for version in range(2):
        read(f"a: {version}\n---\nshared: {FILLER}\n---\nb: {version}\n")
    assert sum(b"shared" in call.args[0] for call in spy.call_args_list) == 1


@pytest.mark.parametrize(
    "between",
    ["\n\n---\n# Source: b", "\n\n# Source: b\n---", "\n# Source: b\n# Licence\n---", "...\n%YAML 1.1\n---\n# Source: b"],
)
def test_values_lines_and_sources_stay(between):
    text = f"a: 1\n{between}\nb: |\n  {FILLER}\n---\nc: 1\n"
    found = read(text)
    assert [each.value for each in found] == [*yaml.safe_load_all(text)]
    assert [(each.origin.line, each.origin.source) for each in found] == [(1, None), (6, "b"), (9, None)]
    with pytest.raises(InvalidInput, match="output:10"):
        read(f"{text}d: e: f\n")


def test_large_documents_share_the_limit_of_aliases():
    text = f"---\na: &a {FILLER}\nb: [{'*a, ' * 400}]\n"
    assert len(read(text)) == 1
    with pytest.raises(InvalidInput, match="excessive aliasing"):
        read(text * 2)
