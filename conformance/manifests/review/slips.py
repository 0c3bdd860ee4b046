"""Finds what Kubernetes accepts and no property forbids, but what looks like a typo. Each becomes a warning.

With a misspelt selector, a Service has no pod to lose, so every search holds. The cluster may have what the input lacks, so none
of these is certain.
"""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from difflib import get_close_matches

from kubeproof.conformance.manifests.model.cluster.label_index import LabelIndex
from kubeproof.conformance.manifests.reading.accepted import TYPO
from kubeproof.conformance.manifests.reading.app_version import AppVersion, exists_everywhere
from kubeproof.conformance.manifests.review.citing import Keys
from kubeproof.conformance.manifests.review.fields.rows import list_ports
from kubeproof.conformance.manifests.review.resolving import AUTOSCALER, find_naming_paths
from kubeproof.conformance.manifests.review.risks import Effect, Risk, locate
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.applying.references import find_scale_target
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Decoder, Found, find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import get_field, walk
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import get_mapping
from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, ZONE
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.apiserver.label_selectors import selector_of

SIMILARITY_MIN = 0.85
PROBES = frozenset(("startupProbe", "readinessProbe", "livenessProbe"))
TOPOLOGY_KEYS = (HOSTNAME, ZONE, "topology.kubernetes.io/region")
KIND_WORDS = re.compile(r"-(?:sa|(?:service-?)?account|secrets?|credentials|cm|config(?:-?map)?|pvc|claim)$")
"""The endings by which names repeat the kind of their object."""
COPIERS = re.compile(r"reflector\.v1\.k8s\.emberstack\.com/|replicator\.v1\.mittwald\.de/|kubed\.appscode\.com/sync")
"""The annotations that have an object copied to other namespaces."""


def find_slips(version: AppVersion, objects: Sequence[Found], decoder: Decoder) -> Iterator[Risk]:
    """Yield the slips of a version. `objects` also has those that stay in the cluster."""
    workloads: dict[str, list[Found]] = {}
    for found in objects:
        if find_pod_template(found.value):
            workloads.setdefault(found.ref.namespace, []).append(found)
    by_labels = LabelIndex((each.ref, namespace, _get_labels(each)) for namespace, own in workloads.items() for each in own)
    present = {*version.providers, *[found.ref for found in objects]}
    for found in version.objects:
        if found.is_saved:
            continue
        for name, slip in decoder.slips.items():
            if slip.origin == found.origin:  # The review has the same code for a repeated list, and then takes precedence.
                yield _warn(found, slip.keys, slip.problem, slip.fix)._replace(code=("repeated", name))
        if found.kind.name in ("Service", "PodDisruptionBudget"):
            yield from _check_selector(found, workloads.get(found.ref.namespace, []), by_labels)
        if found.kind.name == "Service":
            yield from _check_target_ports(found, version)
        elif found.kind.name == AUTOSCALER:
            yield from _check_scale_target(found, present)
        elif find_pod_template(found.value):
            yield from _check_topology_keys(found)
            yield from _check_probe_ports(found, version)
    yield from _check_references(version, objects)


def _check_selector(found: Found, workloads: Sequence[Found], by_labels: LabelIndex[Ref]) -> Iterator[Risk]:
    selector = found.value.get("spec", {}).get("selector")
    keys: Keys = ("spec", "selector", "matchLabels")
    if found.kind.name == "Service":
        if not selector:
            return
        # Controllers add labels to pods, such as the name of a pod of a StatefulSet.
        selector = {"matchLabels": {key: value for key, value in selector.items() if "statefulset.kubernetes.io/" not in key}}
        keys = keys[:2]
    if by_labels.select(selector_of(selector), found.ref.namespace):
        return
    pods = [*map(_get_labels, workloads)]
    wanted = (selector or {}).get("matchLabels", {})
    if found.ref.namespace == "kube-system" or any(_may_label_itself(workload, wanted) for workload in workloads):
        remark = _warn(found, keys[:2], "it selects no pod of these manifests, but may do so in the cluster", "")
        yield remark._replace(effect=Effect.REMARK)
        return
    nearest = max(pods, key=lambda labels: len(labels.items() & wanted.items()), default={})
    wrong = next((key for key in wanted if nearest.get(key) != wanted[key]), None)
    fix = "select the labels of its pods, unless they are deployed elsewhere"
    if not pods:
        fix = f"move it from the namespace {found.ref.namespace} to that of its pods, unless they are deployed elsewhere"
        keys = ("metadata", "namespace")
    elif wrong is None:
        keys = keys[:2]
    else:
        keys = (*keys, wrong)
        existing = sorted({f"{key}: {value}" for labels in pods for key, value in labels.items()})
        for label in get_close_matches(f"{wrong}: {wanted[wrong]}", existing, 1):
            fix = f"select a label that its pods have, such as `{label}`"
    harm = "gets no endpoint" if found.kind.name == "Service" else "protects nothing"
    yield _warn(found, keys, f"it selects no pod of these manifests, so it {harm}", fix)


