"""What Helm prints around manifests is skipped, and no manifest with it."""

import json

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Printed
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import read_manifests


def write(name):
    return f"apiVersion: v1\nkind: Service\nmetadata:\n  name: {name}\n"


def render(name):
    return f"---\n# Source: web/templates/{name}.yaml\n{write(name)}"


def install(name, values="", hooks="", notes=""):
    head = "NAME: web\nLAST DEPLOYED: Sun Dec 27 05:24:39 2026\nNAMESPACE: default\nSTATUS: pending-install\nREVISION: 1\n"
    return f"{head}{values}HOOKS:\n{hooks}MANIFEST:\n{render(name)}\n{notes}"


def read(text):
    return [*read_manifests([Printed("helm", text.encode())], Limits())]


PULLED = "Pulled: registry.example/web:1.0.0\nDigest: sha256:0123\n"
NOTES = "NOTES:\n1. Visit: a: [\n---\n  kubectl get pods\n"
EXAMPLE = f"NOTES:\nTry this:\ncat <<EOF | kubectl apply -f -\n{write('example')}EOF\n"
VALUES = "USER-SUPPLIED VALUES:\n{}\n\nCOMPUTED VALUES:\napiVersion: v1\nkind: Deployment\n\n"
OUTPUTS = {
    "debug lines of Helm 4": 'level=DEBUG msg="Chart path" path=/web\n' + render("a") + render("b"),
    "debug lines of Helm 3": "install.go:214: [debug] CHART PATH: /web\n\n" + render("a") + render("b"),
    "a warning": "WARNING: This chart is deprecated\n" + render("a") + render("b"),
    "two charts of a registry": PULLED + render("a") + PULLED + render("b"),
    "dependencies": "Saving 1 charts\nDownloading db from repo oci://a\nDeleting outdated charts\n" + render("a") + render("b"),
    "values and hooks": PULLED + install("b", VALUES, render("a"), NOTES),
    "two upgrades": "".join(f'Release "web" has been upgraded. Happy Helming!\n{install(name)}' for name in "ab"),
    "manifests before a release": write("a") + install("b", notes=NOTES),
    "a chart after notes": install("a", notes=NOTES) + render("b"),
    "a kustomization after notes": install("a", notes=NOTES) + write("b"),
    "an example in notes": install("a", notes=EXAMPLE) + install("b", notes=EXAMPLE),
}


@pytest.mark.parametrize("line_end", ["\n", "\r\n"])
@pytest.mark.parametrize("name", OUTPUTS)
def test_each_manifest_is_read_at_its_line(name, line_end):
    lines = OUTPUTS[name].split("\n")
    found = [(each.value, each.origin.find_line("metadata", "name")) for each in read(line_end.join(lines))]
    services = [{"apiVersion": "v1", "kind": "Service", "metadata": {"name": each}} for each in "ab"]
    assert found == [(each, lines.index(f"  name: {each['metadata']['name']}") + 1) for each in services]


def test_a_release_in_json_has_manifests_and_hooks():
    release = {"name": "web", "info": {}, "manifest": render("a"), "hooks": [{"manifest": write("b")}]}
    assert [(each.name, each.origin.file) for each in read(json.dumps(release))] == [("a", "helm"), ("b", "helm")]


def test_an_error_of_helm_is_not_skipped():
    with pytest.raises(InvalidInput):
        read("Error: YAML parse error on web/templates/b.yaml\n" + render("a"))
