"""The paths of printer columns, as kube-apiserver follows them."""

import json
from typing import Any

import pytest

from kubeproof.impl.apiserver.tables.custom import layout

VALUE = {"l": [{"n": "a", "v": 1}, {"n": "b", "v": 2}, {"n": "c"}], "a.b": "dot", "none": None}


@pytest.mark.parametrize(
    ("path", "cell"),
    [
        (".l[-1:].n", "c"),
        (".l[-2].n", "b"),
        (".l[1:3:2].n", "b"),
        (".l[2,0].n", "c"),
        (".l[*].v", "1"),
        (".l[3].n", None),
        (".l[?(@.v > 1)].n", "b"),
        (".l[?(@.n!='a')]", '{"n":"b","v":2}'),
        ('.l[?(@.v=="1")].n', None),
        (".l[?(@.v)].n", "a"),
        ("..v", "1"),
        (r".a\.b", "dot"),
        (".l[0]['n']", "a"),
        (".none", "<no value>"),
        (".l.n", None),
        (r".a\.b[0]", None),
    ],
)
def test_cells(path: str, cell: Any) -> None:
    _, column = layout([{"name": "A", "type": "string", "jsonPath": path}])
    assert column.cell(VALUE, "") == cell


@pytest.mark.parametrize("path", [".a[", ".a[b]", ".a | b", ".a[?(@.b"])
def test_columns_end_before_a_path_that_cannot_be_parsed(path: str) -> None:
    columns = [{"name": each, "type": "string", "jsonPath": each} for each in (".a", path, ".b")]
    assert [each.name for each in layout(columns)] == ["Name", ".a"]


def test_a_path_cannot_multiply_values_without_end() -> None:
    _, column = layout([{"name": "A", "type": "string", "jsonPath": ".a" + "[0,0]" * 50}])
    assert column.cell({"a": json.loads("[" * 50 + "1" + "]" * 50)}, "") is None
