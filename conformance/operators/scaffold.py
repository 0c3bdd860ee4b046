"""Generates a starter test plan for an operator in a kubebuilder repository, for `kubeproof init`.

The plan creates the resources in config/samples, changes a field of each (changes.py), deletes them, and creates them again.
Its setup is what `make deploy` would apply, or the plain files in config/ if the kustomization cannot be rendered. The
manager's Deployment is omitted, because the tests run the operator as a local process. That Deployment supplies the arguments,
the environment and the service account.
"""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

import yaml

from kubeproof.conformance.operators.changes import find_patch, postpone_schedules
from kubeproof.conformance.operators.plan import LEAVES_CLUSTER, LOADS_CODE, VARIABLE
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.serve.manifests import LAST as WEBHOOKS
from kubeproof.conformance.serve.manifests import read_manifests
from kubeproof.conformance.systems.kubernetes.inputs import files
from kubeproof.conformance.systems.kubernetes.inputs.kustomizations import find_kustomization
from kubeproof.conformance.systems.kubernetes.inputs.rendering import render_kustomization
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.strategy import Object

RBAC = frozenset({"ServiceAccount", "Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding"})
EXISTING_NAMESPACES = frozenset({"default", "kube-system", "kube-public", "kube-node-lease"})
PLAN = "plan.yaml"
SETUP = "plan-setup.yaml"
DEFAULT = "config/default"
COMMAND = ("bin/manager", "--metrics-bind-address=0", "--health-probe-bind-address=0")
LISTENER_FLAGS = re.compile(r"--(metrics-[\w-]+|health-probe-bind-address)(=.*)?")
CONFIGURATION = """\
# Where the operator gets no pod, as on macOS, remove --leader-elect.
operators = [
  {{ plan = "{plan}", command = {command}{account} }},
]
"""
END = """\
# invariants:
#   few_pods: objects("pods").size() <= 10
"""


class FirstPlan(NamedTuple):
    """The texts of a plan and of its setup. `service_account` is NAMESPACE/NAME. `notes` say what the plan leaves out."""

    text: str
    setup: str
    command: Sequence[str]
    service_account: str | None
    notes: Sequence[str]

    @property
    def configuration(self) -> str:
        """The lines by which `kubeproof verify` runs the plan."""
        account = f", service_account = {json.dumps(self.service_account)}" if self.service_account else ""
        return CONFIGURATION.format(plan=PLAN, command=json.dumps(shlex.join(self.command), ensure_ascii=False), account=account)


def generate_first_plan(folder: Path) -> FirstPlan | None:
    """Return a plan for this repository, or None unless config/samples has a sample of a kind that it defines."""
    if not (folder / "config/samples").is_dir():
        return None
    notes: list[str] = []
    objects = _render(folder, notes) or _gather(folder)
    definitions = {kind: value for value in objects if (kind := _find_defined(value))}
    samples: dict[tuple[str, ...], tuple[object, Object]] = {}
    for name, values in _find_files(folder, "config/samples", lambda value: _get_group_kind(value) in definitions):
        for value in values:  # samples of several versions are often the same object
            # A step can refer to a file only if that has a single object. Otherwise the object is inlined.
            source = value if values[1:] else name
            if (postponed := postpone_schedules(value)) != value:
                notes.append(f"the schedule in {name} is postponed, so what it starts is not tested: the clock would decide")
                source = postponed
            samples.setdefault((value["kind"], _get_namespace(value), value["metadata"]["name"]), (source, value))
    if not samples:
        return None
    sources = [source for source, _ in samples.values()]
    patches = [patch for _, value in samples.values() if (patch := _make_patch_step(value, definitions[_get_group_kind(value)]))]
    if not patches:
        notes.append("no field of a sample is known to allow a change: add a `patch` step")
    phases = (("create", sources), ("patch", patches), ("delete", sources[::-1]), ("create", sources))
    deployment, container = _find_manager(objects)
    setup = [value for value in objects if value is not deployment]
    setup = [*_define_missing(setup, [value for _, value in samples.values()]), *setup]
    lines = [
        *(f"# Note: {note}" for note in notes),
        f"setup: [{SETUP}]",
        f"environment: {json.dumps(_read_environment(container, deployment))}",
        "steps:",
        *(f"- {verb}: {json.dumps(value)}" for verb, targets in phases for value in targets),
    ]
    head = "# Written by `kubeproof init` from config/. Keep it current when definitions, roles or webhooks change.\n"
    text = head + yaml.safe_dump_all(setup, sort_keys=False)
    return FirstPlan("\n".join([*lines, END]), text, _make_command(container), _find_account(objects, deployment), notes)


def _render(folder: Path, notes: list[str]) -> list[Object]:
    """Return what `make deploy` applies; nothing, and a note, if that cannot be rendered."""
    if not find_kustomization(folder / DEFAULT):
        return []
    try:
        return [
            manifest.value for manifest in files.read_manifests([render_kustomization(str(folder / DEFAULT), Limits())], Limits())
        ]
    except InvalidInput as error:
        reason = re.split("; |, or ", error.args[2])[0]
        notes.append(f"the setup lacks the patches of {DEFAULT} ({reason})")
        return []


