"""The fast parser of kubectl's YAML agrees with the general one, or declines."""

import json
from random import Random

import pytest
import yaml

from kubeproof.conformance.systems.kubernetes.inputs.parsing.yaml_bodies import convert_documents
from kubeproof.conformance.systems.kubernetes.inputs.parsing.yaml_dumps import UnusualYaml, parse_dump

KEYS = ["name", "on", "a.b/c", "f:spec", 'k:{"a":1}', ".", "80", "a b", "-x", "k" * 130]
TEXTS = ["", "false", "falsely", "1e3", "1e-3", "10.0.0.1", "1-2-3", "a: b", "abcdef:", "- a", "abcdef #b", "ü", "word: - " * 30]
SCALARS = [*TEXTS, "a:\n- b\n\n", " a\n---\nb", "a\n", 7, 0.5, True, None]


class Dumper(yaml.SafeDumper):
    """Writes several lines as a literal block, like kubectl."""

    def represent_scalar(self, tag, value, style=None):
        return super().represent_scalar(tag, value, "|" if "\n" in value else style)


def draw(random, depth):
    if not depth or random.random() < 0.2:
        return random.choice(SCALARS)
    parts = [draw(random, depth - 1) for _ in range(random.randrange(4))]
    return parts if random.random() < 0.3 else dict(zip(random.choices([*KEYS, *"abcdefgh"], k=3), parts, strict=False))


@pytest.mark.parametrize("count", [40, pytest.param(2000, marks=pytest.mark.slow)])
def test_block_style_is_read_as_by_the_general_parser(count):
    random = Random(1)
    for _ in range(count):
        text = yaml.dump_all([{"items": draw(random, 4), "kind": "List"} for _ in range(2)], Dumper=Dumper)
        assert parse_dump(text, lambda: None) == [*map(json.loads, convert_documents(text.encode()))], text


@pytest.mark.parametrize(
    "text", ["a: &x 1\nb: *x\n", "a: {b: 1,\nc: 2}\n", 'a: "b\nc: d"\n', "a: 1\na: 2\n", "a:\n  b: 1\n c: 2\n"]
)
def test_other_styles_are_declined(text):
    with pytest.raises(UnusualYaml):
        parse_dump(text, lambda: None)
