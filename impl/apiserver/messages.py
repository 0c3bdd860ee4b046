"""Requests to the API server and its responses, without HTTP."""

from collections.abc import Mapping
from typing import Any, NamedTuple
from urllib.parse import parse_qsl, quote, unquote, urlencode


class Request(NamedTuple):
    """`path` is without the query; names of headers are in lower case. `body` is JSON: who serves clients converts the rest."""

    method: str
    path: str
    query: Mapping[str, str] = {}
    headers: Mapping[str, str] = {}
    body: bytes = b""

    @classmethod
    def to(cls, method: str, url: str, headers: Mapping[str, str] | None = None, body: bytes = b"") -> Request:
        """A request to a path with a query, as HTTP has it."""
        path, _, query = url.partition("?")
        lower = {name.lower(): value for name, value in (headers or {}).items()}
        pairs = parse_qsl(query, keep_blank_values=True) if query else []
        parameters = dict(pairs)
        if "command" in parameters:
            parameters["command"] = "\0".join(value for name, value in pairs if name == "command")
        return cls(method, unquote(path), parameters, lower, body)

    @property
    def command(self) -> list[str]:
        """The words of the command of `exec`, whose parameter is repeated. No word of a command contains a null byte."""
        return self.query["command"].split("\0") if "command" in self.query else []

    def is_set(self, name: str) -> bool:
        """Whether a boolean parameter is true (apimachinery, pkg/runtime/conversion.go)."""
        return self.query.get(name, "0").lower() not in ("0", "false")

    @property
    def url(self) -> str:
        """The path with the query."""
        query = urlencode(self.query)
        return quote(self.path) + (f"?{query}" if query else "")


class Response(NamedTuple):
    """`body` is an object to be written as JSON, a text, bytes of the type in `headers`, or an open Watch (watch.py).

    Objects in lists may be shared: do not change them. `awaited_version` is not 0 if the server has not seen the version that
    the client wants. The real server waits for it for 3 seconds: whoever has a clock repeats the request when it may be there.
    `denied_verb` is the verb that RBAC would have to grant, if it has refused the request. It is not sent to the client.
    """

    code: int
    body: Any = None
    warnings: tuple[str, ...] = ()
    headers: Mapping[str, str] = {}
    awaited_version: int = 0
    denied_verb: str = ""


class OwnWarning(str):
    """A warning that only the reference gives. `kubeproof serve` also logs it."""
