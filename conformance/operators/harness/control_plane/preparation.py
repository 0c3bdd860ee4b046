"""Builds the initial cluster of an operator campaign once, so that each test can start from a snapshot.

It applies the plan's setup (such as CRDs, roles and webhook configurations) to a new reference cluster, and lets that converge.
It also creates the TLS certificate and the service account token that the tests share. A manifest that the API server rejects
is reported here, before any test runs.
"""

from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from typing import NamedTuple

from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster, Snapshot
from kubeproof.conformance.operators.harness.inputs import LOOPBACK, Operator
from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.operators.harness.sandbox.certificates import issue_certificates
from kubeproof.conformance.operators.harness.sandbox.container import ContainerSpec
from kubeproof.conformance.operators.installation import strip_ca_bundles
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.serve.credentials import Certificate, generate_certificate
from kubeproof.conformance.serve.manifests import apply
from kubeproof.impl.client.requests import SERVICE_ACCOUNTS, create

TOKEN_S = 365 * 24 * 3600
ROUTES_S = 11
"""By then the route controller has marked the nodes, which it would otherwise do in every test."""
API_SERVER_NAMES = ("kubernetes", "kubernetes.default", "kubernetes.default.svc", "kubernetes.default.svc.cluster.local")


class Prepared(NamedTuple):
    """The cluster after the setup. `token` is that of the operator's service account, or "" without one."""

    snapshot: Snapshot
    identity: Certificate
    token: str
    warnings: tuple[str, ...]


def prepare(operator: Operator) -> Prepared:
    """Apply the setup to a new cluster. Raises InvalidInput."""
    # In a thread with a running event loop, such as a notebook's, the cluster would call webhooks that nobody serves yet.
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(_apply_setup, operator).result()


def _apply_setup(operator: Operator) -> Prepared:
    identity = generate_certificate(LOOPBACK, datetime.now(UTC), API_SERVER_NAMES)
    cluster = Cluster(operator, Snapshot(), identity.certificate.decode())
    warnings = list[str]()
    cluster.converge()
    for manifest in operator.setup:
        apply(strip_ca_bundles(manifest), cluster.read, warnings.append)
        cluster.components.converge()
    if own := operator.container:
        warnings += own.notes
        for secret in issue_certificates(ContainerSpec(own, cluster.objects), datetime.now(UTC), warnings.append):
            apply(own.workload._replace(value=secret), cluster.read, warnings.append)
    cluster.stay_awake(ROUTES_S)
    cluster.converge()
    if (
        own
        and operator.service_account == own.service_account
        and Key("serviceaccounts", *own.service_account.split("/")) not in cluster.objects
    ):
        raise own.workload.invalid(f"its pods need the ServiceAccount {own.service_account}: add that to `setup`")
    token = _request_token(cluster, operator.service_account) if operator.service_account else ""
    return Prepared(cluster.take_snapshot(), identity, token, tuple(warnings))


def _request_token(cluster: Cluster, account: str) -> str:
    namespace, _, name = account.partition("/")
    accounts = [key for key in cluster.objects if key.resource == "serviceaccounts"]
    if Key("serviceaccounts", namespace, name) not in accounts:
        known = ", ".join(f"{key.namespace}/{key.name}" for key in accounts if key.name != "default") or "none"
        problem = f"expected NAMESPACE/NAME of a ServiceAccount in the setup ({known}), got {account!r}"
        raise InvalidInput("--service-account", None, problem)
    request = create(f"{SERVICE_ACCOUNTS.path(namespace, name)}/token", {"spec": {"expirationSeconds": TOKEN_S}})
    token: str = cluster.read(request).body["status"]["token"]
    return token
