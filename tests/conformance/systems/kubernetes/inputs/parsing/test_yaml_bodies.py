"""YAML bodies in JSON, with the types that Go's YAML library gives to texts."""

import json
from typing import Any

import pytest

from kubeproof.conformance.systems.kubernetes.inputs.parsing.yaml_bodies import NotYaml, convert_documents, convert_to_json

BOMB = "x: &x0 [1, 2]\n" + "".join(f"x{n}: &x{n} [{','.join([f'*x{n - 1}'] * 9)}]\n" for n in range(1, 30))


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("yes", True), ("Off", False), ("~", None), ("'yes'", "yes"), ("!!str 1", "1"),
        ("12:30", "12:30"), ("2025-01-01", "2025-01-01"), ("1.2.3", "1.2.3"), ("08", 8),
        ("1e3", 1000), ("0o14", 12), ("014", 12), ("0x1F", 31), ("-0b11", -3), ("1_000", 1000), (".5", 0.5),
        ("|\n  two\n  lines\n", "two\nlines\n"),
    ],
)  # fmt: skip
def test_scalars(text: str, value: Any) -> None:
    assert json.loads(convert_to_json(f"a: {text}".encode())) == {"a": value}


@pytest.mark.parametrize(
    ("text", "converted"),
    [
        ('{"a": 1}', '{"a": 1}'),
        ("", "null"),
        ("a: 1\na: 2", '{"a":1,\n"a":2}'),  # the server reports the duplicate, with its line
        ("1: x\nno: z", '{"1":"x",\n"false":"z"}'),
        ("a: &x [1]\nb: *x", '{"a":[1],\n"b":[1]}'),
        ("a: &x {k: 1, l: 2}\nb: {<<: *x, k: 3}", '{"a":{"k":1,"l":2},\n"b":{"k":3,"l":2}}'),
        ("a: 1\n---\nb: [", '{"a":1}'),
    ],
)
def test_documents(text: str, converted: str) -> None:
    assert convert_to_json(text.encode()).decode() == converted


@pytest.mark.parametrize(
    ("text", "of_kubectl", "of_yaml"),
    [
        ("{a: 2, <<: {a: 1}}", 1, 2),
        ("{a: 2, !!merge <<: {a: 1}}", 1, 2),
        ("{<<: {a: 1}, a: 2}", 2, 2),
        ("{<<: [{a: 1}, {a: 3}]}", 1, 1),
        ("{<<: {a: 1}, <<: {a: 3}}", 3, 1),
        ("{a: 2, <<: {a: 1}, a: 4}", 4, 4),
    ],
)
def test_a_merge_key_overrides_earlier_keys_only_for_kubernetes(text: str, of_kubectl: int, of_yaml: int) -> None:
    """The first values are those that the real kubectl has sent to kube-apiserver 1.34.3."""
    assert json.loads(convert_to_json(text.encode())) == {"a": of_kubectl}
    assert json.loads(next(convert_documents(text.encode()))) == {"a": of_yaml}


def test_keys_stay_on_their_lines_around_a_merge_key() -> None:
    lines = convert_to_json(b"a:\n  b: 1\n<<:\n  a: 2\n  c: 3\nd: 4\n").split(b"\n")
    assert (json.loads(b"".join(lines)), lines[5][:3]) == ({"a": 2, "c": 3, "d": 4}, b'"d"')


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("a: [", "line 2: did not find expected node content"),
        ("a: .inf", ".inf is no value of JSON"),
        ("{a: b}: c", "expected a text as key"),
        ("&a [*a]", "unknown anchor 'a' referenced"),
        ("[" * 3000, "line 1: exceeded maximum nesting depth"),
        ("- " * 3000, "nested too deeply"),
        (BOMB, "document contains excessive aliasing"),
    ],
    ids=lambda each: each[:20],
)  # fmt: skip
def test_what_cannot_be_converted(text: str, problem: str) -> None:
    with pytest.raises(NotYaml, match=problem.replace("[", r"\[")):
        convert_to_json(text.encode())
