"""The resources whose objects the clients write, and how they are found in a server's discovery documents.

The clients change the metadata of an object, which every kind has. So any namespaced resource can be tested, given one valid
object of it. Of ConfigMaps and of the test's own custom resource they change the content, too.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from kubeproof.conformance.conform.apiserver.absences import Absences
from kubeproof.conformance.record.kubernetes.cleanup import JSON
from kubeproof.conformance.record.kubernetes.client import Client
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.features import NOT_IMPLEMENTED
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Document, read_documents
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.client.requests import Object

GROUP = "kubeproof.example.com"
BUILT_IN = "configmaps"
CUSTOM = f"samples.{GROUP}"
PODS = "pods"
NODE = "kubeproof-node"
POD = {"apiVersion": "v1", "kind": "Pod", "spec": {"nodeName": NODE, "containers": [{"name": "main", "image": "none"}]}}
"""The default object for pods on started servers, where no component looks for its node or its image."""
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
_ANY_OBJECT: Object = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
_SPEC = _ANY_OBJECT | {"properties": {"colour": {"type": "string"}}}
CUSTOM_DEFINITION = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": CUSTOM},
    "spec": {
        "group": GROUP,
        "scope": "Namespaced",
        "names": {"plural": "samples", "kind": "Sample"},
        "versions": [
            {
                "name": "v1",
                "served": True,
                "storage": True,
                "subresources": {"status": {}},
                "schema": {"openAPIV3Schema": _ANY_OBJECT | {"properties": {"spec": _SPEC}}},
                "selectableFields": [{"jsonPath": ".spec.colour"}],
            }
        ],
    },
}
FREE_FIELDS = {BUILT_IN: "data", CUSTOM: "spec"}
"""By resource, the field that takes any keys."""
SELECTABLE_FIELDS = {PODS: ("spec.nodeName", "status.phase"), "secrets": ("type",)}
"""Those by which Kubernetes' components select built-in resources. The definition of a custom resource names its own."""
NEEDED_VERBS = ("create", "get", "list", "delete")
ALL_VERBS = (*NEEDED_VERBS, "watch", "patch", "update", "deletecollection")
DEFAULTS = (BUILT_IN, "leases.coordination.k8s.io", "secrets", PODS)
"""A running server is tested on the first of these that it has."""
_KINDS = {".".join(filter(None, (kind.plural, kind.group))): kind for kind in KINDS}


@dataclass(frozen=True)
class Resource:
    """A resource in one version. `name` is the plural with its group, and `template` the object that new ones start from."""

    name: str
    api_version: str
    template: Object = field(compare=False)
    verbs: Sequence[str] = field(default=NEEDED_VERBS, compare=False)
    selectable_fields: Sequence[str] = field(default=(), compare=False)

    @property
    def plural(self) -> str:
        return self.name.partition(".")[0]

    @property
    def group(self) -> str:
        return self.name.partition(".")[2]

    def format_path(self, namespace: str = "", name: str = "", subresource: str = "", prefix: str = "") -> str:
        """Return the path of an object or a collection. The `prefix` follows the version, as `watch` does."""
        scope = f"namespaces/{namespace}" if namespace else ""
        return "/".join(filter(None, (_format_root(self.api_version), prefix, scope, self.plural, name, subresource)))


NAMESPACES = Resource("namespaces", "v1", {"apiVersion": "v1", "kind": "Namespace"})


def leave_unbound(pods: Resource) -> Resource:
    """Return the resource with a template that has no node, and that no scheduler takes."""
    spec = {key: value for key, value in pods.template["spec"].items() if key not in ("nodeName", "schedulingGates")}
    return replace(pods, template=pods.template | {"spec": spec | {"schedulerName": "kubeproof"}})


def read_object(path: str) -> Document:
    """Read the file of `--object`. Raises InvalidInput."""
    documents = list(read_documents(path, Limits()))
    if len(documents) != 1:
        raise InvalidInput(path, None, f"expected one object, got {len(documents)}")
    [(value, origin)] = documents
    for name in ("apiVersion", "kind"):
        if not isinstance(value, dict) or not isinstance(value.get(name), str):
            raise InvalidInput(path, origin.line, f"{name}: expected a string")
    for keys in (("metadata",), ("metadata", "labels"), ("metadata", "annotations")):
        if not isinstance(at(value, *keys), dict | None):
            raise InvalidInput(path, origin.find_line(*keys), f"{'.'.join(keys)}: expected a mapping")
    return documents[0]


def discover_default(client: Client, objects: Sequence[Document], absences: Absences) -> Resource:
    """Return the first default resource that a running server has. Raises InvalidInput."""
    unbound = leave_unbound(Resource(PODS, "v1", POD)).template
    for name in DEFAULTS:
        code = _try_list(client, Resource(name, _KINDS[name].api_version, {}))
        if code not in (404, *NOT_IMPLEMENTED):
            return discover_resources(client, [name], objects, [unbound], absences)[0]
        absences.add(name, "", f"status {code}")
    raise InvalidInput("--resource", None, f"expected a resource to test, since the server has none of {', '.join(DEFAULTS)}")


