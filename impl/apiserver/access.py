"""How a server decides who sends a request, and what they may do."""

from hashlib import sha256
from typing import Literal, NamedTuple

Authorization = Literal["AlwaysAllow", "RBAC"]
"""The values of kube-apiserver's --authorization-mode that the reference has."""


class Access(NamedTuple):
    """The administrator's token is known only by its digest, so that a Run can be repeated without containing the token."""

    authorization: Authorization = "AlwaysAllow"
    admin_token_sha256: str = ""


OPEN = Access()


def digest(token: str) -> str:
    """The SHA-256 of a token, in hexadecimal."""
    return sha256(token.encode(errors="replace")).hexdigest()
