"""Validates manifests by sending them to the reference API server, as `kubectl apply` would to a real one.

There is no point in exploring manifests that a cluster would reject. `validate` creates each object in a fresh in-process
server, and turns the first rejection into an error at the line of the offending field. Objects from a dump (`is_saved`) have
already been admitted by their cluster, so they are written directly to the store where they are needed.
"""

import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from copy import deepcopy
from random import Random

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import join_nearest
from kubeproof.conformance.run.settings.releases import ReleaseChoice
from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import WEBHOOKS, Found, find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import get_field, parse_field_path
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import UNRENDERED
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import BY_RESOURCE, Manifest
from kubeproof.conformance.systems.kubernetes.objects.confidential import conceal_rejection
from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.apiserver.strategy import Kind, Object
from kubeproof.impl.client import requests
from kubeproof.impl.release import Release

NOW = "2026-01-01T00:00:00Z"
ALLOCATED = ("clusterIPs", "ipFamilies", "ipFamilyPolicy", "healthCheckNodePort")
"""Whether these fields of a Service are valid depends on the address ranges of a cluster, which no manifest tells."""
SOUGHT_IN = {"volumeMounts": "volumes", "volumeDevices": "volumes", "claims": "resourceClaims"}
"""The list of a pod whose entries each list of a container names."""
LONG_VALUE = re.compile(r"(?<=Invalid value): \{.{120,}\}(?=: )")
"""A quoted pod template would push the reason that follows it out of the message."""


def start_server(release: Release, minor: int | None = None) -> Alone:
    """Return an in-process API server with a fixed clock."""
    return Alone(lambda: NOW, Random(0), libraries=LIBRARIES, settings=Settings(release=release, minor=minor))


def validate(objects: Iterable[Found], choice: ReleaseChoice) -> None:
    """Raise InvalidInput for the first manifest that the API server rejects. What a cluster has saved is valid."""
    # Admission reads LimitRanges, classes and accounts. Pods and claims come after them.
    ordered = sorted(objects, key=lambda found: found.kind.name in ("Pod", "PersistentVolumeClaim"))
    if not ordered:
        return
    server = start_server(choice.model, choice.unmodelled_minor)
    for found in ordered:
        if found.is_saved and found.kind.name in ("LimitRange", "PriorityClass", "RuntimeClass"):
            store(server, found)
        elif not found.is_saved:
            prepare_namespace(server, found.value)
            is_dry = found.kind.name in ("ResourceQuota", *WEBHOOKS)
            response = create(server, found.kind, strip_addresses(found.value), is_dry=is_dry)
            if response.code >= 300 and response.code != 409:
                raise make_rejection_error(found, response)


def prepare_namespace(server: Alone, value: Object) -> None:
    """Create the namespace of an object, and the account of its pods. Few inputs have them."""
    if namespace := value["metadata"].get("namespace"):
        create(server, BY_RESOURCE["namespaces"], {"metadata": {"name": namespace}})
    if template := find_pod_template(value):
        account = template["spec"].get("serviceAccountName") or "default"
        create(server, BY_RESOURCE["serviceaccounts"], {"metadata": {"name": account, "namespace": namespace}})


def make_resource(kind: Kind) -> requests.Resource:
    """Return the collection of a kind."""
    return requests.Resource(f"/apis/{kind.api_version}" if kind.group else "/api/v1", kind.plural)


def create(server: Alone, kind: Kind, value: Object, *, is_dry: bool = False) -> Response:
    """Send an object to the server."""
    request = requests.create(make_resource(kind).path(value["metadata"].get("namespace", "")), value)
    return server.handle(request._replace(query={"dryRun": "All"} if is_dry else {}))


def store(server: Alone, found: Found) -> None:
    """Write an object to the store as it is. A request would reject its resourceVersion, and reset its status."""
    given = {name: value for name, value in found.value["metadata"].items() if value and name != "resourceVersion"}
    metadata: Object = {"uid": "-".join(found.ref), "creationTimestamp": NOW, "generation": 1} | given
    key = Target(found.kind, metadata.get("namespace", ""), metadata["name"]).key
    try:
        with suppress(storage.NotFound):
            server.run(storage.delete(key))
        server.run(storage.create(key, found.kind.strategy.stored(deepcopy(found.value | {"metadata": metadata}))))
    except storage.InvalidKey:
        raise make_object_error(found, f"metadata: expected a valid name and namespace, got {key}", "metadata") from None


def make_rejection_error(found: Found, response: Response, prefix: str = "") -> InvalidInput:
    """Return the error for an object that the server has rejected, at the line of the first field that it names."""
    return next(list_rejection_errors(found, response, prefix))


def list_rejection_errors(found: Found, response: Response, prefix: str = "") -> Iterator[InvalidInput]:
    """Yield an error for each field for which the server has rejected an object, or else one for all of it."""
    causes = [cause for cause in (response.body.get("details") or {}).get("causes", ()) if cause.get("field")]
    if response.code != 422 or not causes:
        yield make_object_error(found, f"{prefix}the API server rejects it: {conceal_rejection(response.body['message'])}")
        return
    for cause in causes:
        problem = f"{cause['field']}: {UNRENDERED if '{{' in cause['message'] else cause['message']}"
        if cause.get("reason") == "FieldValueNotFound":
            problem += _name_candidates(found, cause["field"])
        yield make_object_error(found, prefix + LONG_VALUE.sub("", conceal_rejection(problem)), cause["field"])


def _name_candidates(found: Found, field: str) -> str:
    """Return where the server has sought the name in a field of a container, and which names are there."""
    keys = parse_field_path(field, found.value)
    section = next((SOUGHT_IN[key] for key in keys if isinstance(key, str) and key in SOUGHT_IN), None)
    if section is None:
        return ""
    entries = [*(get_field(find_pod_template(found.value), ("spec", section)) or ())]
    if section == "volumes":
        entries += [claim.get("metadata", {}) for claim in found.value["spec"].get("volumeClaimTemplates", ())]
    names = [entry["name"] for entry in entries if entry.get("name")]
    wanted = str(get_field(found.value, keys))
    if wanted in names:  # The server does not count an invalid volume, which has its own error.
        return ""
    return f" among the pod's `{section}` (it has {join_nearest(wanted, names) or 'none'})"


def list_own_errors(server: Alone, found: Found) -> list[InvalidInput]:
    """Return why a server rejects an object for its own content. Other rejections depend on objects that it lacks."""
    prepare_namespace(server, found.value)
    response = create(server, found.kind, strip_addresses(found.value), is_dry=True)
    return [*list_rejection_errors(found, response)] if response.code == 422 else []


def make_object_error(found: Found, problem: str, field: str = "") -> InvalidInput:
    """Return an error about an object, at the line of a field such as spec.containers[0].name."""
    if found.origin is None:
        return InvalidInput(str(found.ref), None, problem)
    return Manifest(found.value, found.origin).invalid(problem, *parse_field_path(field, found.value))


def strip_addresses(value: Object) -> Object:
    """Remove the addresses and node ports that a Service requests. Other objects are returned unchanged."""
    if value["kind"] != "Service":
        return value
    spec = {name: content for name, content in value["spec"].items() if name not in ALLOCATED}
    if spec.get("clusterIP") != "None":  # A headless Service must stay headless.
        spec.pop("clusterIP", None)
    ports = [{name: content for name, content in port.items() if name != "nodePort"} for port in spec.get("ports", ())]
    return value | {"spec": spec | {"ports": ports}}
