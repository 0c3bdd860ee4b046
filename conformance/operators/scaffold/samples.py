"""Chooses the objects that a first plan creates, and those that they need, from the examples and pages of a repository.

A sample has a kind that the operator defines. If that defines none, it has an annotation or label with the operator's name,
or else one whose domain occurs in the operator's source code.
Examples go stale, so each must pass the reference's API server.
"""

import json
import os
import re
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.operators.evidence import BUILT_IN_GROUPS
from kubeproof.conformance.operators.installation import (
    EXISTING_NAMESPACES,
    WORKLOADS,
    define_missing,
    find_defined,
    get_group_kind,
    get_namespace,
    strip_ca_bundles,
)
from kubeproof.conformance.operators.scaffold.repository import Repository
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.serve.manifests import LAST as WEBHOOKS
from kubeproof.conformance.serve.manifests import Manifest, apply, path_of
from kubeproof.conformance.systems.kubernetes.in_process.cluster import Cluster
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.client.requests import merge

SIMPLE = re.compile(r"simple|basic|minimal|quick-?start|hello")
UNSUITABLE = re.compile(r'"(ttl\w*|activeDeadlineSeconds|nodeSelector|runtimeClassName|[\w.]+/[gt]pu)":|topology":')
"""With these fields, the clock would decide what a test finds, or pods would wait for nodes that its cluster lacks."""
NAMES_NAMESPACE = re.compile(r'[nN]amespaces?":|\.default\b|"default/')
EMBEDDED_GROUP = re.compile(r'(?:apiVersion|apiGroup)\\?"?: \\?"?([a-z0-9-]+(?:\.[a-z0-9-]+)+)')
"""In a field, or in a text that has YAML or JSON."""
COMMON_DOMAIN = re.compile(r"(^|\.)(kubernetes\.io|k8s\.io|helm\.sh|prometheus\.io)$")
"""Most operators use keys of these, but are not started by them."""
STRICT = {"fieldValidation": "Strict"}
CONFIGURATIONS = {"configMapRef": "ConfigMap", "secretRef": "Secret"}


class Sample(NamedTuple):
    """An object, and the file that has it."""

    path: Path
    manifest: Manifest

    @property
    def value(self) -> Object:
        return self.manifest.value

    @property
    def identity(self) -> tuple[str, str, str]:
        return self.value["kind"], get_namespace(self.value), self.manifest.name

    def names(self, other: Sample) -> bool:
        """Whether one of its fields has the name of another object."""
        return other.manifest.name in _list_words(self)


