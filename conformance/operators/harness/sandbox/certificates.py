"""Issues the certificates that the operator's installation expects from others, once for all tests.

Those are cert-manager's Certificates, and the mounted Secrets that a hook of the chart or OpenShift's service CA would create.
Each certificate is its own authority.
"""

import re
from collections.abc import Callable, Sequence
from datetime import datetime

from kubeproof.conformance.operators.harness.inputs import LOOPBACK
from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.operators.harness.sandbox.container import ContainerSpec
from kubeproof.conformance.serve.credentials import generate_certificate
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.impl.apiserver.strategy import Object

NAMES_CERTIFICATE = re.compile(r"cert|tls|webhook|admission")
CERTGEN_KEYS = {"cert": "tls.crt", "key": "tls.key", "ca": "ca.crt"}
"""The keys that kube-webhook-certgen writes, which the hooks of many charts run."""


def issue_certificates(spec: ContainerSpec, now: datetime, warn: Callable[[str], None]) -> list[Object]:
    """Return the Secrets with certificates that the cluster lacks."""
    secrets = {}
    for key, value in spec.objects.items():
        if key.resource == "certificates.cert-manager.io" and (name := at(value, "spec", "secretName")):
            target = Key("secrets", key.namespace, str(name))
            if not at(spec.objects.get(target), "data", "tls.crt"):
                secrets[target] = _make_secret(target, [*map(str, items(value, "spec", "dnsNames"))], now)
    for volume in items(spec.pod, "spec", "volumes"):
        target = Key("secrets", spec.namespace, at(volume, "secret", "secretName") or "")
        is_missing = target not in secrets and target not in spec.objects and not at(volume, "secret", "optional")
        if is_missing and NAMES_CERTIFICATE.search(target.name):
            warn(f"the setup lacks the Secret {target.name}, so it gets a self-signed certificate")
            secrets[target] = _make_secret(target, (), now)
            data = secrets[target]["stringData"]
            data |= {alias: data[name] for alias, name in CERTGEN_KEYS.items()}
    return [*secrets.values()]


def _make_secret(key: Key, hosts: Sequence[str], now: datetime) -> Object:
    certificate, private_key = generate_certificate(LOOPBACK, now, [*filter(str.isascii, hosts)])
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"namespace": key.namespace, "name": key.name},
        "stringData": {"tls.crt": certificate.decode(), "tls.key": private_key.decode(), "ca.crt": certificate.decode()},
    }
