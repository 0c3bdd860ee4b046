"""The generator of API types gives a struct the fields that encoding/json gives it, or fails."""

import json

import pytest

from kubeproof.impl.apiserver.schema import descriptions, types
from tools.api_types.generate import main
from tools.api_types.structs import SourceError

SOURCES = {
    "machinery/pkg/apis/meta/v1/types.go": 'type TypeMeta struct {\n\tKind string `json:"kind,omitempty"`\n}\n',
    "api/shop/v1/register.go": 'const GroupName = "shop.example"\n',
    "api/shop/v1alpha1/types.go": 'type Policy struct {\n\tLeast int32 `json:"least"`\n}\n',
    "extensions/pkg/apis/apiextensions/v1/register.go": 'const GroupName = "extensions.example"\n',
    "aggregator/pkg/apis/apiregistration/v1/register.go": 'const GroupName = "aggregator.example"\n',
}
WIDGET = """import (
\tmetav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
\talpha "k8s.io/api/shop/v1alpha1"
)

type Rival struct {
\tLeast string `json:"least"`
}

type Widget struct {
\tmetav1.TypeMeta `json:""`
\t%s
}
"""


@pytest.fixture
def generate(tmp_path, monkeypatch):
    """Return a function that generates a Widget with these members, and returns the types of its fields."""
    monkeypatch.setattr(types, "FILE", tmp_path / "types.json")
    monkeypatch.setattr(descriptions, "FILE", tmp_path / "descriptions.json.bz2")
    types.FILE.write_text('{"types": {}}')

    def run(members):
        for name, text in (SOURCES | {"api/shop/v1/types.go": WIDGET % members}).items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(text)
        main(*[str(tmp_path / name) for name in ("api", "machinery", "extensions", "aggregator")])
        fields = json.loads(types.FILE.read_text())["types"]["shop.v1.Widget"]["fields"]
        return {name: field["type"] for name, field in fields.items()}

    return run


@pytest.mark.parametrize(
    ("members", "fields"),
    [
        ('alpha.Policy `json:",inline"`', {"least": "int32"}),
        ('alpha.Policy `json:""`', {"least": "int32"}),
        ('*alpha.Policy `json:",omitempty"`', {"least": "int32"}),
        ("alpha.Policy // without a tag", {"least": "int32"}),
        ('alpha.Policy `json:"policy,inline"`', {"policy": "shop.v1alpha1.Policy"}),
        ('Rules []alpha.Policy `json:"rules"`', {"rules": "[]shop.v1alpha1.Policy"}),
        ('Least bool `json:"least"`\n\talpha.Policy', {"least": "bool"}),
        ("Rival\n\talpha.Policy", {}),
        ('Size int32 `json:"-"`\n\tcached bool', {}),
        ('Size int32 `json:"-,"`', {"-": "int32"}),
    ],
)
def test_fields(generate, members, fields):
    assert generate(members) == {"kind": "string"} | fields


@pytest.mark.parametrize(
    ("members", "problem"),
    [
        ('Size int32 `json:",omitempty"`', "Widget.Size: expected a name"),
        ("Size int32", "Widget.Size: expected a name"),
        ('Rule alpha.Missing `json:"rule"`', "got shop.v1alpha1.Missing"),
        ("Inner struct { Size int32 }", "expected a field"),
    ],
)
def test_what_it_cannot_read_leaves_the_schema_as_it_is(generate, members, problem):
    with pytest.raises(SourceError, match=problem):
        generate(members)
    assert types.FILE.read_text() == '{"types": {}}'


def test_changes_are_printed(generate, capsys):
    generate('Size int32 `json:"size"`')
    assert capsys.readouterr().out == "added kind shop.v1.Widget\n"
    generate('Weight int32 `json:"weight"`')
    assert capsys.readouterr().out == "added field shop.v1.Widget.weight\nremoved field shop.v1.Widget.size\n"