def _try_list(client: Client, resource: Resource) -> int:
    """Return the status of a list that selects nothing."""
    return client.send("GET", f"{resource.format_path('default')}?labelSelector={GROUP}", JSON).code


def discover_resources(
    client: Client, names: Sequence[str], objects: Sequence[Document], defaults: Sequence[Object], absences: Absences
) -> list[Resource]:
    """Look up resources, and give each the object of its kind, or else such a default. Raises InvalidInput."""
    templates = [*(document.value for document in objects), *defaults]
    resources = [_discover(client, name, templates, absences) for name in dict.fromkeys(names)]
    for value, origin in objects:
        if not any(resource.template is value for resource in resources):
            kinds = " or ".join(f"{resource.api_version} {resource.template['kind']}" for resource in resources)
            problem = f"expected one object for each --resource ({kinds}), got {value['apiVersion']} {value['kind']}"
            raise InvalidInput(origin.file, origin.find_line("kind"), problem)
    return resources


def _discover(client: Client, name: str, objects: Sequence[Object], absences: Absences) -> Resource:
    plural, _, group = name.partition(".")
    versions = ["v1"]
    if group:
        versions = [str(at(version, "groupVersion")) for version in _fetch_list(client, f"/apis/{group}", "versions")]
    found = []
    known = set()
    for version in versions:
        for entry in _fetch_list(client, _format_root(version), "resources"):
            known.add(str(at(entry, "name")).partition("/")[0])
            if at(entry, "name") == plural:
                found.append(_read_entry(name, version, entry, objects))
    if not known and (assumed := _assume_resource(name, objects)) and _try_list(client, assumed) == 200:
        absences.add("discovery", "", f"it lacks {assumed.api_version}")
        found.append(assumed)
    if not found:
        why = explain_unknown_value(plural, sorted(known)) if known else "the server does not have its API group"
        raise InvalidInput("--resource", None, f"{name}: {why}")
    chosen = next((resource for resource in found if resource.template in objects), found[0])
    return replace(chosen, selectable_fields=_fetch_selectable_fields(client, chosen))


def _assume_resource(name: str, objects: Sequence[Object]) -> Resource | None:
    """Return a resource as Kubernetes defines it, or as the only object of its group suggests."""
    if kind := _KINDS.get(name):
        entry = {"kind": kind.name, "namespaced": kind.namespaced, "verbs": ALL_VERBS}
        return _read_entry(name, kind.api_version, entry, objects)
    of_group = [value for value in objects if value["apiVersion"].rpartition("/")[0] == name.partition(".")[2]]
    return Resource(name, of_group[0]["apiVersion"], of_group[0], ALL_VERBS) if len(of_group) == 1 else None


def _fetch_selectable_fields(client: Client, resource: Resource) -> Sequence[str]:
    if not resource.group:
        return SELECTABLE_FIELDS.get(resource.name, ())
    definition = client.send("GET", f"{DEFINITIONS}/{resource.name}", JSON).body
    for version in at(definition, "spec", "versions") or ():
        if resource.api_version == f"{resource.group}/{at(version, 'name')}":
            return [str(at(entry, "jsonPath")).removeprefix(".") for entry in at(version, "selectableFields") or ()]
    return ()


def _read_entry(name: str, version: str, entry: Object, objects: Sequence[Object]) -> Resource:
    if not entry.get("namespaced"):
        raise InvalidInput("--resource", None, f"{name}: expected a namespaced resource: the test stays in its own namespaces")
    verbs = entry.get("verbs") or ()
    if missing := [verb for verb in NEEDED_VERBS if verb not in verbs]:
        raise InvalidInput("--resource", None, f"{name}: expected a resource with the verbs {', '.join(missing)}")
    empty = {"apiVersion": version, "kind": entry.get("kind")}
    template = next((value for value in objects if empty.items() <= value.items()), empty)
    return Resource(name, version, template, verbs)


def _fetch_list(client: Client, path: str, key: str) -> list[Any]:
    response = client.send("GET", path, JSON)
    values = at(response.body, key)
    # A mock may take any path for an empty collection.
    if response.code in (404, *NOT_IMPLEMENTED) or (response.code == 200 and isinstance(response.body, dict) and not values):
        return []
    if not isinstance(values, list):
        raise InvalidInput(f"GET {path}", None, f"expected a discovery document, got status {response.code} without one")
    return values


def _format_root(api_version: str) -> str:
    return f"/apis/{api_version}" if "/" in api_version else f"/api/{api_version}"
