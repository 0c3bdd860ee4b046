"""PodSecurity: the standards in their versions, and the labels of namespaces."""

from typing import Any

import pytest

from kubeproof.impl.apiserver.admission.pod_security_standards import violations
from tests.impl.apiserver.client import MERGE, Client, in_default

LABEL, DEFAULT, PODS = "pod-security.kubernetes.io/", "/api/v1/namespaces/default", in_default("pods")
SAFE = {
    "allowPrivilegeEscalation": False,
    "capabilities": {"drop": ["ALL"]},
    "runAsNonRoot": True,
    "seccompProfile": {"type": "RuntimeDefault"},
}
PLAIN = {"containers": [{"name": "a", "image": "a"}]}


def spec(context: dict[str, Any] | None = None, container: dict[str, Any] | None = None, **fields: Any) -> dict[str, Any]:
    """A spec that the level restricted allows, but for the changes."""
    return {"containers": [{"name": "a", "image": "a", "securityContext": SAFE | (context or {})} | (container or {})]} | fields


def label(client: Client, **labels: str) -> tuple[int, Any]:
    named = {LABEL + name.replace("_", "-"): value for name, value in labels.items()}
    return client.send("PATCH", DEFAULT, {"metadata": {"labels": named}}, MERGE)


@pytest.fixture
def client() -> Client:
    client = Client()
    client.create("default", in_default("serviceaccounts"))
    return client


@pytest.mark.parametrize(
    ("changed", "level", "reason", "allowed_in"),
    [
        (spec({"appArmorProfile": {"type": "Unconfined"}}), "baseline", "forbidden AppArmor profile", None),
        (spec({"capabilities": {"add": ["SYS_ADMIN"]}}), "baseline", "non-default capabilities", None),
        (spec(hostPID=True), "baseline", "host namespaces", None),
        (spec(volumes=[{"name": "v", "hostPath": {"path": "/"}}]), "baseline", "hostPath volumes", None),
        (spec({}, {"ports": [{"hostPort": 80}]}), "baseline", "hostPort", None),
        (spec({}, {"lifecycle": {"preStop": {"httpGet": {"host": "h"}}}}), "baseline", "probe or lifecycle host", 33),
        (spec(initContainers=[{"name": "i", "securityContext": {"privileged": True}}]), "baseline", "privileged", None),
        (spec({"procMount": "Unmasked"}), "baseline", "procMount", None),
        (spec({"seLinuxOptions": {"user": "u"}}), "baseline", "seLinuxOptions", None),
        (spec({"seccompProfile": {"type": "Unconfined"}}), "baseline", "seccompProfile", 18),
        (spec(securityContext={"sysctls": [{"name": "kernel.msgmax"}]}), "baseline", "forbidden sysctls", None),
        (spec(securityContext={"windowsOptions": {"hostProcess": True}}), "baseline", "hostProcess", None),
        (spec({"allowPrivilegeEscalation": None}), "restricted", "allowPrivilegeEscalation != false", 7),
        (spec({"capabilities": {"drop": ["ALL"], "add": ["KILL"]}}), "restricted", "unrestricted capabilities", 21),
        (spec({"procMount": "Unmasked"}, hostUsers=False), "restricted", "procMount", None),
        (spec(volumes=[{"name": "v", "nfs": {}}]), "restricted", "restricted volume types", None),
        (spec({"runAsNonRoot": None}), "restricted", "runAsNonRoot != true", None),
        (spec(securityContext={"runAsUser": 0}), "restricted", "runAsUser=0", 22),
        (spec({"seccompProfile": None}), "restricted", "seccompProfile", 18),
    ],
)
def test_each_control_finds_its_violation(changed: dict[str, Any], level: str, reason: str, allowed_in: int | None) -> None:
    pod = {"spec": changed}
    assert [each.reason for each in violations(pod, level, 36)] == [reason]
    assert violations(pod, "privileged" if level == "baseline" else "baseline", 36) == []
    if allowed_in:
        assert (violations(pod, level, allowed_in), len(violations(pod, level, allowed_in + 1))) == ([], 1)


@pytest.mark.parametrize(
    ("changed", "since"),
    [
        (spec(securityContext={"sysctls": [{"name": "net.ipv4.tcp_rmem"}]}), 32),
        (spec(securityContext={"sysctls": [{"name": "net.ipv4.tcp_notsent_lowat"}]}), 37),
        (spec(securityContext={"sysctls": [{"name": "net.ipv4.tcp_slow_start_after_idle"}]}), 37),
        (spec({"seLinuxOptions": {"type": "container_engine_t"}}), 31),
        (spec({"runAsNonRoot": None, "runAsUser": 0}, hostUsers=False), 35),
        (PLAIN | {"os": {"name": "windows"}, "securityContext": {"runAsNonRoot": True}}, 25),
    ],
)
def test_later_versions_allow_more(changed: dict[str, Any], since: int) -> None:
    assert violations({"spec": changed}, "restricted", since - 1)
    assert not violations({"spec": changed}, "restricted", since)


def test_pods_are_rejected_and_templates_get_a_warning(client: Client) -> None:
    label(client, enforce="baseline", enforce_version="v1.30")
    problem = 'PodSecurity "baseline:v1.30": host namespaces (hostPID=true)'
    code, status = client.send("POST", PODS, {"metadata": {"name": "a"}, "spec": spec(hostPID=True)})
    assert (code, status["message"]) == (403, f'pods "a" is forbidden: violates {problem}')
    client.create("a", in_default("podtemplates"), template={"spec": spec(hostPID=True)})
    assert client.warnings == [f"would violate {problem}"]
    client.create("a", PODS, spec=PLAIN)
    assert client.warnings == []


def test_existing_pods_are_reported_and_checked_when_an_image_changes(client: Client) -> None:
    label(client, warn="baseline")
    for name in "ab":
        client.create(name, PODS, spec=spec(hostIPC=True))
        assert len(client.warnings) == 1
    label(client, enforce="restricted")
    assert client.warnings[1:] == ["a (and 1 other pod): host namespaces"]
    client.patch(f"{PODS}/a", {"metadata": {"labels": {"a": "b"}}})
    debug = {"spec": {"ephemeralContainers": [{"name": "e", "image": "e"}]}}
    assert client.send("PATCH", f"{PODS}/a/ephemeralcontainers", debug, MERGE)[0] == 403


@pytest.mark.parametrize("labels", [{"enforce": "strict"}, {"audit_version": "1.30"}, {"warn": ""}])
def test_invalid_labels_are_rejected(client: Client, labels: dict[str, str]) -> None:
    assert label(client, **labels)[0] == 422


def test_an_apparmor_annotation_becomes_a_field(client: Client) -> None:
    metadata = {"annotations": {"container.apparmor.security.beta.kubernetes.io/a": "localhost/mine"}}
    container = client.create("a", PODS, metadata=metadata, spec=PLAIN)["spec"]["containers"][0]
    assert container["securityContext"] == {"appArmorProfile": {"type": "Localhost", "localhostProfile": "mine"}}
