"""Sends requests to the tested cluster, and finds out which kinds it serves.

A partial implementation may lack discovery, or announce more than it has. So a kind counts as served if it can be listed.
"""

from kubeproof.conformance.record.kubernetes.retries import NO_RESPONSE, RETRY_S
from kubeproof.conformance.record.kubernetes.sender import Sender
from kubeproof.conformance.run.results.features import NOT_IMPLEMENTED
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.credentials import conceal_output
from kubeproof.conformance.serve.manifests import message_of
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, items, name, namespace
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.apiserver.registry import kinds
from kubeproof.impl.client.requests import Resource, get

OWNERS = ("CronJob", "Job", "Deployment", "ReplicaSet", "ReplicationController", "StatefulSet", "DaemonSet", "Service")
DEPENDENTS = ("ControllerRevision", "Pod", "Endpoints", "EndpointSlice", "PersistentVolumeClaim", "PersistentVolume")
SETTINGS = (
    "PodDisruptionBudget",
    "ResourceQuota",
    "ConfigMap",
    "ServiceAccount",
    "StorageClass",
    "PriorityClass",
    "RuntimeClass",
)
_BUILT_IN = {kind.name: kind for kind in kinds.KINDS if kind.version == "v1"}
KINDS = {kind: _BUILT_IN[kind] for kind in ("Namespace", *OWNERS, *DEPENDENTS, *SETTINGS, "Node")}
"""The kinds that plans may use, in the order in which they are deleted."""


def get_resource(kind: str) -> Resource:
    """Return the collection of a kind."""
    known = KINDS[kind]
    return Resource(f"/apis/{known.api_version}" if known.group else "/api/v1", known.plural)


def get_path(value: Object) -> str:
    """Return the path of an object."""
    return get_resource(value["kind"]).path(namespace(value), name(value))


def add_type(kind: str, value: Object) -> Object:
    """Return an object with its kind, which the items of a list lack."""
    return value | {"apiVersion": KINDS[kind].api_version, "kind": kind}


class Api(Sender):
    """A client that threads can share, and that knows the kinds of plans."""

    def list_objects(self, kind: str, retry_s: float = RETRY_S) -> tuple[Response, list[Object]]:
        """List a kind in all namespaces."""
        response = self.send(get(get_resource(kind).everywhere), retry_s)
        return response, [add_type(kind, item) for item in items(response.body, "items") if at(item, "metadata", "name")]

    def discover(self) -> dict[str, list[Object]]:
        """Return the objects of each served kind. Raises InvalidInput."""
        served = {}
        for kind, known in KINDS.items():
            response, objects = self.list_objects(kind)
            if response.code == 200 and "items" in response.body:
                served[kind] = objects
            elif response.code not in (400, 404, *NOT_IMPLEMENTED):
                problem = f"expected a list of all {known.plural}, got {describe_response(response)}"
                raise InvalidInput(self.access.url, None, problem)
        return served

    def read_version(self) -> str | None:
        """Return the version that the API server reports."""
        version = self.send(get("/version")).body.get("gitVersion")
        return version if isinstance(version, str) else None


def describe_response(response: Response) -> str:
    """Describe a failure in one line."""
    if response.code == NO_RESPONSE:
        return conceal_output(message_of(response))
    return f"status {response.code}: {conceal_output(message_of(response)):.300}"
