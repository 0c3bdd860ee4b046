"""Turns an operator's own chart, kustomization or manifests into the setup of its tests, for the key `deploy` of a plan.

The tested command takes the place of one container. Its workload stays in the setup without replicas, so the API server validates
and defaults it, and harness/sandbox/container.py reads the arguments, variables and volumes from there.

The objects of these manifests are added to the setup, except Helm's tests and the Jobs of hooks. Missing namespaces are
created, and missing kinds are defined without a schema.
"""

import json
import re
from collections.abc import Iterator, Sequence
from pathlib import Path

from kubeproof.conformance.operators.harness.inputs import OwnContainer
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.settings.releases import DEFAULT_CHOICE, ReleaseChoice
from kubeproof.conformance.serve.manifests import LAST as WEBHOOKS
from kubeproof.conformance.serve.manifests import require_address
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.kustomizations import find_kustomization
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Printed
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import CHART, Manifest, read_manifests
from kubeproof.conformance.systems.kubernetes.inputs.rendering.capabilities import Capabilities
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import (
    GUESSED_RELEASE,
    Chart,
    render_chart,
    render_kustomization,
)
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.strategy import Object

WORKLOADS = ("Deployment", "StatefulSet")
EXISTING_NAMESPACES = frozenset({"default", "kube-system", "kube-public", "kube-node-lease"})
CLUSTER_SCOPED = frozenset(kind.name for kind in KINDS if not kind.namespaced)
MAIN = re.compile(r"manager|operator|controller")
AUXILIARY = re.compile(r"proxy|webhook|injector|metrics|exporter|cert-controller|admission")
RELEASE_NAME = re.compile(r"(?=.{1,53}$)[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*")
"""What Helm allows (pkg/chartutil, ValidateReleaseName)."""


def render_installation(
    path: str,
    namespace: str = "default",
    value_files: Sequence[str] = (),
    values: Object | None = None,
    release: str = GUESSED_RELEASE,
    kubernetes: ReleaseChoice = DEFAULT_CHOICE,
) -> list[Manifest]:
    """Return what an installation into a namespace leaves in a cluster. Raises InvalidInput."""
    source: str | Printed = path
    if Path(path, CHART).is_file():
        chart = Chart(
            path, tuple(value_files), options=("--include-crds",), release=release, capabilities=Capabilities(kubernetes)
        )
        source = render_chart(chart, Limits(), values, namespace)
    elif Path(path).is_dir() and find_kustomization(Path(path)):
        source = render_kustomization(path, Limits())
    manifests = [require_address(manifest) for manifest in read_manifests([source], Limits()) if _remains(manifest.value)]
    return [manifest._replace(value=default_namespace(manifest.value, namespace)) for manifest in manifests]


def default_namespace(value: Object, namespace: str) -> Object:
    """Return an object as `kubectl --namespace` sends it. The API server ignores that for a custom kind without namespaces."""
    if not namespace or value["kind"] in CLUSTER_SCOPED or value["metadata"].get("namespace"):
        return value
    return value | {"metadata": value["metadata"] | {"namespace": namespace}}


def _remains(value: Object) -> bool:
    """Whether an object is part of an installed release, unlike its tests and the Jobs of its hooks."""
    hook = at(value, "metadata", "annotations", "helm.sh/hook")
    return hook is None or ("install" in str(hook) and value["kind"] not in ("Job", "Pod"))


def list_containers(manifests: Sequence[Manifest]) -> list[OwnContainer]:
    """Return the containers of all workloads. The likeliest to be the operator comes first."""
    found = [
        OwnContainer(manifest, str(at(container, "name")))
        for manifest in manifests
        if manifest.value["kind"] in WORKLOADS and manifest.value["apiVersion"] == "apps/v1"
        for container in items(manifest.value, "spec", "template", "spec", "containers")
    ]
    return sorted(found, key=lambda own: (len(AUXILIARY.findall(str(own))), not MAIN.search(str(own)), own.name != "manager"))


