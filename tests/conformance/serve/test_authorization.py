"""`kubeproof serve --authorization`, and the warnings in the server's log."""

import json
from pathlib import Path

import pytest

from tests import commands
from tests.conformance.serve.cluster import Cluster
from tests.conformance.serve.server import served
from tests.timing import TIMEOUT_S, wait_until

pytest.importorskip("uvicorn")
pytest.importorskip("cryptography")

RBAC, MAPS = "/apis/rbac.authorization.k8s.io/v1", "/api/v1/namespaces/default/configmaps"


@pytest.mark.parametrize(("options", "command"), [((), "check"), (("--masters", "1"), "replay")])
def test_roles_are_enforced_and_the_run_holds(tmp_path: Path, options: tuple[str, ...], command: str) -> None:
    run = tmp_path / "run"
    with (
        served(tmp_path, "--authorization", "RBAC", "--nodes", "1", "--out", str(run), *options) as server,
        server.client() as client,
    ):
        token = server.headers["Authorization"].removeprefix("Bearer ")
        review = server.send(client, "POST", "/apis/authentication.k8s.io/v1/tokenreviews", {"spec": {"token": token}})[1]
        assert review["status"]["user"]["username"] == "admin"
        binding = {"roleRef": {"kind": "ClusterRole", "name": "edit"}, "subjects": [{"kind": "Group", "name": "équipe"}]}
        assert server.send(client, "POST", f"{RBAC}/clusterrolebindings", {"metadata": {"name": "b"}} | binding)[0] == 201

        def code(path: str) -> int:
            client.putrequest("GET", path)
            groups = [("Impersonate-Group", each) for each in ("équipe", "other")]
            for name, value in (*server.headers.items(), ("Impersonate-User", "ann"), *groups):
                client.putheader(name, value.encode())
            client.endheaders()
            response = client.getresponse()
            json.load(response)
            return response.status

        wait_until(lambda: code(MAPS) == 200)  # until the role is aggregated
        assert code(f"{RBAC}/roles") == 403
    assert commands.run([command, str(run)]).returncode == 0


def test_each_own_warning_is_logged_once(tmp_path: Path) -> None:
    with served(tmp_path, "--api-only") as server, server.client() as client:
        server.headers["Impersonate-User"] = "ann"
        for name in "ab":
            path = "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies"
            assert server.send(client, "POST", path, {"metadata": {"name": name}})[0] == 201
        server.process.terminate()
        server.process.wait(TIMEOUT_S)
        assert server.process.stderr
        identity, policy = server.process.stderr.read().splitlines()
    assert "--authorization RBAC" in identity
    assert "NetworkPolicy" in policy


def test_an_aggregated_role_follows_its_parts() -> None:
    cluster, roles = Cluster(nodes=0), f"{RBAC}/clusterroles"
    a, b = ({"verbs": ["get"], "nonResourceURLs": [url]} for url in ("/a", "/b"))
    selectors = [{"matchLabels": {"part": "yes"}}]
    cluster.do("POST", roles, {"metadata": {"name": "sum"}, "aggregationRule": {"clusterRoleSelectors": selectors}, "rules": [b]})
    for name, rules in (("one", [a]), ("two", [a, b])):
        cluster.do("POST", roles, {"metadata": {"name": name, "labels": {"part": "yes"}}, "rules": rules})
    for name, rules in (("two", [a, b]), ("one", [a]), ("sum", None)):
        assert cluster.send("GET", f"{roles}/sum")["rules"] == rules
        cluster.do("DELETE", f"{roles}/{name}")
