"""A health check, given or advised, has to fit what the API servers do with anonymous requests."""

from pathlib import Path

import pytest

from kubeproof.conformance.outages.describing import format_description
from kubeproof.conformance.outages.inputs.reading import read_spec
from kubeproof.conformance.outages.result import check_failover
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from tests.conformance.outages.clusters import diagnose
from tests.conformance.outages.files import SECRET, ZONES

RKE2 = "distribution: rke2"
CLOSED = "flags: {kube-apiserver: {anonymous-auth: false}}"
WITH_FILE = "flags: {kube-apiserver: {authentication-config: /etc/authn.yaml}}"
READYZ = "endpoint: {check: {path: /readyz}}"
KUBEADM = "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\ncontrolPlaneEndpoint: 192.0.2.10:6443\n"
TALOS = "apiVersion: v1alpha1\nkind: KubeAuthenticationConfig\nconfiguration: {anonymous: {enabled: true}}\n"
HTTP = "option httpchk GET /readyz"


def authentication(anonymous):
    return f"apiVersion: apiserver.config.k8s.io/v1beta1\nkind: AuthenticationConfiguration\nanonymous: {anonymous}\n"


def haproxy(check, options=""):
    servers = [f"  server m{number} 192.0.2.{number}:6443 check check-ssl verify none {options}\n" for number in (1, 2, 3)]
    return f"listen api\n  bind :8443\n  {check}\n{''.join(servers)}"


def keepalived(command, weight=""):
    script = f'vrrp_script api {{\n  script "{command} https://localhost:6443/readyz"\n  {weight}\n}}\n'
    return f"{script}vrrp_instance api {{\n  nopreempt\n  track_script {{\n    api\n  }}\n}}\n"


def virtual_server(status):
    check = f"SSL_GET {{\n url {{\n path /readyz\n status_code {status}\n }}\n }}"
    servers = "".join(f" real_server 192.0.2.{number} 6443 {{\n {check}\n }}\n" for number in (1, 2, 3))
    return f"virtual_server 192.0.2.10 6443 {{\n{servers}}}\n"


ONLY_READYZ = authentication("{enabled: true, conditions: [{path: /readyz}]}")
CHECKS = {
    "kubeadm": (False, READYZ),
    "flag": (True, f"{CLOSED}\n{READYZ}"),
    "k3s": (True, f"distribution: k3s\n{READYZ}"),
    "talos": (True, f"distribution: talos\n{READYZ}"),
    "rke2": (True, f"{RKE2}\n{READYZ}"),
    "k0s": (True, READYZ, "apiVersion: k0s.k0sproject.io/v1beta1\nkind: ClusterConfig\nmetadata: {name: a}\n"),
    "reopened": (False, f"{RKE2}\n{READYZ}\n{CLOSED.replace('false', 'true')}"),
    "credentials": (False, f"{RKE2}\nendpoint: {{check: {{path: /readyz, credentials: true}}}}"),
    "port": (False, f"{RKE2}\nendpoint: {{check: {{path: tcp}}}}"),
    "of-nodes": (True, f"{CLOSED}\nnode-endpoint: {{kind: local, check: {{path: /livez}}}}"),
    "of-client": (True, f"{CLOSED}\nclients: {{cilium: {{check: {{path: /readyz}}}}}}"),
    "conditions": (False, f"{RKE2}\n{WITH_FILE}\n{READYZ}", ONLY_READYZ),
    "other-path": (True, f"{WITH_FILE}\n{READYZ.replace('readyz', 'healthz')}", ONLY_READYZ),
    "disabled": (True, f"{WITH_FILE}\n{READYZ}", authentication("{enabled: false}")),
    "only-tokens": (False, f"{WITH_FILE}\n{READYZ}", authentication("null")),
    "unread-file": (True, f"{WITH_FILE}\n{READYZ}"),
    "unused-file": (True, READYZ, "cni: canal\nserver: https://192.0.2.10:9345\n", ONLY_READYZ),
    "talos-opened": (False, READYZ, TALOS),
    "haproxy": (True, RKE2, haproxy(HTTP)),
    "haproxy-version": (True, RKE2, haproxy("option httpchk GET /version")),
    "haproxy-ping": (False, "distribution: k3s", haproxy("option httpchk GET /ping")),
    "haproxy-ping-of-talos": (True, "distribution: talos", haproxy("option httpchk GET /ping")),
    "haproxy-root": (True, "", KUBEADM, haproxy("option httpchk GET /")),
    "haproxy-root-403": (False, "", KUBEADM, haproxy("option httpchk GET /\n  http-check expect status 403")),
    "haproxy-403": (True, RKE2, haproxy(f"{HTTP}\n  http-check expect status 403")),
    "haproxy-proxy": (False, RKE2, haproxy(HTTP).replace("check-ssl verify none", "port 3990")),
    "haproxy-certificate": (False, RKE2, haproxy(HTTP, "crt client.pem")),
    "haproxy-token": (False, RKE2, haproxy(f'{HTTP}\n  http-check send hdr Authorization "Bearer {SECRET}"')),
    "haproxy-401": (False, RKE2, haproxy(f"{HTTP}\n  http-check expect status 401")),
    "haproxy-401-open": (True, "", KUBEADM, haproxy(f"{HTTP}\n  http-check expect status 401")),
    "haproxy-either": (False, "", KUBEADM, haproxy(f"{HTTP}\n  http-check expect status 200,401")),
    "curl": (True, RKE2, keepalived("curl -sfk")),
    "curl-before-haproxy": (True, RKE2, keepalived("curl -sfk"), haproxy("option tcp-check")),
    "curl-certificate": (False, RKE2, keepalived("curl -sfk --cert client.pem")),
    "curl-without-fail": (False, RKE2, keepalived("curl -sk")),
    "ssl-get": (True, RKE2, virtual_server(200)),
    "ssl-get-401": (False, RKE2, virtual_server(401)),
}
"""Whether a healthy server fails the check, the keys of the description, and further files."""
LASTING = "failures: []\nstories: {broken: [{hang: kube-apiserver on cp-1, checks: fail}]}"
ADVISED = {
    "description": (f"{LASTING}\nendpoint: {{check: {{path: tcp}}, closes-connections: true}}",),
    "no-check": ("failures: [machine_loss]\nendpoint: {check: {path: none}}",),
    "single": ("failures: [machine_loss]\nendpoint: single",),
    "session": (f"{LASTING}\nendpoint: etcd-session",),
    "haproxy": (LASTING, haproxy("option tcp-check")),
    "curl": (LASTING, keepalived("curl -sk")),
    "weight": (LASTING, keepalived("curl -sfk", "weight 2")),
}
"""The clusters for which a fix adds a request, or gives one its effect."""


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(keys, *texts):
    names = [f"file{number}" for number in range(len(texts) + 1)]
    for name, text in zip(names, (ZONES + keys, *texts), strict=True):
        Path(name).write_text(text)
    return names


