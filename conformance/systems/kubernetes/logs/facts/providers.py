"""Recognizes the audit logs of managed clusters: EKS, GKE and AKS.

Their users cannot change the audit policy, reach etcd or restart a component, so verdicts.py gives them other advice. A
provider shows in the envelope of its export, or in the users as which its own components write.
"""

import re
from collections.abc import Iterable

GKE = "GKE"
GKE_REQUEST_S = 5.0
"""GKE logs only the end of a request, which is assumed to have taken no longer than client-go waits for a Lease."""
UNLOGGED_UPDATES = frozenset({("endpoints", "kube-system")})
"""The policies omit the controller manager's updates of this resource in this namespace, where it once held its lock."""
_ENVELOPES = {
    "EKS": re.compile(rb'"/aws/eks/|"kube-apiserver-audit-[0-9a-f]+"'),
    GKE: re.compile(rb'"protoPayload"'),
    "AKS": re.compile(rb'(?i)"Microsoft\.ContainerService/|"category":\s*"kube-audit'),
}
_USER_PREFIXES = {"EKS": "eks:", "AKS": "aksService"}


def recognize_export(start: bytes) -> str:
    """Return the provider whose exports start like this, or ""."""
    return next((provider for provider, envelope in _ENVELOPES.items() if envelope.search(start)), "")


def recognize_users(users: Iterable[str]) -> str:
    """Return the provider that has one of these users, or ""."""
    return next((provider for user in users for provider, prefix in _USER_PREFIXES.items() if user.startswith(prefix)), "")
