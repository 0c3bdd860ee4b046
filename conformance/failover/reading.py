"""Turns the files of `kubeproof failover` into a `ClusterSpec`: a plane, its workloads, the failures to try, and the limits."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from math import inf

from msgspec import structs

from kubeproof.conformance.failover.description import Description
from kubeproof.conformance.failover.discovery import Discovery, discover
from kubeproof.conformance.failover.failures import KINDS, Kind, read_kind, read_scripted
from kubeproof.conformance.failover.flags import EVICTION_TIMEOUT, make_flag
from kubeproof.conformance.failover.layout import Layout
from kubeproof.conformance.failover.plane import Plane
from kubeproof.conformance.failover.records import KUBELET, Host
from kubeproof.conformance.failover.spec import API_WRITES, LIMITS, ClusterSpec, read_accepted, read_limits
from kubeproof.conformance.failover.workloads import Workloads
from kubeproof.conformance.run.configuration import InvalidKey, convert, reject_key
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.ndjson import read_text
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.applications import find_applications
from kubeproof.conformance.systems.kubernetes.inputs.documents import Document, Location, Origin, Printed, read_documents
from kubeproof.conformance.systems.kubernetes.inputs.files import Manifest
from kubeproof.conformance.systems.kubernetes.inputs.nodes import Nodes
from kubeproof.conformance.systems.kubernetes.invariants import ALWAYS, EVENTUALLY, Invariant, read_invariants
from kubeproof.conformance.systems.kubernetes.manifests.left_out import describe, find_unaccepted
from kubeproof.conformance.systems.kubernetes.manifests.problem import READABLE, Problem
from kubeproof.conformance.systems.kubernetes.manifests.properties import PROPERTIES
from kubeproof.conformance.systems.kubernetes.manifests.reading import Inputs, NoWorkload, OnlyLeftOut, read_inputs
from kubeproof.conformance.systems.kubernetes.manifests.world.topology import iter_strings
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.conformance.systems.kubernetes.outages import CONTROL_PLANE_ROLES
from kubeproof.impl.apiserver.schema.strict import find_repeated_keys
from kubeproof.impl.release import FEATURES_SINCE, Release


def read_spec(paths: Sequence[str], limits: Limits, release: str | None = None) -> ClusterSpec:
    """Read a description, the files of a cluster, or both. Raises InvalidInput and LimitReached."""
    description = None
    sources: list[str | Printed] = []
    for path in paths:
        # A pipe can be read only once.
        source = path if os.path.isfile(path) or os.path.isdir(path) else Printed(path, read_text(path, limits))
        if (document := _find_description(source, limits)) is None:
            sources.append(source)
        elif description is None:
            description = document
        else:
            raise InvalidInput(path, None, f"expected one description with these files, but {description.origin.file} is one too")
    value, origin = description or Document({}, Origin(paths[0]))
    try:
        given = convert(value, Description)
        return _read(structs.replace(given, release=release or given.release), origin, sources, limits)
    except InvalidKey as error:
        raise origin.make_error(error.describe(), *error.keys) from None


def group_paths(paths: Sequence[str]) -> list[Sequence[str]]:
    """Return the files of each cluster. Several descriptions are several clusters; any other files belong together."""
    if len(paths) > 1 and all(map(_may_be_description, paths)):
        return [[path] for path in paths]
    return [paths]


def _may_be_description(path: str) -> bool:
    if path == "-" or (os.path.exists(path) and not os.path.isfile(path)):
        return False
    try:
        return _find_description(path, Limits()) is not None
    except InvalidInput:  # It gets a result of its own.
        return True


def _find_description(source: str | Printed, limits: Limits) -> Document | None:
    if os.path.isdir(str(source)):
        return None
    documents = read_documents(source, limits)
    first = next(documents, None)
    if first is None or not isinstance(first.value, dict) or first.value.keys() & {"kind", "apiVersion", "items"}:
        return None
    if second := next(documents, None):
        raise second.origin.make_error("expected one document: name the files of other objects in `workloads` or `from`")
    for line, key in find_repeated_keys(first.origin.text):
        raise InvalidInput(first.origin.file, first.origin.first_line + line - 1, f"expected the key {key} only once")
    return first


def _require_distinct_keys(given: Description) -> None:
    """Reject what is given twice under keys that differ for YAML."""
    for component, flags in given.flags.items():
        for name in flags:
            if name.startswith("-") and name.lstrip("-") in flags:
                raise reject_key(("flags", component, name), "expected this flag once, with or without dashes")


def _read(given: Description, origin: Origin, sources: Sequence[str | Printed], limits: Limits) -> ClusterSpec:
    locate = partial(os.path.join, os.path.dirname(origin.file))
    found = discover([*sources, *map(locate, given.sources)], limits)
    _require_distinct_keys(given)
    flags = found.flags | {
        (component, name.lstrip("-")): make_flag(value, origin.file, origin.find_line("flags", component, name))
        for component, own in given.flags.items()
        for name, value in own.items()
    }
    layout = Layout(given, found, flags)
    plane = layout.plane
    unmodelled = [text for name, text in layout.doubts.items() if name not in given.ignore]
    if layout.is_endpoint_guessed and API_WRITES in given.require:
        unmodelled.append("the endpoint, which the input does not describe (write `endpoint`)")
    invariants = tuple(_read_invariants(given, origin))
    workloads = None
    omitted = []
    assumptions = [f"{name} makes no difference" for name in given.ignore]
    if EVICTION_TIMEOUT in flags:
        assumptions.append("pod-eviction-timeout has no effect, since tolerations decide; current releases reject the flag")
    try:
        inputs = _read_workloads(given, found, [*map(locate, given.workloads)], invariants, plane.release, limits)
    except OnlyLeftOut as error:
        omitted.append(error.args[2])
    except NoWorkload:
        if given.workloads:
            raise
    else:
        objects = inputs.objects if found.nodes else _replace_nodes(inputs, given, plane)
        workloads = Workloads(Problem(objects, None, invariants, strict=True, release=plane.release), limits)
        omitted += [*workloads.omitted, *map(describe, find_unaccepted(inputs.left_out, inputs.accepted, "node_loss"))]
        if "release" not in given.ignore:
            omitted += _list_newer_fields(objects, plane)
        if "webhooks" not in given.ignore:
            unmodelled += workloads.intercepting
        assumptions += workloads.assumptions
        assumptions += inputs.assumptions if found.nodes else _restate_nodes(inputs, given)
    if invariants and not workloads:
        raise invariants[0].make_error("expected `workloads` for an invariant to be about")
    profiles = workloads.profiles if workloads else ()
    spec = ClusterSpec(
        plane,
        _read_kinds(given, plane),
        tuple(read_scripted(plane, name, steps) for name, steps in given.stories.items()),
        read_limits(given, plane, has_workloads=bool(profiles or omitted)),
        workloads,
        profiles,
        invariants,
        tuple(unmodelled),
        tuple(omitted),
        tuple(assumptions),
    )
    return replace(spec, accepted=read_accepted(given, spec))


def _list_newer_fields(objects: Sequence[Json], plane: Plane) -> list[str]:
    """Return the fields of workloads that the reference obeys, and that an older version would drop."""
    minor = plane.version.minor or inf
    words = {*iter_strings([value.get("spec") for value in objects])}
    newer = [name for name, since in FEATURES_SINCE.items() if minor < since and words.issuperset(name.split("."))]
    return [f"workloads with {name}, which Kubernetes {plane.version.label} lacks" for name in newer]


def _read_kinds(given: Description, plane: Plane) -> tuple[Kind, ...]:
    if given.failures is None:
        # That a cluster does not survive its only zone is no news.
        return tuple(Kind(name, is_requested=False) for name in KINDS if name != "zone" or len(plane.zones) > 1)
    if not given.failures and not given.stories:
        raise reject_key(("failures",), "expected a failure or a story")
    return tuple(dict.fromkeys(read_kind(text, ("failures", number)) for number, text in enumerate(given.failures)))


def _read_invariants(given: Description, origin: Origin) -> Iterator[Invariant]:
    for when, expressions, others in ((ALWAYS, given.always, {}), (EVENTUALLY, given.eventually, given.always)):
        taken = (*LIMITS, *given.operators, *PROPERTIES, *others)
        for invariant in read_invariants(expressions, origin.file, partial(origin.find_line, when), field=when, taken=taken):
            yield replace(invariant, is_eventual=when == EVENTUALLY).resolve(READABLE)


def _read_workloads(
    given: Description, found: Discovery, paths: Sequence[str], invariants: Sequence[Invariant], release: Release, limits: Limits
) -> Inputs:
    """Read the workloads and the objects of a dump. Without Nodes, they get one that suits them. Raises NoWorkload."""
    applications = find_applications(paths, limits) if paths else []
    files = [file for application in applications for file in application.render(limits, None, None)]
    for key, value in (("node-size", given.node_size), ("schedulable-control-plane", given.schedulable_control_plane)):
        if found.nodes and value is not None:
            raise reject_key((key,), "expected either this key or the Nodes of a dump, got both")
    try:
        return read_inputs(
            [*files, _print(found.objects)],
            limits,
            nodes=Nodes() if found.nodes else Nodes(1, 1, given.node_size),
            resources=[kind.plural for invariant in invariants for kind in invariant.kinds],
            release=release,
        )
    except InvalidInput as error:
        if error.args[0] == "--node-size":
            raise reject_key(("node-size",), error.args[2]) from None
        if error.args[0] == "--nodes":
            raise reject_key(("workloads",), "expected no Nodes here: name their files in `from`") from None
        raise


def _print(manifests: Sequence[Manifest]) -> Printed:
    """Return some objects as one file, in which each keeps its location."""
    locations = {(found.value["kind"], found.name): Location(found.origin.file, found.origin.line) for found in manifests}
    text = json.dumps([manifest.value for manifest in manifests])
    return Printed("from", text.encode(), lambda kind, name, _: locations[kind, name])


def _replace_nodes(inputs: Inputs, given: Description, plane: Plane) -> tuple[Json, ...]:
    """Return the objects with a copy of the generated Node for each node of the plane."""
    model = next(value for value in inputs.objects if value["kind"] == "Node")
    is_schedulable = given.schedulable_control_plane
    if is_schedulable is None:
        is_schedulable = not plane.workers
    nodes = [copy_node(model, host) for host in plane.hosts if plane.get(host.name, KUBELET)]
    for node in nodes:
        labels = node["metadata"]["labels"]
        labels.pop(CONTROL_PLANE_ROLES[0], None)
        if fields.name(node) not in plane.workers:
            labels[CONTROL_PLANE_ROLES[0]] = ""
            if not is_schedulable:
                node["spec"] = {"taints": [{"key": CONTROL_PLANE_ROLES[0], "effect": "NoSchedule"}]}
    return (*nodes, *[value for value in inputs.objects if value["kind"] != "Node"])


def copy_node(model: Json, host: Host) -> Json:
    """Return a Node like another, with the name and the zone of a machine."""
    labels = {key: host.zone if key.endswith("/zone") else value for key, value in fields.labels(model).items()}
    return model | {"metadata": {"name": host.name, "labels": labels | {fields.HOSTNAME: host.name}}}


def _restate_nodes(inputs: Inputs, given: Description) -> list[str]:
    """Return the assumptions, with one about all nodes in place of those about the generated one."""
    others = [text for text in inputs.assumptions[1:] if "nodes have the labels" not in text]
    return [f"each node has {given.node_size or 'capacity for all pods'}, and the labels that they select", *others]