def replace_container(manifests: Sequence[Manifest], own: OwnContainer) -> tuple[list[Manifest], OwnContainer]:
    """Return the objects for a cluster in which the command stands in for a container.

    The container is returned too, with a record of the other containers and the webhooks that do not run.
    """
    labels = at(own.workload.value, "spec", "template", "metadata", "labels")
    foreign = [
        manifest.name
        for manifest in manifests
        if manifest.value["kind"] == "Service" and not _selects(at(manifest.value, "spec", "selector"), labels)
    ]
    notes = [f"the container {other} does not run" for other in list_containers(manifests) if str(other) != str(own)]
    for container in items(own.workload.value, "spec", "template", "spec", "initContainers"):
        advice = "" if own.files else ": name the files that it writes in deploy.files"
        notes.append(f"the init container {at(container, 'name')} does not run{advice}")
    setup = []
    uncalled = []
    for manifest in manifests:
        value = manifest.value
        if manifest is own.workload:
            value = value | {"spec": value["spec"] | {"replicas": 0}}
        elif value["kind"] in WEBHOOKS:
            omitted = [hook for hook in items(value, "webhooks") if at(hook, "clientConfig", "service", "name") in foreign]
            uncalled += [str(at(hook, "name")) for hook in omitted]
            value = value | {"webhooks": [hook for hook in items(value, "webhooks") if hook not in omitted]}
        setup.append(manifest._replace(value=value))
    return setup, own._replace(notes=tuple(notes), uncalled_webhooks=tuple(uncalled))


def strip_ca_bundles(manifest: Manifest) -> Manifest:
    """Remove the caBundle of each webhook behind a Service: the operator serves it with our certificate, as with envtest."""
    if manifest.value["kind"] not in (*WEBHOOKS, "CustomResourceDefinition"):
        return manifest

    def strip(value: Object) -> Object:
        if isinstance(config := value.get("clientConfig"), dict) and "service" in config:
            config.pop("caBundle", None)
        return value

    return manifest._replace(value=json.loads(json.dumps(manifest.value), object_hook=strip))


def _selects(selector: object, labels: object) -> bool:
    return isinstance(selector, dict) and isinstance(labels, dict) and selector.items() <= labels.items()


def define_missing(setup: Sequence[Object]) -> Iterator[Object]:
    """Yield the namespaces that objects need, and definitions for kinds of other projects, such as cert-manager."""
    present = {item["metadata"]["name"] for item in setup if item["kind"] == "Namespace"}
    for name in sorted({*map(get_namespace, setup)} - EXISTING_NAMESPACES - present):
        yield make_namespace(name)
    known = {(kind.group, kind.name) for kind in KINDS} | {*map(find_defined, setup)}
    for (group, kind), value in {get_group_kind(item): item for item in setup}.items():
        if (group, kind) in known or "." not in group:
            continue
        # Guess the English plural: class becomes classes, and policy becomes policies.
        plural = re.sub(r"(?<=s)$", "e", re.sub(r"(?<![aeiou])y$", "ie", kind.lower())) + "s"
        schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
        yield {
            "apiVersion": "apiextensions.k8s.io/v1",
            "kind": "CustomResourceDefinition",
            "metadata": {"name": f"{plural}.{group}"},
            "spec": {
                "group": group,
                "names": {"kind": kind, "plural": plural},
                "scope": "Cluster" if kind.startswith("Cluster") else "Namespaced",
                "versions": [{"name": value["apiVersion"].partition("/")[2], "served": True, "storage": True, "schema": schema}],
            },
        }


def make_namespace(name: str) -> Object:
    """Return a Namespace."""
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}


def find_defined(value: Object) -> tuple[str, str] | None:
    """Return the group and kind that an object defines, if it is a CustomResourceDefinition."""
    match value:
        case {"kind": "CustomResourceDefinition", "spec": {"group": str(group), "names": {"kind": str(kind)}}}:
            return group, kind
    return None


def get_group_kind(value: Object) -> tuple[str, str]:
    """Return the group and kind of an object."""
    return value["apiVersion"].rpartition("/")[0], value["kind"]


def get_namespace(value: Object) -> str:
    """Return the namespace into which kubectl would put an object."""
    return str(value["metadata"].get("namespace") or "default")
