"""A client of an API server that answers at once."""

import json
from collections.abc import Callable
from copy import copy
from functools import cache
from random import Random
from typing import Any

from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.impl.apiserver.access import OPEN, Access
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.bugs import AS_RELEASED, Bugs
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.apiserver.watch import Watch
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from kubeproof.impl.store import Server

Send = Callable[..., tuple[int, Any]]
MERGE = {"Content-Type": "application/merge-patch+json"}
NOW = "2026-01-01T01:00:00Z"
MAPS = "/api/v1/namespaces/default/configmaps"


def in_default(resource: str) -> str:
    """The address of a core resource in the namespace default."""
    return f"/api/v1/namespaces/default/{resource}"


def start_server(now: Callable[[], str], release: Release = DEFAULT_RELEASE, **options: Any) -> Alone:
    """Return a server on a copy of a bootstrapped store. Bootstrapping it again would cost more than most tests."""
    first, random = _bootstrap(now(), release, **options)
    store = Server.restore(first.options, first.export(0), 0)
    return Alone(now, copy(random), store, bootstraps=False, settings=Settings(release=release), **options)


@cache
def _bootstrap(time: str, release: Release, **options: Any) -> tuple[Server, Random]:
    random = Random(1)
    return Alone(lambda: time, random, settings=Settings(release=release), **options).store, random


class Client:
    """Sends requests. A minute passes when `wait` is called. `warnings` are those of the last answer."""

    def __init__(self, bugs: Bugs = AS_RELEASED, access: Access = OPEN) -> None:
        self.minute, self.warnings = 0, list[str]()
        self.server = start_server(lambda: f"2026-01-01T00:{self.minute:02}:00Z", bugs=bugs, libraries=LIBRARIES, access=access)

    def wait(self) -> None:
        self.minute += 1

    def send(self, method: str, path: str, body: Any = None, headers: dict[str, str] | None = None) -> tuple[int, Any]:
        if isinstance(body, str):
            body = body.encode()
        data = b"" if body is None else body if isinstance(body, bytes) else json.dumps(body).encode()
        response = self.server.handle(Request.to(method, path, headers, data))
        self.warnings = [*response.warnings]
        return response.code, response.body

    def get(self, path: str) -> Any:
        code, body = self.send("GET", path)
        assert code == 200, body
        return body

    def create(self, name: str, path: str = MAPS, **fields: Any) -> Any:
        """Create an object. `metadata` is completed with the name."""
        fields["metadata"] = {"name": name} | fields.get("metadata", {})
        code, body = self.send("POST", path, fields)
        assert code == 201, body
        return body

    def patch(self, path: str, patch: Any) -> Any:
        code, body = self.send("PATCH", path, patch, MERGE)
        assert code == 200, body
        return body

    def watch(self, path: str) -> Watch:
        watch = self.get(path)
        assert isinstance(watch, Watch)
        return watch


def names(answer: Any) -> list[str]:
    """The names of a list's items."""
    return [item["metadata"]["name"] for item in answer["items"]]


def events(watch: Watch) -> list[tuple[str, str]]:
    """The types and names of the events since the last call."""
    return [(event.type, event.object["metadata"].get("name", "")) for event in watch.take(NOW)]


def causes(answer: Any) -> set[tuple[str, str]]:
    """The fields that a Status complains of, with the reasons."""
    return {(cause.get("field", ""), cause["reason"]) for cause in answer["details"]["causes"]}


def rejections(path: str, value: Any) -> str:
    """Problems that a new server finds in a new object: `spec.replicas Invalid, spec.selector Required`; "" if it takes it."""
    code, answer = Client().send("POST", path, {"metadata": {"name": "a"}} | value)
    assert code in (201, 422), answer
    return (
        ""
        if code == 201
        else ", ".join(f"{field} {reason.removeprefix('FieldValue')}" for field, reason in sorted(causes(answer)))
    )