def _gather(folder: Path) -> list[Object]:
    """Return the objects of the plain files, with the namespace that the kustomization would give to roles."""
    wanted: dict[str, Callable[[Object], bool]] = {
        "config/crd": lambda value: bool(_find_defined(value)),
        "config/rbac": lambda value: value["kind"] in RBAC,
        "config/webhook": lambda value: value["kind"] in WEBHOOKS,
        "config/manager": lambda value: value["kind"] in ("Namespace", "Deployment"),
    }
    objects = [
        value
        for subfolder, is_wanted in wanted.items()
        for _, values in _find_files(folder, subfolder, is_wanted)
        for value in values
    ]
    namespace = next((_get_namespace(value) for value in objects if value["kind"] == "ServiceAccount"), "default")
    for value in objects:
        if value["kind"] in ("Role", "RoleBinding"):
            value["metadata"].setdefault("namespace", namespace)
    return objects


def _find_files(folder: Path, subfolder: str, is_wanted: Callable[[Object], bool]) -> Iterator[tuple[str, list[Object]]]:
    """Yield the files that contain only wanted objects. This skips the kustomizations and patches in the same folders."""
    for path in sorted(path for path in (folder / subfolder).rglob("*") if path.suffix in (".yaml", ".yml") and path.is_file()):
        try:
            values = [manifest.value for manifest in read_manifests([str(path)])]
        except InvalidInput:
            continue
        if values and all(map(is_wanted, values)):
            yield path.relative_to(folder).as_posix(), values


def _make_patch_step(sample: Object, definition: Object) -> Object | None:
    """Return the object of a `patch` step."""
    for version in items(definition, "spec", "versions"):
        schema = at(version, "schema", "openAPIV3Schema", "properties", "spec")
        is_of_sample = at(version, "name") == sample["apiVersion"].partition("/")[2]
        if is_of_sample and isinstance(schema, dict) and (patch := find_patch(sample.get("spec"), schema)):
            metadata = {key: value for key, value in sample["metadata"].items() if key in ("name", "namespace")}
            return {"apiVersion": sample["apiVersion"], "kind": sample["kind"], "metadata": metadata, **patch}
    return None


def _define_missing(setup: Sequence[Object], samples: Sequence[Object]) -> Iterator[Object]:
    """Yield the namespaces that objects need, and definitions for kinds of other projects, such as cert-manager."""
    present = {item["metadata"]["name"] for item in setup if item["kind"] == "Namespace"}
    for name in sorted({*map(_get_namespace, [*setup, *samples])} - EXISTING_NAMESPACES - present):
        yield {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}
    known = {(kind.group, kind.name) for kind in KINDS} | {*map(_find_defined, setup)}
    for (group, kind), value in {_get_group_kind(item): item for item in setup}.items():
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


def _find_manager(objects: Sequence[Object]) -> tuple[Object, Object]:
    """Return the operator's own Deployment and container, which the command replaces. Both are empty if there is none."""
    deployments = [value for value in objects if value["kind"] == "Deployment"]
    pairs = [
        (deployment, container)
        for deployment in deployments
        for container in items(deployment, "spec", "template", "spec", "containers")
    ]
    return min(pairs, key=lambda pair: at(pair[1], "name") != "manager", default=({}, {}))


def _make_command(container: Object) -> list[str]:
    """Return the manager's command line, without its listeners for metrics and probes."""
    command = [*COMMAND]
    is_dropped = False
    for argument in map(str, items(container, "args")):
        if argument.startswith("-"):
            is_dropped = bool(LISTENER_FLAGS.fullmatch(argument))
        if not is_dropped:
            command.append(argument.replace("/tmp/k8s-webhook-server/serving-certs", "{certificates}"))
    return command


def _read_environment(container: Object, deployment: Object) -> dict[str, str]:
    """Return the manager's variables, as far as a plan may set them."""
    downward = {"metadata.namespace": at(deployment, "metadata", "namespace") or "default", "metadata.name": "operator-{replica}"}
    environment = {}
    for variable in items(container, "env"):
        name = str(at(variable, "name"))
        value = downward.get(at(variable, "valueFrom", "fieldRef", "fieldPath"), at(variable, "value"))
        if value is not None and VARIABLE.fullmatch(name) and not (LOADS_CODE.fullmatch(name) or LEAVES_CLUSTER.fullmatch(name)):
            environment[name] = str(value)
    return environment


def _find_account(objects: Sequence[Object], deployment: Object) -> str | None:
    accounts = [value for value in objects if value["kind"] == "ServiceAccount"]
    if name := at(deployment, "spec", "template", "spec", "serviceAccountName"):
        accounts = [account for account in accounts if account["metadata"]["name"] == name]
    return f"{_get_namespace(accounts[0])}/{accounts[0]['metadata']['name']}" if len(accounts) == 1 else None


def _find_defined(value: Object) -> tuple[str, str] | None:
    match value:
        case {"kind": "CustomResourceDefinition", "spec": {"group": str(group), "names": {"kind": str(kind)}}}:
            return group, kind
    return None


def _get_group_kind(value: Object) -> tuple[str, str]:
    return value["apiVersion"].rpartition("/")[0], value["kind"]


def _get_namespace(value: Object) -> str:
    return str(value["metadata"].get("namespace") or "default")
