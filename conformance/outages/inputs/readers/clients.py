"""Reads the addresses that single clients are given: in kubeconfigs, and in the variable that client-go obeys in a pod."""

from collections.abc import Iterator, Mapping, Sequence

from kubeproof.conformance.outages.inputs.readers import kube_vip
from kubeproof.conformance.outages.inputs.readers.addresses import LOCALHOST, parse_host
from kubeproof.conformance.outages.inputs.readers.facts import ClientAddress, Facts
from kubeproof.conformance.outages.inputs.readers.texts import Field, Text, has_variable
from kubeproof.conformance.outages.inputs.records import ELECTED, KUBE_PROXY, KUBELET, Setting
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest

VARIABLE = "KUBERNETES_SERVICE_HOST"
NODE_USER = "system:node:"
USERS = {"default-auth": KUBELET} | {name: name for name in (KUBELET, KUBE_PROXY, *ELECTED)}
"""The client of each user in a kubeconfig, without the prefix `system:`. A kubelet writes `default-auth` when it joins."""
POD_SPECS = (("spec",), ("spec", "template", "spec"), ("spec", "jobTemplate", "spec", "template", "spec"))


def read_kubeconfig(facts: Facts, document: Field, client: str | None = None) -> bool:
    """Read a document if it is a kubeconfig. Its user tells whose it is; any other than a component's is that of users."""
    if document.get("kind").text != "Config" or not document.get("clusters"):
        return False
    context = _select(document.get("contexts"), document.get("current-context").text).get("context")
    server = _select(document.get("clusters"), context.get("cluster").text).get("cluster", "server")
    user = context.get("user").text
    host = _read_host(server)
    if user.startswith(NODE_USER):
        facts.client_addresses.append(ClientAddress(KUBELET, host, server.source, user.removeprefix(NODE_USER)))
    elif client := client or USERS.get(user.removeprefix("system:")):
        facts.client_addresses.append(ClientAddress(client, host, server.source))
    elif not host:
        facts.add_gap("clients", f"the server of the kubeconfig at {document.source} (give it a current-context)")
    elif host == LOCALHOST:
        facts.assumptions.append(f"users have another address than the local one at {server.source}")
    else:
        facts.add_api_address(server)
    return True


def _select(entries: Field, name: str) -> Field:
    """Return the entry with a name, or the only one. Otherwise the field is absent."""
    items = entries.list_items()
    return next((item for item in items if len(items) == 1 or item.get("name").text == name), entries.rewrite(None))


def _read_host(address: Field) -> str:
    return "" if has_variable(address.text) else parse_host(address.text)


def read_workloads(facts: Facts, manifests: Sequence[Manifest]) -> None:
    """Read the addresses of the pods of some objects, and kube-vip for Services. Raises InvalidInput."""
    documents = [Field(*manifest, Text(manifest.origin.file, "")) for manifest in manifests]
    present = {(manifest.value["kind"], manifest.name) for manifest in manifests}
    config_maps: dict[str, dict[str, Field]] = {}
    for manifest, document in zip(manifests, documents, strict=True):
        if manifest.value["kind"] == "ConfigMap":
            config_maps.setdefault(document.get("metadata", "namespace").text, {})[manifest.name] = document.get("data")
    for manifest, document in zip(manifests, documents, strict=True):
        owners = [
            (own.get("kind").text, own.get("name").text) for own in document.get("metadata", "ownerReferences").list_items()
        ]
        kind, name = manifest.value["kind"], manifest.name
        if kind in ("Pod", "ReplicaSet", "Job") and owners:
            kind, name = owners[0]
        if kind == "ReplicaSet" and owners:
            kind, name = "Deployment", name.rpartition("-")[0] or name
        if kind == "Node" or (kind != manifest.value["kind"] and (kind, name) in present):
            continue
        of_kube_vip = Facts()
        if kube_vip.read(of_kube_vip, document):
            facts.announcers += of_kube_vip.announcers
            facts.client_addresses += of_kube_vip.client_addresses
            continue
        visible = config_maps.get(document.get("metadata", "namespace").text, {})
        for container in _list_containers(document):
            if address := _find_variable(container, visible):
                facts.client_addresses.append(ClientAddress(name, *address))


def _list_containers(document: Field) -> Iterator[Field]:
    for path in POD_SPECS:
        yield from document.get(*path, "containers").list_items()


def _find_variable(container: Field, config_maps: Mapping[str, Field]) -> Setting | None:
    """Return the host in a container's variable, if it has one. It is empty if the files do not have its value."""
    for entry in reversed(container.get("env").list_items()):
        if entry.get("name").text != VARIABLE:
            continue
        if entry.get("valueFrom", "fieldRef"):
            return Setting(LOCALHOST, entry.source)
        reference = entry.get("valueFrom", "configMapKeyRef")
        data = config_maps.get(reference.get("name").text)
        value = data.get(reference.get("key").text) if data else entry.get("value")
        return Setting(_read_host(value), value.source)
    for entry in reversed(container.get("envFrom").list_items()):
        data = config_maps.get(entry.get("configMapRef", "name").text)
        if data and not entry.get("prefix") and (value := data.get(VARIABLE)):
            return Setting(_read_host(value), value.source)
    return None