class Samples:
    """The objects of a repository that are not `installed`. `problems` says why the API server has rejected some."""

    def __init__(self, repository: Repository, installed: Sequence[Manifest]) -> None:
        self.problems: list[str] = []
        self.rejected: list[tuple[Sample, str]] = []
        """The samples that were considered, and that the API server rejects, each with its reason."""
        self.definitions: dict[tuple[str, str], Object] = {}
        self._repository = repository
        self._cluster = Cluster()
        configurations = [manifest.value for manifest in installed if manifest.value["kind"] in WEBHOOKS]
        self._webhook_rules = [
            rule for value in configurations for hook in items(value, "webhooks") for rule in items(hook, "rules")
        ]
        found = [Sample(path, _complete(manifest)) for path, manifests in repository.objects.items() for manifest in manifests]
        taken = {Sample(Path(), manifest).identity for manifest in installed}
        self._all = sorted((sample for sample in found if sample.identity not in taken), key=_rank)
        for manifest in installed:
            if find_defined(manifest.value):
                self._apply(manifest, self._cluster.send)

    def choose(self, operator: str) -> tuple[list[Sample], list[Sample]]:
        """Return the samples for the steps, and the objects that they need in the setup."""
        candidates = [sample for sample in self._all if get_group_kind(sample.value) in self.definitions]
        if not self.definitions:
            candidates = self._list_annotated(operator)
        own = [*filter(_is_from_kubebuilder, candidates)]
        valid = [sample for sample in own if self._offer(sample, self._try)]
        lost = {sample.manifest.name for sample in own} - {sample.manifest.name for sample in valid}
        # What other samples refer to is preferred within its kind.
        references = Counter(word for sample in own for word in _list_words(sample))
        candidates.sort(
            key=lambda sample: (
                bool(self.list_foreign_groups(sample)),
                _rank(sample)[:3],
                not lost.isdisjoint(_list_words(sample)),
                -references[sample.manifest.name],
            )
        )
        best = next(filter(self._accepts, candidates), None)
        if best is None:
            return [], []
        chosen = {best.value["kind"]: best}
        for sample in candidates:
            is_peer = (
                _is_from_kubebuilder(sample) and _is_empty(sample) == _is_empty(best) and not self.list_foreign_groups(sample)
            )
            if is_peer and sample.value["kind"] not in chosen and self._accepts(sample):
                chosen[sample.value["kind"]] = sample
        samples = self._add_prerequisites([*chosen.values()])
        needed = self._list_needed(samples)
        # A sample may only configure a controller for a further kind, whose objects then make the operator act.
        further = {find_defined(sample.value) for sample in needed}
        for sample in self._list_nearby(best):
            if get_group_kind(sample.value) in further and self._accepts(sample):
                return [sample], [*self._list_needed([*samples, sample]), *samples]
        return samples, needed

    def _list_annotated(self, operator: str) -> list[Sample]:
        """Return the objects that have an annotation or label of the operator."""
        domains = {domain for sample in self._all for domain in _list_domains(sample.value)}
        own = {domain for domain in domains if _mentions(domain, operator)}
        own = own or {domain for domain in domains if not COMMON_DOMAIN.search(domain) and self._repository.has_constant(domain)}
        return [sample for sample in self._all if own & _list_domains(sample.value)]

    def list_foreign_groups(self, sample: Sample) -> list[str]:
        """Return the API groups that a sample names, and that the cluster would lack, such as those of a cloud's controllers."""
        named = {*EMBEDDED_GROUP.findall(json.dumps(sample.value | {"metadata": None}))}
        groups = named - BUILT_IN_GROUPS - {group for group, _ in self.definitions}
        if groups:  # _list_needed adds the definitions of an example.
            words = _list_words(sample)
            nearby = self._list_nearby(sample)
            added = (
                other for other in nearby if other.path == sample.path or at(other.value, "spec", "names", "plural") in words
            )
            groups -= {kind[0] for other in added if (kind := find_defined(other.value))}
        return sorted(groups)

    def accepts_patch(self, patch: Object) -> bool:
        """Whether the API server would accept a merge patch of an object that was chosen."""
        path = path_of(patch, self._cluster.send)
        return path is not None and self._try(merge(path, patch)._replace(query=STRICT)).code < 300

    def has_definition(self, definition: Manifest) -> bool:
        """Whether the API server has accepted an installed CustomResourceDefinition."""
        return find_defined(definition.value) in self.definitions

    def has_webhook(self, value: Object) -> bool:
        """Whether an admission webhook may get the writes of an object."""
        group, kind = get_group_kind(value)
        plural = at(self.definitions.get((group, kind)), "spec", "names", "plural") or f"{kind.lower()}s"
        return any(
            {group, "*"} & {*items(rule, "apiGroups")} and {plural, "*", "*/*"} & {*items(rule, "resources")}
            for rule in self._webhook_rules
        )

    def fit_any_namespace(self, chosen: Sequence[Sample], needed: Sequence[Sample]) -> bool:
        """Whether all chosen samples have namespaced custom kinds, and no object names a namespace."""
        scopes = {at(self.definitions.get(get_group_kind(sample.value)), "spec", "scope") for sample in chosen}
        text = json.dumps([sample.value for sample in (*chosen, *needed)])
        return scopes == {"Namespaced"} and not NAMES_NAMESPACE.search(text)

    def _accepts(self, sample: Sample) -> bool:
        """Apply a sample, and return whether the API server has accepted it."""
        return self._offer(sample, self._cluster.send)

    def _offer(self, sample: Sample, send: Callable[[Request], Response]) -> bool:
        if any(sample is other for other, _ in self.rejected):
            return False
        if error := self._apply(sample.manifest, send):
            self.rejected.append((sample, error.gist))
        return error is None

    def _apply(self, manifest: Manifest, send: Callable[[Request], Response]) -> InvalidInput | None:
        """Apply an object, and return the error if the API server rejects it."""
        try:
            for value in define_missing([manifest.value]):
                if value["kind"] == "Namespace":
                    apply(manifest._replace(value=value), self._cluster.send, lambda _: None)
            apply(strip_ca_bundles(manifest), send, lambda _: None)
        except InvalidInput as error:
            self.problems.append(str(error))
            return error
        if kind := find_defined(manifest.value):
            self.definitions[kind] = manifest.value
        return None

    def _try(self, request: Request) -> Response:
        """Send a request that changes nothing."""
        return self._cluster.send(request._replace(query={**request.query, "dryRun": "All"}))

    def _add_prerequisites(self, chosen: Sequence[Sample]) -> list[Sample]:
        """Return the samples in the order of their creation, each after the samples of these kinds that it names."""
        kinds = {sample.value["kind"] for sample in chosen}
        known = {sample.identity: sample for sample in chosen}
        visited = set()
        ordered = []

        def visit(sample: Sample) -> None:
            visited.add(sample.identity)
            words = _list_words(sample)
            for other in (*chosen, *self._list_nearby(sample)):
                is_named = other.value["kind"] in kinds and other.manifest.name in words
                if is_named and other.identity not in visited and (other.identity in known or self._accepts(other)):
                    visit(known.get(other.identity, other))
            ordered.append(sample)

        for sample in chosen:
            if sample.identity not in visited:
                visit(sample)
        return ordered

    def _list_needed(self, samples: Sequence[Sample]) -> list[Sample]:
        """Return the objects that share a file with a sample, and those that it names."""
        needed: dict[tuple[str, str, str], Sample] = {}
        kinds = {sample.value["kind"] for sample in samples}
        for sample in samples:
            words = _list_words(sample)
            nearby = self._list_nearby(sample)
            named = [other for other in nearby if (at(other.value, "spec", "names", "plural") or other.manifest.name) in words]
            files = {other.path for other in (sample, *named) if other.path.suffix != ".md"}
            in_files = [other for other in (*named, *nearby) if other.path in files]
            # Another block of a page may use the same name to show another feature.
            for other in [*in_files, *_invent_configurations(sample), *named]:
                if other.identity not in needed and other.value["kind"] not in kinds and self._accepts(other):
                    needed[other.identity] = other
        return [*needed.values()]

    def _list_nearby(self, sample: Sample) -> list[Sample]:
        """Return the objects of a sample's page, or else of its example's folder, the nearest first."""
        if sample.path.suffix == ".md":
            return [other for other in self._all if other.path == sample.path]
        example = re.match(r"(.*/)?(examples?|samples?)/[^/]+(?=/)", sample.path.as_posix())
        folder = Path(example[0]) if example else sample.path.parent
        nearby = [other for other in self._all if other.path.is_relative_to(folder) and other.path.suffix != ".md"]
        return sorted(nearby, key=lambda other: -len(os.path.commonpath([other.path, sample.path])))


