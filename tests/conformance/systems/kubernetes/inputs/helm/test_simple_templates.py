"""Simple Go templates give the same output without Helm as with it."""

import random

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.gitops.simple_templates import evaluate_simple
from kubeproof.conformance.systems.kubernetes.inputs.gitops.templates import fill_go
from tests.conformance.cli.test_repositories import needs_helm

PARAMETERS = {"site": {"name": "live"}, "empty": "", "off": False, "zero": 0, "zones": ["a", "b"]}
TEXTS = [".site.name", ".empty", '"live"', '"a (b"', "(index .zones 1)"]


def draw_expression(rng, depth=2):
    if not depth:
        return rng.choice([*TEXTS, ".off", ".zero", "3"])
    function = rng.choice(["eq", "ne", "and", "or", "not"])
    if function in ("eq", "ne"):
        return " ".join([function, *rng.choices(TEXTS, k=2)])
    count = 1 if function == "not" else rng.randint(1, 3)
    return " ".join([function, *[f"({draw_expression(rng, rng.randrange(depth))})" for _ in range(count)]])


def draw_template(rng, depth=2):
    def enclose(action):
        return rng.choice(["a\n {{", " {{ ", "b\n {{- "]) + action + rng.choice(["}}", " }}\n", " -}}\n c"])

    if not depth:
        return enclose(draw_expression(rng))
    actions = [f"if {draw_expression(rng)}", *[f"else if {draw_expression(rng)}" for _ in range(rng.randrange(3))]]
    actions += ["else"] * rng.randrange(2)
    return "".join(enclose(action) + draw_template(rng, rng.randrange(depth)) for action in actions) + enclose("end")


@needs_helm
def test_helm_gives_the_same_output():
    templates = [draw_template(random.Random(seed)) for seed in range(200)]
    for_helm = [template + '{{ lower "" }}' for template in templates]
    assert evaluate_simple(for_helm[0], PARAMETERS) is None
    assert [evaluate_simple(template, PARAMETERS) for template in templates] == fill_go(for_helm, PARAMETERS, Limits())


@pytest.mark.parametrize(
    "template",
    [
        "{{ .absent }}",
        "{{ .zones }}",
        "{{ }}",
        "{{ .zero",
        "{{{ .zero }}}",
        "{{ (.zero }}",
        "{{ .zero) }}",
        "{{ or (.site).zero }}",
        '{{ eq .zero "0" }}',
        "{{ index .zones 2 }}",
        "{{ end }}",
        "{{ if .off }}",
        "{{ if .off }}{{ else }}{{ else }}{{ end }}",
        "{{ if .off }}{{ unknown }}{{ end }}",
    ],
)
def test_errors_and_the_rest_of_the_language_are_left_to_helm(template):
    assert evaluate_simple(template, PARAMETERS) is None
