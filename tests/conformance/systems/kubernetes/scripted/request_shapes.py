"""The shapes of the requests that controllers and the scheduler send: in an audit log, in the scripts, and in the table.

`python -m tests.conformance.systems.kubernetes.scripted.request_shapes [AUDIT_LOG...]` prints those of audit logs with bodies,
or else those of the reference.
"""

import gzip
import json
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.scripted.execution import Execution
from kubeproof.conformance.systems.kubernetes.scripted.script import Script
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.requests import collection_of
from kubeproof.impl.release import DEFAULT_RELEASE, Behaviour, Release

TABLE = Path(__file__).parent / "released_requests.tsv"
COMPONENTS = ("kube-controller-manager", "cloud-controller-manager", "kube-scheduler")
FOR_ALL_KINDS = ("generic-garbage-collector", "namespace-controller")
PATCH_TYPES = {
    "application/strategic-merge-patch+json": "strategic",
    "application/merge-patch+json": "merge",
    "application/json-patch+json": "json",
    "application/apply-patch+yaml": "apply",
}
VERBS = {"GET": "get", "POST": "create", "PUT": "update", "PATCH": "patch", "DELETE": "delete"}
COLLECTION_VERBS = VERBS | {"GET": "list", "DELETE": "deletecollection"}
CONFLICT = Response(409, {"kind": "Status", "code": 409, "reason": "Conflict", "message": "the object has been modified"})


class Shape(NamedTuple):
    """A request without its names and content. `options` has the preconditions, propagation policy and grace period."""

    sender: str
    verb: str
    resource: str
    patch_type: str = "-"
    options: str = "-"

    def as_audited(self) -> Shape:
        """Return the shape without the patch type, which audit logs lack."""
        return self._replace(patch_type="-")


class Row(NamedTuple):
    """A shape and where it comes from. `sent_by` is `both`, or `release` or `reference` for a difference that remains."""

    shape: Shape
    sent_by: str
    source: str


def read_table(release: Release = DEFAULT_RELEASE) -> list[Row]:
    """Return the rows of the table that apply to a release."""
    lines = [line.split("\t") for line in TABLE.read_text().splitlines() if line and not line.startswith("#")]
    lacking = tuple(f"{behaviour.name}:" for behaviour in Behaviour if not release.has(behaviour))
    return [Row(Shape(*fields), sent_by, source) for *fields, sent_by, source in lines[1:] if not source.startswith(lacking)]


def derive_shape(user_agent: str, verb: str, resource: str, subresource: str, body: Any) -> Shape | None:
    """Return the shape of a request, or None for Events, watches, and requests of other components."""
    if not user_agent.startswith(COMPONENTS) or verb == "watch" or resource == "events":
        return None
    sender = user_agent.rpartition("/")[2].rpartition(":")[2].removeprefix("kube-")
    if sender == "scheduler" and verb == "list":
        return None  # Its informers have no user agent of their own.
    if subresource == "scale" or (sender in FOR_ALL_KINDS and (sender, resource) != ("namespace-controller", "namespaces")):
        resource = "*"
    body = body if isinstance(body, dict) else {}
    conditions = body.get("preconditions" if verb.startswith("delete") else "metadata") or {}
    options = [name for name in ("uid", "resourceVersion") if conditions.get(name)]
    if verb == "create" and not subresource:
        options = []
    if "propagationPolicy" in body:
        options.append(body["propagationPolicy"])
    if "gracePeriodSeconds" in body:
        options.append(f"grace={body['gracePeriodSeconds']}")
    return Shape(sender, verb, f"{resource}/{subresource}".removesuffix("/"), options=" ".join(options) or "-")


def read_audit_log(path: Path) -> set[Shape]:
    """Return the shapes in an audit log. A write counts only if its body was logged."""
    shapes = set()
    with gzip.open(path, "rt") if path.suffix == ".gz" else path.open() as lines:
        for line in lines:
            if not line.rstrip().endswith("}") or not any(f'"{name}/' in line for name in COMPONENTS):
                continue
            event = json.loads(line)
            target = event.get("objectRef", {})
            if "resource" in target and (event["verb"] in ("get", "list") or "requestObject" in event):
                place = target["resource"], target.get("subresource", "")
                shapes.add(derive_shape(event["userAgent"], event["verb"], *place, event.get("requestObject")))
    return {shape for shape in shapes if shape}


def _shape_of(request: Request) -> Shape | None:
    is_discovery = request.path.count("/") < (3 if request.path.startswith("/api/") else 4)
    if is_discovery or "watch" in request.query:
        return None
    resource, namespace = collection_of(request.path)
    name, _, subresource = request.path.removeprefix(resource.path(namespace)).removeprefix("/").partition("/")
    verb = (VERBS if name else COLLECTION_VERBS)[request.method]
    shape = derive_shape(request.headers["user-agent"], verb, resource.plural, subresource, json.loads(request.body or "{}"))
    if shape and verb == "patch":
        return shape._replace(patch_type=PATCH_TYPES[request.headers["content-type"]])
    return shape


class _Recorded(Execution):
    """Collects shapes. After the setup, the first of each that names a version conflicts, so that retries occur."""

    def __init__(self, script: Script, setup: Execution | None = None) -> None:
        self.shapes: set[Shape] = set()
        super().__init__(script, setup)

    def _send(self, process: str, request: Request) -> Response:
        shape = _shape_of(request)
        if shape and shape not in self.shapes:
            self.shapes.add(shape)
            if "resourceVersion" in shape.options and not self._is_setup:
                return CONFLICT
        return super()._send(process, request)


def run_scripts(scripts: Iterable[Script]) -> set[Shape]:
    """Return the shapes that the reference sends in some scripts."""
    shapes = set()
    for script in scripts:
        if script.controllers or script.cloud_controllers or script.scheduler:
            setup = _Recorded(script)
            shapes |= setup.shapes | _Recorded(script._replace(rules=(), hazards=()), setup).shapes
    return shapes


if __name__ == "__main__":
    from kubeproof.conformance.systems.kubernetes.scripted.scripts import SCRIPTS

    audited = [shape for name in sys.argv[1:] for shape in read_audit_log(Path(name))]
    for found in sorted({*audited} if sys.argv[1:] else run_scripts(make() for make in SCRIPTS.values())):
        print(*found, sep="\t")
