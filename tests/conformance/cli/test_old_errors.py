"""An error of the base excuses only itself, and hides as little as possible."""

import re

import pytest
import yaml

from tests.conformance.cli.test_blocking import BLOCKING, REJECTED, check, limit, list_cases, paste_entries, propose, rename
from tests.conformance.cli.test_manifests_command import invoke
from tests.conformance.cli.test_pull_requests import commit, configure, folder  # noqa: F401 (a fixture)
from tests.conformance.cli.test_repositories import needs_helm, write
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.applications import SETTINGS, claim
from tests.conformance.manifests.reading.test_changing import plain, service, web
from tests.conformance.manifests.unadvised import skip_suggestions  # noqa: F401 (a fixture)
from tests.conformance.systems.kubernetes.inputs.gitops.test_gitops import (
    LIST,
    make_application,
    make_kustomization,
    make_set,
    needs_kustomize,
)

FOUND = 1, "drain_ends", 1
NUMBER = {"name": "PORT", "value": 80}
WEB = yaml.safe_dump(web())
BUDGET = "---\n" + yaml.safe_dump(BLOCKING)
FIELDS = {
    "number for a text": [web(env=[NUMBER])],
    "amount": [limit("${MEMORY}")],
    "port": [web(ports=[{"containerPort": "$PORT"}]), service("$PORT")],
    "claim": [web(pod={"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "${CLAIM}"}}]})],
    "choice": [web(imagePullPolicy="Sometimes")],
    "name": [rename(web(), "web-<STAGE>")],
    "among others": [
        web(),
        claim(),
        plain("LimitRange", spec={"limits": [{"type": "PersistentVolumeClaim", "max": {"storage": "1"}}]}),
    ],
}
ERRORS = {
    "second key": (1, [REJECTED], [SETTINGS | {"data": {"mode": 1, "other": 2}}]),
    "key beside a placeholder": (1, [plain("Secret", data={"a": "${A}"})], [plain("Secret", data={"a": "${A}", "b": "!"})]),
    "second variable": (3, [web(env=[NUMBER])], [web(env=[NUMBER, NUMBER | {"name": "OTHER"}])]),
    "moved variable": (0, [web(env=[NUMBER])], [web(env=[{"name": "OTHER"}, NUMBER])]),
    "behind a wrong type": (3, [web(env=[NUMBER])], [web(env=[NUMBER], replicas=-1)]),
    "unknown field beside an error": (3, [web(replicas=-1)], [web(replicas=-1, colour="red")]),
    "unknown field in another object": (3, [web(colour="red")], [web(colour="red"), rename(web(colour="red"), "other")]),
    "value becomes a placeholder": (3, [limit("1Gi")], [limit("${MEMORY}")]),
    "placeholder becomes a harm": (1, [web(), b.budget("web", maxUnavailable="${N}")], [web(), BLOCKING]),
    "repair beside a violation": (0, [limit("much"), BLOCKING], [limit("1Gi"), BLOCKING]),
    "removed duplicate": (0, [web("2"), web(), BLOCKING], [web(), BLOCKING]),
    "placeholder becomes a value": (0, [limit("${MEMORY}")], [limit("64Mi")]),
}
CHART = {"Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}", "templates/web.yaml": WEB}
FILES = {
    "document": {"web.yaml": f"apiVersion: v1\nkind: [\n---\n{WEB}"},
    "file": {"other.yaml": "apiVersion: v1\n{{ if .A }}\nkind: A", "web.yaml": WEB},
    "variable": {"web.yaml": yaml.safe_dump(web(workingDir="HERE")).replace("HERE", "{{ .Folder }}")},
    "alternative": {"other.yaml": yaml.safe_dump(web("2")), "web.yaml": WEB},
    "template": {"templates/other.yaml": "{{ .Values.absent.key }}"} | CHART,
    "generator": {
        "kustomization.yaml": "{resources: [web.yaml, a/b.yaml], secretGenerator: [{name: a, envs: [.env]}]}",
        "web.yaml": WEB,
    },
    "Flux": {
        "flux/all.yaml": make_kustomization("a", postBuild={"substituteFrom": [{"kind": "Secret", "name": "a"}]}),
        "a/web.yaml": yaml.safe_dump(limit("${MEMORY}")),
    },
}


@pytest.mark.parametrize("name", list_cases(FIELDS, "amount"))
def test_a_field_is_set_aside_before_its_object(name):
    propose(FIELDS[name], [*FIELDS[name], BLOCKING])
    assert check() == FOUND
    write({"all.yaml": yaml.safe_dump_all([*FIELDS[name], b.budget("web", maxUnavailable=1)])})
    assert check() == (0, "", 1)


@pytest.mark.parametrize("name", list_cases(ERRORS, "second key", "second variable", "moved variable"))
def test_an_error_is_old_only_in_the_same_field_of_the_same_object(name):
    code, old, new = ERRORS[name]
    propose(old, new)
    assert check()[0] == code


@pytest.mark.long
@needs_helm
@needs_kustomize
@pytest.mark.parametrize("name", list_cases(FILES, "document", "template", "generator"))
def test_a_file_is_set_aside_before_its_application(name):
    *_, (file, text) = FILES[name].items()
    commit(FILES[name])
    write({file: text + BUDGET})
    assert check() == FOUND
    write({file: f"{text}---\napiVersion: v1\nkind: Service\nspec: a: b\n"})
    assert check()[0] == 3


LATER = {"templates/other.yaml": "{{ toLaterFormat .Values }}"} | CHART
OF_VERSIONS = {
    "function": LATER,
    "helper": {"templates/_helpers.tpl": '{{ define "a" }}{{ toLaterFormat . }}{{ end }}'} | CHART,
    "capability": {"templates/other.yaml": "{{ .Release.Later.name }}"} | CHART,
    "format of the chart": CHART | {"Chart.yaml": "{apiVersion: v9, name: web, version: 1.0.0}"},
    "test values": {"ci/a-values.yaml": "a: '{{ later }}'", "templates/a.yaml": '{{ tpl (.Values.a | default "") . }}'} | CHART,
    "Argo CD": {"root.yaml": make_application("web")} | {f"web/{name}": text for name, text in LATER.items()},
    "field of kustomize": {"kustomization.yaml": "{resources: [web.yaml], laterField: true}", "web.yaml": WEB},
}


@pytest.mark.long
@needs_helm
@needs_kustomize
@pytest.mark.parametrize("name", list_cases(OF_VERSIONS, "helper", "field of kustomize"))
def test_an_error_that_another_version_may_lack_is_not_old(name):
    *_, (file, text) = OF_VERSIONS[name].items()
    commit(OF_VERSIONS[name])
    assert invoke("verify --base HEAD")[0] == 0
    write({file: text.replace("image: ", "image: mirror/")})
    code, results = invoke("verify --base HEAD")
    assert code == 2
    assert re.search(r"this machine has (helm|kustomize|kubectl) v\d+\.\d+", str(results[-1]["diagnosis"]["problems"]))


@pytest.mark.long
@needs_helm
def test_an_undefined_function_hides_no_violation_and_may_be_repaired():
    commit(LATER)
    write({"templates/web.yaml": WEB + BUDGET})
    assert check() == FOUND
    write(CHART | {"templates/other.yaml": ""})
    assert check()[0] == 0


@pytest.mark.long
@needs_helm
def test_a_root_that_this_helm_cannot_render_hides_no_change_of_its_applications():
    root = OF_VERSIONS["helper"] | {"templates/web.yaml": make_application("{{ .Chart.Name }}")}
    commit({f"root/{name}": text for name, text in root.items()} | {"web/web.yaml": WEB} | configure('files = "root"'))
    write({"web/web.yaml": WEB + BUDGET})
    assert invoke("verify --base HEAD")[0] == 2


CONSTANTS = {
    "constant": (0, "{{ later }}", {}),
    "reads the chart": (2, "{{ later .Chart }}", {}),
    "reads it after quoted braces": (2, '{{ later "}}" .Chart }}', {}),
    "reads it after mixed quotes": (2, '{{ later `"` "}}" .Chart }}', {}),
    "a dot in a string": (0, '{{ later "example.com" }}', {}),
    "edited": (2, "{{ later }}", {"templates/other.yaml": "{{ later }}\n" + BUDGET}),
    "beside a change": (2, "{{ later }}", {"templates/web.yaml": WEB.replace("image: ", "image: mirror/")}),
}


@pytest.mark.long
@needs_helm
@pytest.mark.parametrize("name", list_cases(CONSTANTS, "constant"))
def test_an_undefined_function_passes_only_if_no_helm_could_show_a_change(name):
    code, template, edits = CONSTANTS[name]
    commit(CHART | {"templates/other.yaml": template})
    write({"Chart.yaml": CHART["Chart.yaml"].replace("1.0.0", "1.0.1")} | edits)
    assert check()[0] == code


EDITS = {
    "generator": "configMapGenerator: [{name: a}, {name: a}]",
    "patch": """patches: [{target: {name: web}, patch: '[{"op": "remove", "path": "/absent"}]'}]""",
    "replacement": "replacements: [{source: {name: web, fieldPath: absent}, targets: [{select: {name: web}}]}]",
    "variable": "vars: [{name: A, objref: {apiVersion: v1, kind: Service, name: absent}}]",
}


@pytest.mark.long
@needs_kustomize
@pytest.mark.parametrize("name", list_cases(EDITS, "generator"))
def test_an_old_mistake_of_a_kustomization_does_not_block(name):
    commit({"kustomization.yaml": f"resources: [web.yaml]\n{EDITS[name]}", "web.yaml": WEB})
    write({"web.yaml": WEB.replace("image: ", "image: mirror/")})
    assert check()[0] == 0


RELEASE = "releases:\n- chart: ./web\n  name: "
TEMPLATES = {
    "helmfile": {"helmfile.yaml.gotmpl": RELEASE + '{{ FUNCTION "web" }}'},
    "values of a release": {"helmfile.yaml": RELEASE + "web\n  values: [a.gotmpl]", "a.gotmpl": 'a: {{ FUNCTION "web" }}'},
    "ApplicationSet": {"root.yaml": make_set(LIST, "{{ FUNCTION .app }}", "web", goTemplate=True)},
}


@pytest.mark.long
@needs_helm
@pytest.mark.parametrize("name", list_cases(TEMPLATES, "helmfile"))
def test_a_function_of_a_deployer_blocks_only_if_another_helm_may_have_it(name):
    def call(function):
        return {file: text.replace("FUNCTION", function) for file, text in TEMPLATES[name].items()}

    chart = {f"web/{file}": text for file, text in CHART.items()}
    for function, expected in ("normalize" if name == "ApplicationSet" else "readFile", 0), ("toLaterFormat", 2):
        commit(chart | call(function))
        write({"README.md": function})
        assert check()[0] == 0
        write({"web/templates/web.yaml": WEB.replace("image: ", "image: mirror/")})
        code, results = invoke("verify --base HEAD")
        assert (code, "does not know the function" in str(results)) == (expected, bool(expected))
    write(call("lower"))
    assert check()[0] == 0


def test_a_placeholder_has_one_value_in_all_objects():
    old, added = [each | {"metadata": {"name": "web", "namespace": "${NAMESPACE}"}} for each in (web(), BLOCKING)]
    propose([old], [old, added])
    assert check() == FOUND


def test_a_violation_that_rests_on_a_guess_is_undecided():
    propose([web(replicas="${COUNT}")], [web(replicas="${COUNT}"), b.budget("web", minAvailable=2)])
    assert check() == (2, "", 0)


def test_a_change_within_a_broken_file_is_not_checked():
    commit(FILES["file"])
    write({"other.yaml": FILES["file"]["other.yaml"] + "B"})
    assert check() == (0, "", 0)


def test_a_new_broken_file_can_be_accepted():
    commit({"web.yaml": WEB})
    write({"more/other.yaml": FILES["file"]["other.yaml"]})
    assert paste_entries() == 0


def test_a_new_file_may_have_placeholders():
    commit({"settings.yaml": yaml.safe_dump(SETTINGS)})
    write(FILES["variable"])
    assert check() == (0, "", 1)


def test_a_broken_document_excuses_no_second_one():
    broken = "---\napiVersion: v1\ndata: a: b\n"
    commit({"web.yaml": WEB + broken})
    write({"web.yaml": WEB + broken * 2})
    assert check()[0] == 3
