"""Authenticates as kube-apiserver does: by a client certificate, else by a token, else as the anonymous user.

`kubeproof serve` needs only tokens, but envtest issues a client certificate to each of its users.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from hashlib import sha256
from ssl import SSLObject
from typing import TYPE_CHECKING, Any

from kubeproof.conformance.envtest.flags import Flags
from kubeproof.conformance.serve.application import Application, RequestHandler
from kubeproof.impl.apiserver.authentication import VERIFIED_USER
from kubeproof.impl.apiserver.errors import ApiError
from kubeproof.impl.apiserver.tokens import EXTRA
from kubeproof.impl.apiserver.users import ANONYMOUS, AUTHENTICATED, UNAUTHENTICATED, User

if TYPE_CHECKING:
    from kubeproof.conformance.serve.pod_streams import PodStreams

ANONYMOUS_USER = User(ANONYMOUS, "", (UNAUTHENTICATED,))
NODES = "system:nodes"
HEALTH_CHECK = b"/healthz"


class UsersApplication(Application):
    """It has no administrator's token: envtest gives its administrator a certificate."""

    def __init__(self, handler: RequestHandler, flags: Flags, streams: PodStreams | None) -> None:
        super().__init__(handler, "", streams)
        self._flags = flags

    def _authenticate(self, scope: Mapping[str, Any], headers: dict[str, str]) -> None:
        scheme, _, token = headers.get("authorization", "").partition(" ")
        user = _read_certificate(scope["tls"])
        if user is None and not (scheme.lower() == "bearer" and token):
            if not self._flags.allows_anonymous and scope["raw_path"] != HEALTH_CHECK:
                raise ApiError(401, "Unauthorized", "Unauthorized")
            user = ANONYMOUS_USER
        if self._flags.restricts_nodes:
            _reject_nodes(user or self._flags.settings.static_tokens.get(token), headers)
        if user is not None:
            headers[VERIFIED_USER] = json.dumps(user.shown())


def _read_certificate(connection: SSLObject) -> User | None:
    """Return the user of the certificate that TLS has verified, if any (apiserver, pkg/authentication/request/x509)."""
    certificate: Any = connection.getpeercert() or {}
    subject = [pair for part in certificate.get("subject", ()) for pair in part]
    name = dict(subject).get("commonName")
    if not name:
        return None
    groups = [value for key, value in subject if key == "organizationName"]
    if name != ANONYMOUS and not {AUTHENTICATED, UNAUTHENTICATED} & {*groups}:
        groups.append(AUTHENTICATED)
    digest = sha256(connection.getpeercert(binary_form=True) or b"").hexdigest()
    return User(name, "", tuple(groups), {f"{EXTRA}credential-id": (f"X509SHA256={digest}",)})


def _reject_nodes(user: User | None, headers: Mapping[str, str]) -> None:
    """The Node authorizer and NodeRestriction concern only these users, so the flags are no error for other suites."""
    if (user and NODES in user.groups) or NODES in headers.get("impersonate-group", "").split():
        raise ApiError(501, "", f"kubeproof has neither the Node authorizer nor NodeRestriction, which the group {NODES} needs")