def _get_labels(workload: Found) -> Mapping[str, str]:
    return get_mapping(find_pod_template(workload.value), "metadata", "labels")


def _may_label_itself(workload: Found, wanted: Mapping[str, str]) -> bool:
    """Return whether a StatefulSet lacks just one label of several. The members of Vault or Patroni add that of their role."""
    labels = _get_labels(workload)
    lacking = [key for key in wanted if labels.get(key) != wanted[key]]
    if workload.kind.name != "StatefulSet" or len(wanted) == 1 or len(lacking) != 1:
        return False
    return not _find_similar(lacking[0], labels)


def _check_target_ports(service: Found, version: AppVersion) -> Iterator[Risk]:
    """A port need not be declared. But if each container declares some, one of them should get the Service's requests."""
    spec = service.value["spec"]
    pods = [version.get_pod(found.ref) for found in version.selected.get(service.ref, ())]
    containers = [each for pod in pods for each in pod["containers"]]
    containers += [each for pod in pods for each in pod.get("initContainers", ()) if each.get("restartPolicy") == "Always"]
    ports = spec.get("ports") or ()
    if spec.get("clusterIP") == "None" or not (ports and containers and all(each.get("ports") for each in containers)):
        return
    declared = sorted({port["containerPort"] for each in containers for port in each["ports"]})
    targets = [port.get("targetPort") or port["port"] for port in ports]
    if all(isinstance(target, int) and target not in declared for target in targets):
        text = f"it forwards to port {targets[0]}, but its pods declare only {join_with_and(map(str, declared))}"
        keys: Keys = ("spec", "ports", 0, "targetPort")
        if (field := locate(service.origin, *keys)) and field.value is None:
            keys = (*keys[:-1], "port")
        yield _warn(service, keys, text, "set targetPort to the port on which they listen, and declare that")


def _check_probe_ports(workload: Found, version: AppVersion) -> Iterator[Risk]:
    """Ports for health checks are often undeclared, so a number is suspect only if nothing else in the input has it."""
    declared = sorted({port["containerPort"] for port in list_ports(version.get_pod(workload.ref))})
    probes: dict[int, list[Keys]] = {}
    for keys, port in walk(workload.value) if declared else ():
        if keys[-1] == "port" and isinstance(port, int) and port not in declared and keys[-3] in PROBES:
            probes.setdefault(port, []).append(keys)
    for port, (keys, *others) in probes.items():
        text = f"its {keys[-3]} uses port {port}, but its pods declare only {join_with_and(map(str, declared))}"
        risk = _warn(workload, keys, text, f"probe the port on which the container listens; if that is {port}, declare it")
        is_local = not get_field(workload.value, (*keys[:-1], "host"))
        is_suspect = (
            is_local and get_field(workload.value, (*keys[:-3], "ports")) and not (others or _is_mentioned(port, version))
        )
        yield risk._replace(code=("slip", "probe", port), effect=Effect.WARNING if is_suspect else Effect.REMARK)


