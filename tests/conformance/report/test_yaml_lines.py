"""Lines of YAML are found by their paths, and quoted without what is confidential."""

import os
from pathlib import Path

import pytest

from kubeproof.conformance.report.yaml_lines import find_line, quote_line
from kubeproof.conformance.run.results.details.evidence import Place


@pytest.mark.parametrize(
    ("text", "line", "quote"),
    [
        ("spec:\n  replicas: 2  # hunter2\n", 2, "  replicas: 2"),
        ("spec: # hunter2\n  replicas: 2\n", 1, "spec:"),
        ("a: 1\n# hunter2\nb: 2\n", 2, ""),
        ("env:\n- name: A\n  value: hunter2\n", 3, "  value: <hidden>"),
        ("- {name: é, args: [hunter2], env: []}\n", 1, "- {name: é, args: [<hidden>], env: []}"),
        ("c: {args: [a,\n  hunter2], name: b}\n", 2, "  <hidden>], name: b}"),
        ("data:\n  file: |\n    user: hunter2\nkind: Secret\n", 3, "    <hidden>"),
        ("data:\n  file: |\n    user: hunter2\nkind: Secret\n", 4, "kind: Secret"),
        ("stringData: {user:hunter2}\n", 1, "stringData: {<hidden>}"),
        ("shared: &a hunter2\nargs: [*a]\n", 1, "shared: <hidden>"),
        ("password: !hunter2\n", 1, "password: <hidden>"),
        ("url: https://me:hunter2@db\n", 1, "url: <hidden>"),
        ('{\n\t"token": "hunter2",\n\t"a": 1\n}', 2, '\t"token": <hidden>,'),
        ("user: hunter2\nb: [\n", 1, ""),
        ("user: hunter2\nb: {{ .Values.b }}\n", 1, ""),
        ("hunter2\n", 1, ""),
        ("b: [\r\n---\r\na: 1\r\n", 3, "a: 1"),
        ("a: 1\n", 7, ""),
        pytest.param("a: " + "x" * 999, 1, "a: " + "x" * 117 + "...", id="long"),
    ],
)
@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
def test_a_line_is_quoted_without_confidential_values(tmp_path: Path, text: str, line: int, quote: str, encoding: str) -> None:
    file = tmp_path / "a.yaml"
    file.write_bytes(text.encode(encoding))
    assert (quote_line(Place("", str(file), line)).quote or "") == quote


def test_a_pipe_is_not_read_again(tmp_path: Path) -> None:
    os.mkfifo(tmp_path / "pipe")
    place = Place("", str(tmp_path / "pipe"), 1)
    assert quote_line(place) == place


def test_a_field_has_its_own_line_or_that_of_its_closest_ancestor(tmp_path: Path) -> None:
    file = tmp_path / "a.yaml"
    file.write_text("a:\n  b:\n  - x\n  - y\n---\na:\n  c: 1\n")
    assert find_line(str(file), ["a", "b", 1]) == 4
    assert find_line(str(file), ["a", "c"]) == 7
    assert find_line(str(file), ["a", "c"], near=2) == 1
    assert find_line(str(file), ["z"]) is None
