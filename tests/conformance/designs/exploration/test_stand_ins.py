"""The samples of a design lose their confidential values, and keep all that the design or the API server can tell."""

import json

import pytest

from kubeproof.conformance.designs.exploration.samples import read_samples
from kubeproof.conformance.proofs.custom_file import import_declaration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.own_design import OwnDesign
from tests.confidential.markers import PIN, PREFIX, Markers, encode, find_markers
from tests.conformance.designs.exploration.test_users import HEAD, Cluster

DESIGN = """
Login = design.value("Login")
Pod = design.kind("Pod", resource="pods", users=["create"])
Pod.field("login", Login, "spec.containers[0].env[name=LOGIN].value")
Pod.field("mode", design.value("Mode", "fast", "safe"), "spec.containers[0].env[name=MODE].value")
Pod.field("debugs", bool, "spec.containers[0].env[name=DEBUG].value")
Secret = design.kind("Secret", resource="secrets", users=["create"])
Secret.field("login", Login, "data.login", users=["update"])

@design.invariant
def is_no_guest(secret: Secret):
    return secret.login != "guest"
"""
LOGIN = f"{PREFIX}-login"


def make(kind, name, **fields):
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, **fields}


def make_pod(**variables):
    container = {"name": "c", "image": "i", "env": [{"name": name, "value": value} for name, value in variables.items()]}
    return make("Pod", "p", spec={"containers": [container]})


SAMPLES = [
    make_pod(LOGIN=LOGIN, MODE="fast", DEBUG="false", PHASE="Running") | {"status": {"phase": "Running", "message": LOGIN}},
    make("Secret", "same", data={"login": encode(LOGIN)}) | {"x-values": {"login": [encode(f"{PREFIX}-next")]}},
    make("Secret", "guest", stringData={"login": "guest"}) | {"x-with": {"login": {"data": {"old": encode(f"{PREFIX}-old")}}}},
    make("Secret", "pull", type="kubernetes.io/dockerconfigjson", data={".dockerconfigjson": encode(json.dumps({"a": LOGIN}))}),
    make("ConfigMap", "settings", data={"a": LOGIN}, binaryData={"b": encode(f"{PREFIX}-file")}),
    Markers(1).draw_deployment(),
]


def test_the_api_server_accepts_the_placeholders_and_equal_values_stay_equal(tmp_path):
    cluster = Cluster(tmp_path, DESIGN, *(json.dumps(each) + "\n" for each in SAMPLES))
    assert not find_markers(json.dumps([*cluster.stored.values(), *cluster.steps]))
    pod = cluster.get("Pod", "p")
    login, mode, debugs, _ = (each["value"] for each in pod["spec"]["containers"][0]["env"])
    assert (mode, debugs, pod["status"]["phase"]) == ("fast", "false", "Running")
    assert cluster.get("Secret", "same")["data"]["login"] == encode(login)
    assert cluster.get("Secret", "guest")["data"]["login"] == encode("guest")


@pytest.mark.parametrize("is_compared", [True, False])
def test_a_value_that_equals_a_name_is_kept_only_if_the_design_compares_them(tmp_path, is_compared):
    design = """
Pod = design.kind("Pod", resource="pods", users=["create"])
Pod.field("login", Name, "spec.containers[0].env[name=LOGIN].value")
"""
    design += "@design.invariant\ndef knows_its_name(pod: Pod):\n    return pod.login == pod.name\n" * is_compared
    cluster = Cluster(tmp_path, design, json.dumps(make_pod(LOGIN="p")))
    assert (cluster.get("Pod", "p")["spec"]["containers"][0]["env"][0]["value"] == "p") is is_compared


@pytest.mark.parametrize(
    ("field", "condition", "given"),
    [
        ('Name, "data.a"', "secret.a == secret.name", {"data": {"a": encode("own")}}),
        ('Name, "data.a"', "secret.a == secret.name", {"stringData": {"a": "own"}}),
        ('Name, "data.a"', "secret.a == secret.name", {"x-values": {"a": [encode("own")]}}),
        ('{Text: Name}, "data"', 'secret.a["a"] == secret.name', {"data": {"a": encode("own")}}),
        ('{Text: Name}, "data"', 'secret.a["a"] == secret.name', {"stringData": {"a": "own"}}),
    ],
)
def test_an_entry_that_is_compared_with_an_equal_name_is_kept_and_no_other(tmp_path, field, condition, given):
    design = f"""
Secret = design.kind("Secret", resource="secrets", users=["create"])
Secret.field("a", {field}, users=["update"])

@design.invariant
def knows_its_name(secret: Secret):
    return {condition}
"""
    (tmp_path / "design.py").write_text(HEAD + design)
    samples = [make("Secret", "own", **given), make("Secret", "other", data={"a": encode(LOGIN)}, stringData={"b": LOGIN})]
    (tmp_path / "design.yaml").write_text(json.dumps({"items": samples}))
    with import_declaration(str(tmp_path / "design.py")) as found:
        own, other = read_samples(found, None, Limits()).written
    assert own == samples[0]
    assert not find_markers(json.dumps(other))


def test_a_run_has_no_value_and_its_samples_are_read_back_as_they_are(tmp_path):
    (tmp_path / "design.py").write_text(HEAD + DESIGN)
    (tmp_path / "design.yaml").write_text(json.dumps({"items": SAMPLES}))
    with import_declaration(str(tmp_path / "design.py")) as found:
        written = read_samples(found, None, Limits()).written
        assert not find_markers(json.dumps(written))
        assert read_samples(found, OwnDesign(found).adopt_samples([*written]).samples, Limits()).written == written


@pytest.mark.parametrize(
    "sample",
    [
        make_pod(LOGIN=PIN),
        make("Secret", "s", data=LOGIN),
        make("Secret", "s", data={"login": f"{LOGIN}!"}),
        make("Secret", "s") | {"x-values": {"login": LOGIN}},
        make("Secret", "s") | {"x-values": [{"login": [LOGIN]}]},
        make("Secret", "s") | {"x-only": {"data.login": [PIN]}},
        make("Secret", "s") | {"x-with": {"login": LOGIN}},
    ],
    ids=["number", "no map", "no base64", "no list", "no hints", "hinted number", "no patch"],
)
def test_a_mistake_is_reported_without_its_value(tmp_path, sample):
    with pytest.raises(InvalidInput) as raised:
        Cluster(tmp_path, DESIGN, json.dumps(sample))
    assert not find_markers(str(raised.value))
