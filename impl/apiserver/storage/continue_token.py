"""Continue tokens: where the next page of a list begins, and at which version (k8s.io/apiserver, pkg/storage/continue.go)."""

import json
from base64 import urlsafe_b64decode, urlsafe_b64encode
from typing import NamedTuple

from kubeproof.impl.apiserver.storage.errors import BadRequest

API_VERSION = "meta.k8s.io/v1"


class ContinueToken(NamedTuple):
    """`start` is the first key that may follow, below the prefix of the list; a negative version stands for the newest state."""

    start: str
    version: int

    def encode(self) -> str:
        """The token for the client."""
        fields = {"v": API_VERSION, "rv": self.version, "start": self.start}
        return urlsafe_b64encode(json.dumps(fields, separators=(",", ":")).encode()).rstrip(b"=").decode()

    @classmethod
    def decode(cls, text: str) -> ContinueToken:
        """The token that a client sends back. Raises BadRequest for anything else."""
        try:
            fields = json.loads(urlsafe_b64decode(text + "=" * (-len(text) % 4)))
            start = fields["start"]
            version = fields["rv"]
        except ValueError, KeyError, TypeError, RecursionError:
            raise BadRequest("invalid continue token") from None
        if fields.get("v") != API_VERSION or not isinstance(start, str) or type(version) is not int or not start or not version:
            raise BadRequest("invalid continue token")
        if not {".", ".."}.isdisjoint(start.split("/")):
            raise BadRequest("invalid continue token: the key leaves the collection")
        # Kubernetes accepts a leading slash, which its watch cache writes into tokens (pkg/storage/continue.go).
        return cls(start.removeprefix("/"), version)
