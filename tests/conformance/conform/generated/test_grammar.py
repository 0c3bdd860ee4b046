"""The grammar has each field of the schema, or omitted_fields.yaml says why not."""

from collections import defaultdict
from pathlib import Path

import yaml

from kubeproof.conformance.conform.generated.drawing import draw, make_entropy
from kubeproof.conformance.conform.generated.grammar import Tagged, build_strategy, load_families, split_key
from kubeproof.conformance.conform.generated.moves import API_VERSIONS
from kubeproof.impl.apiserver.schema.types import type_of

ENVELOPE = {"apiVersion", "kind", "metadata", "status", "subresource"}


def list_paths(value, parts):
    """Yield the path of each field that a value of the grammar can have. Paths pass through lists."""
    match value:
        case Tagged("use" | "change", name):
            yield from list_paths(parts[name], parts)
        case Tagged(_, inner):
            yield from list_paths(inner, parts)
        case list():
            for item in value:
                yield from list_paths(item, parts)
        case dict():
            for key, child in value.items():
                if key.startswith("+"):
                    yield from list_paths(child, parts)
                else:
                    name, _ = split_key(key)
                    yield from ((name, *path) for path in [(), *list_paths(child, parts)])


def collect_fields():
    """Return the fields of each type that some move writes. One that the schema lacks raises KeyError."""
    fields = defaultdict(set)
    for family in load_families().values():
        used = [family.parts[name] for name in (*family.first, *family.moves, family.setup) if name]
        for head, *path in list_paths(used, family.parts):
            if not head.startswith(("create", "patch", "apply")):
                continue
            kind = head.replace("$kind", family.kind).split()[1]
            type_ = type_of(API_VERSIONS[kind], kind)
            fields[type_] |= ENVELOPE
            for key in path:
                if key in ENVELOPE:
                    break
                if type_.is_struct:
                    fields[type_] |= {key, *ENVELOPE}
                type_ = type_.fields[key].type if type_.is_struct else type_.element
                if type_.is_list:
                    type_ = type_.element
    return fields


def test_each_field_of_the_schema_is_in_the_grammar_or_omitted_for_a_reason():
    reasons = yaml.safe_load(Path(__file__).with_name("omitted_fields.yaml").read_text())
    omitted = {(name, field) for types in reasons.values() for name, fields in types.items() for field in fields.split()}
    missing = {
        (type_.name.split(".")[-1], field) for type_, used in collect_fields().items() for field in type_.fields.keys() - used
    }
    assert missing == omitted


def test_a_seed_decides_a_value_and_an_optional_field_has_its_share():
    strategy = build_strategy(load_families()["spread"], "labels")
    drawn = [draw(strategy, make_entropy(seed)) for seed in range(100)]
    assert drawn[:10] == [draw(strategy, make_entropy(seed)) for seed in range(10)]
    assert 10 <= sum("version" in labels for labels in drawn) <= 30
    assert 65 <= sum(labels["app"] == "web" for labels in drawn) <= 85
