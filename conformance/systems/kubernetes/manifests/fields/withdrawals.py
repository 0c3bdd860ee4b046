"""Finds what a change takes from programs and their clients.

The search runs no program, and assumes that each works. The deployed version is evidence for that, but only with what it gives
them: settings, files, a user, memory, time, permissions, network paths and addresses. If the new version gives less, the
assumption has lost its support, and the result is `unknown` until a user accepts it.

The comparison follows the schema, and `table` decides. A field that it calls `Assumed` counts unless a row excuses its change.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.inputs.decoding import find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.documents import Key
from kubeproof.conformance.systems.kubernetes.inputs.fields import format_field_path
from kubeproof.conformance.systems.kubernetes.manifests.app_version import AppVersion
from kubeproof.conformance.systems.kubernetes.manifests.changing import find_pruned
from kubeproof.conformance.systems.kubernetes.manifests.cluster.workloads import ROLLING
from kubeproof.conformance.systems.kubernetes.manifests.fields import addresses, others, permissions, policies
from kubeproof.conformance.systems.kubernetes.manifests.fields.accounting import classify_field
from kubeproof.conformance.systems.kubernetes.manifests.fields.configuration import compare_settings, list_settings
from kubeproof.conformance.systems.kubernetes.manifests.fields.containers import resolve_container
from kubeproof.conformance.systems.kubernetes.manifests.fields.edits import ANY_CHANGE
from kubeproof.conformance.systems.kubernetes.manifests.fields.rows import Assumed, Edit, Modelled, Withdrawing, list_containers
from kubeproof.conformance.systems.kubernetes.manifests.fields.table import KINDS
from kubeproof.conformance.systems.kubernetes.manifests.risks import Risk, locate, make_withdrawal
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.impl.apiserver.schema import Type, type_of

Keys = tuple[Key, ...]


def find_withdrawals(old: AppVersion, new: AppVersion) -> Iterator[Risk]:
    """Yield a risk for each thing that the deployed version provides, and the new one does not."""
    pruned = find_pruned(old, new)
    kept = {ref: manifest for ref, manifest in old.unread.items() if ref not in pruned}
    applied = replace(new, unread={**kept, **new.unread})
    has_nodes = bool(old.list_kind("Node") or new.list_kind("Node"))
    for after in new.objects:
        before = old.by_ref.get(after.ref)
        type_ = type_of(after.kind.api_version, after.kind.name)
        if not before or not type_ or type_.name not in KINDS or after.is_saved:
            continue
        # Only workloads are merged with what a cluster has added to them.
        if not before.is_saved or after.kind.name in ROLLING:
            edit = Edit(before.value, after.value, {}, {}, has_nodes)
            for keys, action in _Comparison(old, applied, after.ref).compare_fields(edit, type_, ()):
                yield make_withdrawal(after.ref, locate(after.origin, *keys), action)
        if find_pod_template(after.value):
            yield from permissions.find_withdrawn(old, applied, after.ref)
            yield from policies.find_withdrawn(old, applied, after.ref)
            yield from addresses.find_withdrawn(old, applied, after.ref, pruned)
    yield from others.find_withdrawn(old, new, pruned)


class _Comparison(NamedTuple):
    """Compares the two versions of one object. Its methods yield the paths in the new one, with what the change does there."""

    old: AppVersion
    new: AppVersion
    ref: Ref

    def compare_fields(self, outer: Edit, type_: Type, keys: Keys) -> Iterator[tuple[Keys, str]]:
        """Compare two structures. Equal ones are entered too, since a container depends on its pod and its ConfigMaps."""
        for name, field in type_.fields.items():
            edit = outer._replace(old=(outer.old or {}).get(name), new=(outer.new or {}).get(name))
            if edit.old is None and edit.new is None:
                continue
            path = (*keys, name)
            rows = classify_field(type_.name, name)
            rule = next((row for row in rows if isinstance(row, Withdrawing)), None)
            if not rule and field.type.fields and any(isinstance(row, Modelled | Assumed) for row in rows):
                yield from self.compare_fields(edit, field.type, path)
            elif name in ("containers", "initContainers", "volumes") and field.type.element:
                yield from self._compare_elements(edit, field.type.element, path)
            elif edit.old != edit.new and (rule or any(isinstance(row, Assumed) for row in rows)):
                action = (rule or ANY_CHANGE).when(edit)
                if action:
                    yield path, action if isinstance(action, str) else _describe(edit, path)

    def _compare_elements(self, outer: Edit, type_: Type, keys: Keys) -> Iterator[tuple[Keys, str]]:
        former = {element["name"]: element for element in outer.old or ()}
        names = [element["name"] for element in outer.new or ()]
        unpaired = [element for name, element in former.items() if name not in names]
        for index, new in enumerate(outer.new or ()):
            old = former.get(new["name"])
            if keys[-1] == "volumes":  # What their mounts lose is found in the containers.
                if old and old.keys() == new.keys():
                    yield from self.compare_fields(outer._replace(old=old, new=new), type_, (*keys, index))
            elif old or unpaired:  # A container may have been renamed.
                yield from self._compare_containers(outer._replace(old=old or unpaired.pop(0), new=new), type_, (*keys, index))
        if keys[-1] != "volumes":
            staying = [container["name"] for container in list_containers(self.new.get_pod(self.ref))]
            for old in unpaired:
                # An init container without volumes leaves nothing behind for the others.
                if old["name"] not in staying and (keys[-1] == "containers" or old.keys() & {"volumeMounts", "restartPolicy"}):
                    yield keys, f"removes the container {old['name']}"

    def _compare_containers(self, written: Edit, type_: Type, keys: Keys) -> Iterator[tuple[Keys, str]]:
        old = _complete(written.old, self.old, self.ref)
        new = _complete(written.new, self.new, self.ref)
        edit = Edit(old, new, old, new, written.has_nodes)
        yield from self.compare_fields(edit, type_, keys)
        before = dict(list_settings(old, self.old, self.ref.namespace))
        after = dict(list_settings(new, self.new, self.ref.namespace))
        yield from ((keys, action) for action in compare_settings(edit, before, after))


def _complete(container: Json, version: AppVersion, workload: Ref) -> Json:
    """Return a container with what its pod and the LimitRanges of its namespace give it."""
    resources = container.get("resources", {})
    for found in version.list_kind("LimitRange"):
        for entry in found.value["spec"].get("limits") or ():
            if found.ref.namespace == workload.namespace and entry["type"] == "Container":
                resources = resources | {"limits": entry.get("default", {}) | resources.get("limits", {})}
    return resolve_container(container | {"resources": resources}, version.by_ref[workload].value)


def _describe(edit: Edit, keys: Keys) -> str:
    """Say what happens to a field. Lists and structures are not quoted, since they may be long or confidential."""
    path = format_field_path(keys).rpartition("template.spec.")[2]
    if edit.new is None:
        return f"removes {path}"
    if isinstance(edit.new, dict | list):
        return f"adds {path}" if edit.old is None else f"alters {path}"
    return f"sets {path} to {json.dumps(edit.new)}"