def list_fixes(*files):
    diagnosis = diagnose(check_failover(write(*files), Limits(), seeds=0))
    return " ".join(str(problem.fixes) for problem in diagnosis.problems)


@pytest.mark.parametrize("name", CHECKS)
def test_a_check_that_healthy_servers_fail_is_a_gap_also_in_the_printed_description(name):
    is_failing, *files = CHECKS[name]
    spec = read_spec(write(*files), Limits())
    described = "\n".join(format_description(spec))
    Path("long.yaml").write_text(described)
    assert ("anonymous-auth" in spec.ignorable) == is_failing
    assert ("anonymous-auth" in read_spec(["long.yaml"], Limits()).ignorable) == is_failing
    assert SECRET not in described


@pytest.mark.parametrize("name", ADVISED)
def test_a_fix_asks_for_access_only_where_anonymous_requests_are_refused(name):
    keys, *texts = ADVISED[name]
    assert "first give the health check credentials" in list_fixes(f"{CLOSED}\n{keys}", *texts)
    assert "credentials" not in list_fixes(keys, *texts)


def test_a_check_that_expects_401_shows_that_anonymous_requests_are_refused():
    fixes = list_fixes(LASTING, haproxy(f"{HTTP}\n  http-check expect status 401"))
    assert "according to file1:3; then expect only 200" in fixes


def test_a_check_with_a_certificate_needs_nothing_first():
    fixes = list_fixes(f"{RKE2}\n{LASTING}", haproxy("option tcp-check", "crt client.pem"))
    assert ("check /readyz" in fixes, "credentials" in fixes) == (True, False)


@pytest.mark.parametrize(
    ("keys", "checks_readiness"),
    [
        ("endpoint: balancer", True),
        (f"{RKE2}\nendpoint: balancer", False),
        (f"{CLOSED}\nendpoint: {{check: {{every: 2s}}}}", False),
        (f"{RKE2}\nendpoint: {{check: {{credentials: true}}}}", True),
        (f"{RKE2}\n{CLOSED.replace('false', '/readyz')}", True),
    ],
    ids=range(5),
)
def test_a_balancer_requests_readyz_by_default_only_if_it_can(keys, checks_readiness):
    spec = read_spec(write(keys), Limits())
    assert (spec.plane.endpoint.balancing.checks_readiness, spec.ignorable) == (checks_readiness, ())


@pytest.mark.parametrize(("process", "verdict"), [("9s", "holds"), ("2m", "unknown")])
def test_a_virtual_address_leaves_a_failed_server_no_sooner_than_described(process, verdict):
    endpoint = f"endpoint: {{kind: vip, check: {{path: /readyz}}, vrrp: {{process: {process}}}}}"
    story = "failures: []\nstories: {lost: [{lose: kube-apiserver on cp-1}]}\nrequire: {api-writes: 60s}"
    [result] = check_failover(write(f"{endpoint}\n{story}"), Limits(), seeds=0)
    assert result.verdict == verdict


def test_a_misspelt_value_is_rejected():
    with pytest.raises(InvalidInput, match="anonymous-auth of kube-apiserver: expected true, false"):
        read_spec(write(CLOSED.replace("false", "flase")), Limits())