def list_missing_namespaces(samples: Sequence[Sample]) -> list[str]:
    """Return the namespaces in which the samples are, or which their fields name, as far as these must be created."""
    named = re.findall(r'[nN]amespace": "([a-z0-9][a-z0-9-]*)"', json.dumps([sample.value for sample in samples]))
    present = {sample.manifest.name for sample in samples if sample.value["kind"] == "Namespace"}
    return sorted({*named} - present - EXISTING_NAMESPACES)


def _list_words(sample: Sample) -> list[str]:
    """Return the texts by which a sample may name other objects."""
    return re.findall(r': "([^"]+)"', json.dumps(sample.value | {"metadata": None}))


def _rank(sample: Sample) -> tuple[object, ...]:
    """Order samples so that a small one from the examples comes first."""
    path = sample.path.as_posix().lower()
    return (
        _is_empty(sample),
        bool(UNSUITABLE.search(json.dumps(sample.value))),
        not _is_from_kubebuilder(sample),
        bool(re.search(r"(^|/)(test|e2e)", path)),
        not re.search(r"(example|sample|demo).*\.ya?ml$", path),
        path != "readme.md",
        not SIMPLE.search(path),
        len(json.dumps(sample.value)),
    )


def _is_from_kubebuilder(sample: Sample) -> bool:
    return sample.path.is_relative_to("config/samples")


def _is_empty(sample: Sample) -> bool:
    return not any(value for key, value in sample.value.items() if key not in ("apiVersion", "kind", "metadata"))


def _list_domains(value: Object) -> set[str]:
    """Return the domains of an object's annotations and labels."""
    parts = (at(value, "metadata", part) for part in ("annotations", "labels"))
    return {key.partition("/")[0] for part in parts if isinstance(part, dict) for key in part if "/" in key}


def _mentions(domain: str, operator: str) -> bool:
    """Whether a domain has a word of the operator's name."""
    words = set(re.split(r"[-/]", operator)) - {"release", "name", "kubernetes", "k8s", "app", "controller", "manager"}
    return not words.isdisjoint(re.split(r"[.-]", domain))


def _complete(manifest: Manifest) -> Manifest:
    """Add the selector of a workload, which pages often omit."""
    value = manifest.value
    labels = at(value, "spec", "template", "metadata", "labels")
    if value["kind"] not in WORKLOADS or not labels:
        return manifest
    return manifest._replace(value=value | {"spec": {"selector": {"matchLabels": labels}} | value["spec"]})


def _invent_configurations(sample: Sample) -> Iterator[Sample]:
    """Yield the ConfigMaps and Secrets from which a workload takes its variables."""
    for container in items(sample.value, "spec", "template", "spec", "containers"):
        for source in items(container, "envFrom"):
            for field, kind in CONFIGURATIONS.items():
                if name := at(source, field, "name"):
                    metadata = {"name": name, "namespace": get_namespace(sample.value)}
                    value = {"apiVersion": "v1", "kind": kind, "metadata": metadata}
                    yield sample._replace(manifest=sample.manifest._replace(value=value))
