"""The conditions of templates are evaluated as Helm does, or else taken to be met."""

import random
import subprocess

import pytest
import yaml

from kubeproof.conformance.systems.kubernetes.inputs.helm.template_conditions import Template, Values
from tests.conformance.cli.test_repositories import needs_helm

VALUES = {"on": True, "off": False, "count": 1, "kind": "Deployment", "list": [], "map": {"name": "a"}}
TESTS = (
    *[f".Values.{key}" for key in (*VALUES, "map.name", "map.absent")],
    "gt (int .Values.count) 1",
    "lt (.Values.count | int) 2",
    'eq .Values.kind "DaemonSet"',
    'ne $.Values.kind "DaemonSet"',
    "empty .Values.list",
)
COUNTED = "{{ $n := .Values.count | default 1 | int }}{{ if .Values.%s }}{{ $n = 2 }}{{ end }}{{ if gt $n 1 }}HERE{{ end }}"


def list_needs(text):
    return Template(text.encode()).find_context(text.index("HERE")).list_needs(Values(VALUES))


@pytest.mark.parametrize(
    ("text", "needs"),
    [
        ("{{- if and .Values.off (gt (int .Values.count) 1) -}}HERE{{ end }}", ["`off: true`", "a `count` above `1`"]),
        ('{{ if eq "DaemonSet" .Values.kind }}HERE{{ end }}', ['`kind: "DaemonSet"`']),
        ('{{ if ne .Values.kind "DaemonSet" }}{{ else }}HERE{{ end }}', ['`kind: "DaemonSet"`']),
        ("{{ if lt 2 .Values.count }}HERE{{ end }}", ["a `count` above `2`"]),
        ("{{ if .Values.on }}{{ else if .Values.list }}HERE{{ end }}", ["`on: false`", "a value for `list`"]),
        ("{{ range $key, $value := .Values.list }}HERE{{ end }}", ["a value for `list`"]),
        ("{{ with .Values.map }}{{ else }}HERE{{ end }}", ["an empty `map`"]),
        ("{{ if .Values.off }}{{ end }}HERE", []),
        (COUNTED % "off", ["a `count` above `1`"]),
        (COUNTED % "on", []),
        ('{{ if or .Values.off (include "other" .) }}HERE{{ end }}', []),
        ("{{/* {{ if .Values.off */}}{{ end }}{{ else }}{{ if }}{{ if ( }}HERE", []),
    ],
)
def test_what_a_place_needs(text, needs):
    assert list_needs(text) == needs


@needs_helm
@pytest.mark.long
def test_a_place_needs_nothing_exactly_if_helm_reaches_it(tmp_path):
    generator = random.Random(1)

    def draw(depth):
        function = generator.choice(["and", "or", "not", ""] if depth else [""])
        if not function:
            return generator.choice(TESTS)
        return " ".join([function, *[f"({draw(depth - 1)})" for _ in range(1 if function == "not" else 2)]])

    blocks = [
        f"{{{{ if {draw(2)} }}}}\nP0\n{{{{ else if {draw(2)} }}}}\nP1\n{{{{ else }}}}\nP2\n{{{{ end }}}}\n" for _ in range(100)
    ]
    text = "".join(block.replace("\nP", f"\n- place-{number}-") for number, block in enumerate(blocks))
    (tmp_path / "templates").mkdir()
    (tmp_path / "templates/all.yaml").write_text(f"kind: List\nitems:\n{text}")
    (tmp_path / "Chart.yaml").write_text("{apiVersion: v2, name: web, version: 1.0.0}")
    (tmp_path / "values.yaml").write_text(yaml.safe_dump(VALUES))
    reached = yaml.safe_load(subprocess.check_output(["helm", "template", tmp_path]))["items"]
    template = Template(text.encode())
    places = [f"place-{number}-{branch}" for number in range(len(blocks)) for branch in range(3)]
    assert [each for each in places if not template.find_context(text.index(each)).list_needs(Values(VALUES))] == reached
    assert [each for each in places if template.find_context(text.index(each)).is_met(Values(VALUES))] == reached
