"""Checks that the templates of a ClusterClass are in the input, and that its patches cannot change a failover.

No patch is applied, since conditions and values are templates of Go. One that adds or overwrites something decisive is a gap.
"""

import re
from collections.abc import Iterator, Sequence
from typing import Any

from kubeproof.conformance.outages.inputs.flags import is_decisive
from kubeproof.conformance.outages.inputs.readers import cluster_api
from kubeproof.conformance.outages.inputs.readers.facts import Facts
from kubeproof.conformance.outages.inputs.readers.texts import Field, nest
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Printed, read_documents

CLASS = "ClusterClass"
PLANE_TEMPLATE = "KubeadmControlPlaneTemplate"
ADVICE = "give the KubeadmControlPlane that is generated"
MASKED = re.compile(r"\$\d+")
SECTION = re.compile(
    r"spec|template|kubeadmConfigSpec|\w+Configuration|apiServer|controllerManager|scheduler|etcd|local|nodeRegistration"
    r"|kubeletExtraArgs|taints|extraEnvs|files|path|\w+KubeadmCommands|rollout|rolloutStrategy|strategy|rollingUpdate"
)
"""A variable under such a key may stand for any flag, file or command."""


def check_all(facts: Facts, documents: Sequence[Field], limits: Limits) -> None:
    """Note what is unknown about the classes among the objects of Cluster API."""
    names = {(document.get("kind").text, document.get("metadata", "name").text) for document in documents}
    for document in documents:
        spec = document.get("spec")
        if topology := spec.get("topology"):
            name = topology.get("class") or topology.get("classRef", "name")
            if (CLASS, name.text) not in names:
                facts.add_gap(CLASS, f"the ClusterClass of {topology.source} (add it, or {ADVICE})")
        if document.get("kind").text == CLASS:
            reference = spec.get("controlPlane", "ref") or spec.get("controlPlane", "templateRef")
            if (reference.get("kind").text, reference.get("name").text) not in names:
                facts.add_gap(CLASS, f"the control plane that {reference.source} refers to (add its {PLANE_TEMPLATE})")
            for patch in spec.get("patches").list_items():
                for part in _list_decisive(patch, documents, limits):
                    facts.add_gap("patches", f"the patch at {part.source}, which may change a failover ({ADVICE})")


def _list_decisive(patch: Field, documents: Sequence[Field], limits: Limits) -> Iterator[Field]:
    if patch.get("external"):
        yield patch
    for definition in patch.get("definitions").list_items():
        kind = definition.get("selector", "kind").text
        if kind in (PLANE_TEMPLATE, "KubeadmConfigTemplate"):
            for operation in definition.get("jsonPatches").list_items():
                if _may_matter(operation, kind, documents, limits):
                    yield operation


def _may_matter(operation: Field, kind: str, documents: Sequence[Field], limits: Limits) -> bool:
    keys = operation.get("path").text.split("/")[1:]
    has_generated_lines = re.search(r"(?m)^\s*\{\{", operation.get("valueFrom", "template").text)
    if keys[:1] != ["spec"] or any(map(str.isdecimal, keys)) or has_generated_lines:
        return True
    overwritten = [document.get(*keys).value for document in documents if document.get("kind").text == kind]
    try:
        values = [value for value in (*overwritten, *_read_values(operation, limits)) if value is not None]
        return any(_has_effect(operation.rewrite({"kind": kind} | nest(keys, value))) for value in values)
    except InvalidInput:  # It may be valid once it is rendered.
        return True


def _read_values(operation: Field, limits: Limits) -> list[Any]:
    """Return what an operation adds, with its variables masked. Raises InvalidInput."""
    if template := operation.get("valueFrom", "template"):
        text = template.open().mask()
        return [document.value for document in read_documents(Printed(text.file, text.content.encode(errors="replace")), limits)]
    return ["$1" if operation.get("valueFrom") else operation.get("value").value]


def _has_effect(template: Field) -> bool:
    """Whether a part of a template could change a failover. Raises InvalidInput."""
    for field in template.walk():
        if field.get("maxSurge"):
            return True
        for key in field.list_keys():
            is_open = any(MASKED.match(item.text) for item in field.get(key).list_items())
            if MASKED.search(key) or (is_open and SECTION.fullmatch(key)):
                return True
    facts = Facts()
    cluster_api.read(facts, template)
    if (
        facts.gaps
        or facts.embedded
        or facts.api_addresses
        or any(own.taints or own.replaces_default for own in facts.registrations)
    ):
        return True
    return any(is_decisive(name, flag.text) for flag_set in facts.flag_sets for name, flag in flag_set.flags.items())