def _is_mentioned(port: int, version: AppVersion) -> bool:
    """Return whether a number stands anywhere but in probes, as in an argument or a ConfigMap."""
    number = re.compile(rf"(?<!\d){port}(?!\d)")
    fields = (field for _, manifest in version.given if number.search(manifest.origin.text) for field in walk(manifest.value))
    return any(isinstance(value, str | int) and number.search(str(value)) and PROBES.isdisjoint(keys) for keys, value in fields)


def _check_scale_target(autoscaler: Found, present: set[Ref]) -> Iterator[Risk]:
    target = find_scale_target(autoscaler.value)
    if target not in present:
        text = f"these manifests lack its target, {target}"
        yield _warn(autoscaler, ("spec", "scaleTargetRef", "name"), text, "name the workload that it should scale", target)


def _check_topology_keys(workload: Found) -> Iterator[Risk]:
    for keys, value in walk(workload.value):
        if keys[-1] == "topologyKey" and value not in TOPOLOGY_KEYS and (meant := _find_similar(value, TOPOLOGY_KEYS)):
            yield _warn(workload, keys, f"{value} is no standard label of nodes", f"write {meant}, unless your nodes have it")


def _check_references(version: AppVersion, objects: Sequence[Found]) -> Iterator[Risk]:
    """Yield each name that leads out of the input, although that has an unused object which may be meant."""
    present = {*version.providers, *[found.ref for found in objects if found.origin]}  # The others are only assumed.
    unused = sorted(version.providers.keys() - {reference.target for reference in version.users})
    for (target, key), users in version.users.items():
        user = version.by_ref[users[0]]
        if key or target in present or target.kind == "Namespace" or exists_everywhere(target) or user.is_saved:
            continue
        candidates = (ref for ref in unused if ref.kind == target.kind and _may_be_meant(version, ref, target, user.ref))
        if meant := next((ref for ref in candidates if not _is_named(version, ref)), None):
            yield _warn_of_reference(version, user, target, meant)


def _may_be_meant(version: AppVersion, candidate: Ref, target: Ref, user: Ref) -> bool:
    """Return whether an object has nearly the name of an absent one, or that very name in another namespace."""
    if candidate.namespace == target.namespace:
        short, long = sorted((KIND_WORDS.sub("", ref.name) for ref in (candidate, target)), key=len)
        has_same_stem = f"-{long}".endswith(f"-{short}")  # Charts put the name of the release before it.
        return has_same_stem or bool(_find_similar(target.name, [candidate.name]))
    if candidate.name != target.name or COPIERS.search(version.providers[candidate][0].origin.text):
        return False
    return not (version.may_be_in(candidate, target.namespace) or version.may_be_in(user, candidate.namespace))


def _is_named(version: AppVersion, wanted: Ref) -> bool:
    """Return whether an object has a use that no pod requires, as in an optional volume, an Ingress or a custom resource."""
    return any(
        any(find_naming_paths(manifest.value, wanted.kind, wanted.name))
        for ref, manifest in version.given
        if wanted.namespace in ("", ref.namespace) and manifest not in version.providers[wanted]
    )


def _warn_of_reference(version: AppVersion, user: Found, target: Ref, meant: Ref) -> Risk:
    if meant.namespace == target.namespace:
        field = "name"
        text = f"these manifests lack {target}, but have the unused {meant.name}"
        fix = f"write {meant.name}, or rename that to {target.name}"
    else:
        field = "namespace"
        text = f"its {target} is in the namespace {meant.namespace}, not in {target.namespace}"
        fix = f"move {target} to {target.namespace}, since pods can only use those of their own namespace"
    keys = ("spec", *next(find_naming_paths(user.value["spec"], target.kind, target.name), ()))
    related = locate(version.providers[meant][0].origin, "metadata", field)
    return _warn(user, keys, text, fix, target)._replace(related=related)


def _find_similar(name: str, known: Iterable[str]) -> str:
    return "".join(get_close_matches(name, sorted(known), 1, SIMILARITY_MIN))


def _warn(found: Found, keys: Keys, text: str, fix: str, target: Ref | None = None) -> Risk:
    location = locate(found.origin, *keys)
    return Risk(found.ref, location, text, ("slip", *keys[-1:]), Effect.WARNING, target=target, accepted_as=TYPO, fix=fix)
