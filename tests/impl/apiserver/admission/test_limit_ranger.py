"""Limit ranges: defaults for containers, and bounds for containers, pods and claims."""

from typing import Any

import pytest

from tests.impl.apiserver.client import Client, in_default

POD, RANGE, CLAIM = in_default("pods"), in_default("limitranges"), in_default("persistentvolumeclaims")


@pytest.fixture
def client() -> Client:
    client = Client()
    client.create("default", in_default("serviceaccounts"), automountServiceAccountToken=False)
    return client


def container(name: str = "a", requests: Any = None, limits: Any = None, **fields: Any) -> dict[str, Any]:
    return {"name": name, "image": "a:1", "resources": {"requests": requests or {}, "limits": limits or {}}, **fields}


def test_containers_get_what_they_leave_out(client: Client) -> None:
    client.create("l", RANGE, spec={"limits": [{"type": "Container", "default": {"cpu": "2"}, "defaultRequest": {"cpu": "1"}}]})
    spec = {"containers": [container(), container("b", {"cpu": "500m"})], "initContainers": [container("i", limits={"cpu": "3"})]}
    pod = client.create("p", POD, spec=spec)
    assert [each["resources"] for each in (*pod["spec"]["containers"], *pod["spec"]["initContainers"])] == [
        {"requests": {"cpu": "1"}, "limits": {"cpu": "2"}},
        {"requests": {"cpu": "500m"}, "limits": {"cpu": "2"}},
        {"requests": {"cpu": "3"}, "limits": {"cpu": "3"}},
    ]
    assert pod["metadata"]["annotations"] == {
        "kubernetes.io/limit-ranger": "LimitRanger plugin set: cpu request for container a; cpu limit for container a; "
        "cpu limit for container b"
    }


@pytest.mark.parametrize(
    ("limit", "spec", "problem"),
    [
        (
            {"min": {"cpu": "1"}},
            [container(requests={"cpu": "900m"})],
            "minimum cpu usage per Container is 1, but request is 900m",
        ),
        (
            {"max": {"memory": "1Gi"}},
            [container(limits={"memory": "2Gi"})],
            "maximum memory usage per Container is 1Gi, but limit",
        ),
        (
            {"maxLimitRequestRatio": {"cpu": "2"}},
            [container(requests={"cpu": "1"}, limits={"cpu": "3"})],
            "cpu max limit to request ratio per Container is 2, but provided ratio is 3.000000",
        ),
        ({"maxLimitRequestRatio": {"cpu": "2"}}, [container()], "ratio per Container is 2, but no request is specified"),
        ({"type": "Pod", "max": {"cpu": "1"}}, [container()], "maximum cpu usage per Pod is 1.  No limit is specified"),
        (
            {"type": "Pod", "max": {"cpu": "1"}},
            [container(limits={"cpu": "600m"}), container("b", limits={"cpu": "600m"})],
            "maximum cpu usage per Pod is 1, but limit is 1200m",
        ),
        ({"type": "Pod", "min": {"cpu": "1"}}, [container(requests={"cpu": "1"})], ""),
    ],
)
def test_pods_stay_within_the_bounds(client: Client, limit: Any, spec: Any, problem: str) -> None:
    client.create("l", RANGE, spec={"limits": [{"type": "Container"} | limit]})
    code, answer = client.send("POST", POD, {"metadata": {"name": "p"}, "spec": {"containers": spec}})
    assert (code, problem in answer.get("message", "")) == (403 if problem else 201, True)


def test_init_containers_run_before_the_others_and_sidecars_beside_them(client: Client) -> None:
    client.create("l", RANGE, spec={"limits": [{"type": "Pod", "max": {"cpu": "4"}}]})
    sidecar = container("s", limits={"cpu": "1"}, restartPolicy="Always")
    for first, code in (("3", 201), ("3500m", 403)):
        before = [sidecar, container("i", limits={"cpu": first})]
        spec = {"initContainers": before, "containers": [container(limits={"cpu": "2"})]}
        assert client.send("POST", POD, {"metadata": {"name": f"p{code}"}, "spec": spec})[0] == code


def test_claims_stay_within_the_bounds(client: Client) -> None:
    client.create(
        "l", RANGE, spec={"limits": [{"type": "PersistentVolumeClaim", "min": {"storage": "1Gi"}, "max": {"storage": "5Gi"}}]}
    )
    for size, code in (("1Gi", 201), ("5Gi", 201), ("1023Mi", 403), ("6Gi", 403)):
        spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}}
        assert client.send("POST", CLAIM, {"metadata": {"name": size.lower()}, "spec": spec})[0] == code
