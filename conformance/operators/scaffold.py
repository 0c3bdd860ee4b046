"""Writes a first plan for a repository with kubebuilder's layout: its samples are created, deleted, and created again."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.serve.manifests import read_manifests
from kubeproof.impl.apiserver.strategy import Object

RBAC = frozenset({"ServiceAccount", "Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding"})
EXISTING_NAMESPACES = frozenset({"default", "kube-system", "kube-public", "kube-node-lease"})
PLAN = "plan.yaml"
CONFIGURATION = """\
# To test changes of leader too, add --leader-elect; outside of a cluster the manager needs a LeaderElectionNamespace for it.
operators = [
  {{ plan = "{plan}", command = "bin/manager --metrics-bind-address=0 --health-probe-bind-address=0"{account} }},
]
"""
END = """\
# invariants:
#   few_pods: objects("pods").size() <= 10
"""


class FirstPlan(NamedTuple):
    """The text of a plan, and the ServiceAccount of the operator as NAMESPACE/NAME if the repository has exactly one."""

    text: str
    service_account: str | None

    @property
    def configuration(self) -> str:
        """The lines by which `kubeproof verify` runs the plan."""
        account = f", service_account = {json.dumps(self.service_account)}" if self.service_account else ""
        return CONFIGURATION.format(plan=PLAN, account=account)


def first_plan(folder: Path) -> FirstPlan | None:
    """A plan that belongs into this folder; None unless config/samples has a sample of a kind in config/crd."""
    definitions = dict(
        _files(folder, "config/crd", lambda each: each["kind"] == "CustomResourceDefinition" and bool(_kind(each)))
    )
    kinds = {_kind(each) for values in definitions.values() for each in values}
    rbac = dict(_files(folder, "config/rbac", lambda each: each["kind"] in RBAC))
    samples: dict[tuple[str, ...], tuple[object, Object]] = {}
    for name, values in _files(
        folder, "config/samples", lambda each: (each["apiVersion"].partition("/")[0], each["kind"]) in kinds
    ):
        for each in values:  # samples of several versions are often the same object
            samples.setdefault((each["kind"], _namespace(each), each["metadata"]["name"]), (each if values[1:] else name, each))
    if not samples:
        return None
    objects = [*(each for values in rbac.values() for each in values), *(each for _, each in samples.values())]
    namespaces = sorted({*map(_namespace, objects)} - EXISTING_NAMESPACES)
    setup = [*({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": each}} for each in namespaces), *definitions, *rbac]
    sources = [source for source, _ in samples.values()]
    steps = [
        (verb, each) for verb, some in (("create", sources), ("delete", sources[::-1]), ("create", sources)) for each in some
    ]
    lines = [
        "setup:",
        *(f"- {json.dumps(each)}" for each in setup),
        "steps:",
        *(f"- {verb}: {json.dumps(it)}" for verb, it in steps),
    ]
    accounts = [f"{_namespace(each)}/{each['metadata']['name']}" for each in objects if each["kind"] == "ServiceAccount"]
    return FirstPlan("\n".join([*lines, END]), accounts[0] if len(accounts) == 1 else None)


def _files(folder: Path, below: str, is_wanted: Callable[[Object], bool]) -> Iterator[tuple[str, list[Object]]]:
    """The files that have only wanted objects. Kustomizations and their patches are in the same folders."""
    for path in sorted(path for path in (folder / below).rglob("*") if path.suffix in (".yaml", ".yml") and path.is_file()):
        try:
            values = [each.value for each in read_manifests([str(path)])]
        except InvalidInput:
            continue
        if values and all(map(is_wanted, values)):
            yield path.relative_to(folder).as_posix(), values


def _kind(definition: Object) -> tuple[str, str] | None:
    match definition:
        case {"spec": {"group": str(group), "names": {"kind": str(kind)}}}:
            return group, kind
    return None


def _namespace(value: Object) -> str:
    return str(value["metadata"].get("namespace") or "default")
