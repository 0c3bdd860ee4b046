"""Cells of tables, from the rules of kubectl's printers."""

from typing import Any

import pytest

from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.strategy import Kind
from kubeproof.impl.apiserver.tables import LAYOUTS, table
from kubeproof.impl.apiserver.tables.columns import duration

NOW = "2026-01-01T01:00:00Z"
CREATED = "2026-01-01T00:00:00Z"
RUNNING = {"running": {"startedAt": CREATED}}


def cells(group: str, kind: str, **fields: Any) -> dict[str, Any]:
    """The row of an object, by the names of the columns. Age and name are left out."""
    metadata = {"name": "x", "creationTimestamp": CREATED} | fields.pop("metadata", {})
    made = table(Kind(group, "v1", kind, ""), [{"metadata": metadata, **fields}], {}, NOW)
    row = dict(zip([column["name"] for column in made["columnDefinitions"]], made["rows"][0]["cells"], strict=True))
    assert row.pop("Age", "60m") == "60m"
    return {name: cell for name, cell in row.items() if name != "Name" or cell != "x"}


def container(state: dict[str, Any], **fields: Any) -> dict[str, Any]:
    return {"name": "main", "state": state, "restartCount": 0} | fields


def ended(code: int, **fields: Any) -> dict[str, Any]:
    return {"terminated": {"exitCode": code} | fields}


@pytest.mark.parametrize(
    ("status", "shown"),
    [
        ({"phase": "Pending"}, ("0/1", "Pending", "0")),
        ({"phase": "Failed", "reason": "Evicted"}, ("0/1", "Evicted", "0")),
        ({"conditions": [{"type": "PodScheduled", "reason": "SchedulingGated"}]}, ("0/1", "SchedulingGated", "0")),
        ({"phase": "Running", "containerStatuses": [container(RUNNING, ready=True)]}, ("1/1", "Running", "0")),
        ({"containerStatuses": [container({"waiting": {"reason": "CrashLoopBackOff"}})]}, ("0/1", "CrashLoopBackOff", "0")),
        ({"containerStatuses": [container(ended(1, signal=9))]}, ("0/1", "Signal:9", "0")),
        ({"containerStatuses": [container(ended(0), restartCount=2)]}, ("0/1", "ExitCode:0", "2")),
        (
            {"containerStatuses": [container(RUNNING, restartCount=2, lastState=ended(1, finishedAt="2026-01-01T00:59:00Z"))]},
            ("0/1", "", "2 (60s ago)"),
        ),
        (
            {"containerStatuses": [container(ended(0, reason="Completed")), container(RUNNING, ready=True)]},
            ("1/1", "NotReady", "0"),
        ),
        ({"initContainerStatuses": [container(ended(2))]}, ("0/1", "Init:ExitCode:2", "0")),
        ({"initContainerStatuses": [container({"waiting": {"reason": "PodInitializing"}})]}, ("0/1", "Init:0/0", "0")),
    ],
)
def test_pods(status: dict[str, Any], shown: tuple[str, ...]) -> None:
    row = cells("", "Pod", spec={"containers": [{"name": "main"}]}, status=status)
    assert (row["Ready"], row["Status"], row["Restarts"]) == shown


def test_sidecars_count_as_containers() -> None:
    spec = {"containers": [{"name": "main"}], "initContainers": [{"name": "side", "restartPolicy": "Always"}]}
    started = container(RUNNING, name="side", started=True, ready=True, restartCount=3)
    row = cells("", "Pod", spec=spec, status={"phase": "Running", "initContainerStatuses": [started]})
    assert (row["Ready"], row["Status"], row["Restarts"]) == ("1/2", "Running", "3")


def addresses(count: int) -> list[dict[str, str]]:
    return [{"ip": f"10.0.0.{number}"} for number in range(count)]


@pytest.mark.parametrize(
    ("group", "kind", "fields", "shown"),
    [
        ("", "Service", {"spec": {"type": "LoadBalancer"}}, {"External-IP": "<pending>", "Cluster-IP": "<none>"}),
        ("", "Service", {"spec": {"ports": [{"port": 80, "nodePort": 30001}]}}, {"Port(s)": "80:30001/TCP"}),
        ("", "Endpoints", {"subsets": [{"addresses": addresses(4)}]}, {"Endpoints": "10.0.0.0,10.0.0.1,10.0.0.2 + 1 more..."}),
        ("", "Endpoints", {"subsets": [{"addresses": [{"ip": "::1"}], "ports": [{"port": 1}]}]}, {"Endpoints": "[::1]:1"}),
        ("", "ResourceQuota", {"status": {"hard": {"limits.cpu": "1"}}}, {"Request": "", "Limit": "limits.cpu: 0/1"}),
        ("batch", "Job", {"spec": {"parallelism": 3}}, {"Status": "Running", "Completions": "0/1 of 3", "Duration": ""}),
        (
            "storage.k8s.io",
            "StorageClass",
            {"metadata": {"annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}},
            {"Name": "x (default)", "ReclaimPolicy": "Delete", "AllowVolumeExpansion": False},
        ),
        (
            "certificates.k8s.io",
            "CertificateSigningRequest",
            {"spec": {"expirationSeconds": 3600}, "status": {"conditions": [{"type": "Approved"}], "certificate": "YQ=="}},
            {"RequestedDuration": "60m", "Condition": "Approved,Issued"},
        ),
        (
            "resource.k8s.io",
            "ResourceClaim",
            {"status": {"allocation": {}, "reservedFor": [{}]}},
            {"State": "allocated,reserved"},
        ),
        (
            "admissionregistration.k8s.io",
            "ValidatingAdmissionPolicyBinding",
            {"spec": {"policyName": "p", "paramRef": {"name": "n"}}},
            {"PolicyName": "p", "ParamRef": "*/n"},
        ),
        ("flowcontrol.apiserver.k8s.io", "FlowSchema", {}, {"MatchingPrecedence": 0, "MissingPL": "?"}),
        ("", "LimitRange", {}, {"Created At": CREATED}),
    ],
)
def test_cells(group: str, kind: str, fields: dict[str, Any], shown: dict[str, Any]) -> None:
    assert shown.items() <= cells(group, kind, **fields).items()


@pytest.mark.parametrize(
    ("seconds", "shown"),
    [(-5, "<invalid>"), (-1, "0s"), (119, "119s"), (120, "2m"), (330, "5m30s"), (3 * 3600 - 1, "179m"), (5 * 3600 + 60, "5h1m"),
     (47 * 3600, "47h"), (7 * 86_400 + 7200, "7d2h"), (700 * 86_400, "700d"), (800 * 86_400, "2y70d"), (4000 * 86_400, "10y")],
)  # fmt: skip
def test_durations(seconds: int, shown: str) -> None:
    assert duration(seconds) == shown


def test_every_layout_fits_an_empty_object() -> None:
    """Nothing but metadata is certain to be there."""
    names = {(kind.group, kind.name) for kind in KINDS}
    assert {("", "Pod"), ("apps", "Deployment")} <= names & LAYOUTS.keys()
    for group, kind in LAYOUTS:
        cells(group, kind)
