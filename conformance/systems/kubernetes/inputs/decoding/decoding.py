"""Decodes raw manifests into the form in which the API server stores them: type-checked, and with all defaults.

`Decoder` turns each `Manifest` of a relevant built-in kind into a `Found` object, using the reference API server's schema. It
assigns namespaces as Helm and kubectl would, and rejects unknown fields. It also keeps account of everything that it sets
aside, such as custom resources, Helm hooks and Secrets, so that later stages can use these, and reports can name them.
"""

import re
from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from kubeproof.conformance.run.settings.releases import DEFAULT_CHOICE, ReleaseChoice
from kubeproof.conformance.systems.kubernetes.inputs.decoding import versions
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import find_unknown_fields, parse_field_path, walk
from kubeproof.conformance.systems.kubernetes.inputs.decoding.ownership import has_pods
from kubeproof.conformance.systems.kubernetes.inputs.decoding.unknown_fields import reject_unknown_fields
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import UNRENDERED, Key, Origin
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest
from kubeproof.conformance.systems.kubernetes.objects.confidential import DATA, find_confidential
from kubeproof.conformance.systems.kubernetes.objects.references import Ref, make_ref
from kubeproof.impl.apiserver.registry.horizontal_pod_autoscaler import HORIZONTAL_POD_AUTOSCALER
from kubeproof.impl.apiserver.releases.dropping import drop_disabled_fields
from kubeproof.impl.apiserver.schema import NotDecodable, Type, decode, drop_gated_fields, type_of
from kubeproof.impl.apiserver.schema.strict import find_repeated_keys
from kubeproof.impl.apiserver.strategy import Kind, Object
from kubeproof.impl.release import Behaviour, Release

HOOK = "helm.sh/hook"
HOOK_DELETION = "helm.sh/hook-delete-policy"
LASTING_HOOKS = {"pre-install", "post-install", "pre-upgrade", "post-upgrade"}
NOT_RUN = "admissionregistration.k8s.io"
"""The group of webhooks and admission policies. They may change or reject a pod, and are not run here."""
WEBHOOKS = {
    "MutatingWebhookConfiguration": "mutatingwebhookconfigurations",
    "ValidatingWebhookConfiguration": "validatingwebhookconfigurations",
}
WORKLOADS = ("deployments", "statefulsets", "daemonsets", "replicasets", "replicationcontrollers", "jobs", "cronjobs")
DECISIVE = (
    *WORKLOADS,
    *("pods", "controllerrevisions", "horizontalpodautoscalers", "poddisruptionbudgets", "services"),
    *("nodes", "namespaces", "serviceaccounts", "limitranges", "resourcequotas", "priorityclasses", "runtimeclasses"),
    *("persistentvolumeclaims", "persistentvolumes", "storageclasses", "volumeattachments"),
    *("csidrivers", "csinodes", "csistoragecapacities"),
)
"""The resources that decide where and when pods run. Others are not even decoded: Secrets in repositories are often encrypted."""


class Slip(NamedTuple):
    """A field that was read, although it looks like a mistake."""

    origin: Origin
    keys: tuple[Key, ...]
    problem: str
    fix: str


class Found(NamedTuple):
    """An object of a built-in kind, with its defaults. It `is_saved` if it comes from a cluster, and has been admitted there."""

    kind: Kind
    value: Object
    origin: Origin | None = None
    is_saved: bool = False

    @property
    def ref(self) -> Ref:
        """Its kind, namespace and name."""
        return make_ref(self.value)


@dataclass(slots=True)
class Decoder:
    """Decodes the objects of some `resources`, and keeps account of what it omits."""

    resources: Collection[str] = DECISIVE
    is_strict: bool = True
    """Whether an unknown field in a manifest is an error, as it is for `kubectl apply`. In a saved object it never is."""
    choice: ReleaseChoice = DEFAULT_CHOICE
    ignored: Counter[str] = field(default_factory=Counter)
    """Custom resources, webhooks and admission policies, by kind."""
    given: list[tuple[Ref, Manifest]] = field(default_factory=list)
    """All objects, as they are written."""
    custom: list[tuple[Ref, Manifest]] = field(default_factory=list)
    hooks: list[Manifest] = field(default_factory=list)
    unread: dict[Ref, Manifest] = field(default_factory=dict)
    """The objects that decide nothing by themselves, such as ConfigMaps and Secrets. Each is taken to have a namespace."""
    chart_namespace: str | None = None
    remarks: dict[str, str] = field(default_factory=dict)
    """Notes on what was not read as it is written. Only the first note for each key is kept."""
    slips: dict[str, Slip] = field(default_factory=dict)
    """Those of the remarks that look like mistakes, by the same keys."""

    @property
    def release(self) -> Release:
        """The release whose API server it follows."""
        return self.choice.model

    def decode_all(self, manifests: Iterable[Manifest], namespace: str | None = None) -> list[Found]:
        """Decode the relevant objects. Those without a namespace get `namespace`, or their chart's. Raises InvalidInput."""
        wanted = []
        manifests = [*manifests]
        custom = []
        for manifest in manifests:
            if _is_transient_hook(manifest):
                self.hooks.append(manifest)
            elif kind := versions.resolve_kind(manifest, self.resources):
                wanted.append((kind, manifest))
            elif versions.is_custom(manifest) or versions.get_api_group(manifest) == NOT_RUN:
                self.ignored[f"{manifest.value['kind']}.{versions.get_api_group(manifest)}".rstrip(".")] += 1
                custom.append(manifest)
        # Other custom objects, such as ServiceMonitors, often go to the namespace of their controller.
        owners = [other for other in custom if has_pods(other.value)]
        self.chart_namespace = _guess_chart_namespace([manifest for kind, manifest in wanted if kind.namespaced] + owners)

        def refer(manifest: Manifest) -> Ref:
            own = manifest.metadata.get("namespace") or namespace or self.choose_namespace(manifest)
            return Ref(manifest.value["kind"], str(own), manifest.name)

        decisive = {id(manifest) for kind, manifest in wanted if kind.plural in DECISIVE}
        self.unread |= {refer(other): other for other in manifests if id(other) not in decisive and other.name}
        self.given += [(refer(manifest), manifest) for manifest in manifests]
        self.custom += [(refer(other), other) for other in custom]
        # A generated name does not depend on other objects, so that it is the same in two versions.
        prefixes: Counter[str] = Counter()
        decoded = []
        for kind, manifest in wanted:
            prefix = str(manifest.metadata.get("generateName"))
            decoded.append(self.decode(kind, manifest, namespace or self.choose_namespace(manifest), prefixes[prefix]))
            prefixes[prefix] += 1
        return decoded

    def choose_namespace(self, manifest: Manifest) -> str:
        """Return the namespace that an object gets if neither it nor the user names one."""
        return (manifest.origin.source and self.chart_namespace) or "default"

    def decode(self, kind: Kind, manifest: Manifest, namespace: str, number: int) -> Found:
        """Decode one object. `number` completes a generated name. Raises InvalidInput."""
        if removed := versions.SAME_MEANING.get((version := manifest.value["apiVersion"], kind.name)):
            remark = f"{manifest} is read as {kind.api_version}: since Kubernetes {removed} a cluster rejects {version}"
            self.remarks.setdefault(f"{version} {kind.name}", f"{manifest.origin}: {remark}")
            manifest = versions.convert_version(manifest, kind)
        for name in drop_gated_fields(manifest.value, type_of(kind.api_version, kind.name), self.release):
            self._note_dropped(manifest, name)
        try:
            value, problems = decode(manifest.value, kind.api_version, kind.name)
        except NotDecodable as error:
            keys = parse_field_path(error.path, manifest.value)
            if "{{" in error.found or "{{" in error.path:
                problem = f"{error.path.removeprefix('.')}: {UNRENDERED}"
            elif not DATA.isdisjoint(keys[:1]) or find_confidential([key for key in keys if isinstance(key, str)]):
                problem = error.problem
            else:
                problem = str(error)
            raise manifest.invalid(problem, *keys) from None
        metadata = value["metadata"]
        is_saved = _is_saved(value)
        if problems:
            self._check_fields(manifest, type_of(kind.api_version, kind.name), is_saved)
        if not is_saved:
            self._note_repeated(manifest)
        if not metadata.get("name"):
            if not metadata.get("generateName"):
                raise manifest.invalid("metadata.name: expected a name, there is none", "metadata")
            metadata["name"] = f"{metadata['generateName']}{number:05}"
        if kind.namespaced:
            metadata.setdefault("namespace", namespace)
        else:
            metadata.pop("namespace", None)  # as the API server does; charts often have one
        metadata.pop("managedFields", None)
        kind.strategy.default(value)
        if kind.name == "StatefulSet" and not self.release.has(Behaviour.STATEFUL_SET_MAX_UNAVAILABLE):
            limits = value["spec"]["updateStrategy"].get("rollingUpdate") or {}
            if limits.pop("maxUnavailable", None) is not None:
                self._note_dropped(manifest, "maxUnavailable")
        if kind.name == HORIZONTAL_POD_AUTOSCALER.name:  # Both versions are stored as the later one.
            value = kind.strategy.stored(value)
            kind = HORIZONTAL_POD_AUTOSCALER
        for path in drop_disabled_fields(value, kind.resource, self.release):
            # Users do not write a status, and a dump of a newer cluster would get a remark for each container.
            if not path.startswith("status."):
                self._note_dropped(manifest, path)
        return Found(kind, value | {"apiVersion": kind.api_version, "kind": kind.name}, manifest.origin, is_saved)

    def _note_dropped(self, manifest: Manifest, name: str) -> None:
        remark = f"ignored {name}, which Kubernetes {self.release} drops with its default feature gates"
        self.remarks.setdefault(f"dropped {name}", f"{manifest.origin}: {manifest}: {remark}")

    def _check_fields(self, manifest: Manifest, type_: Type | None, is_saved: bool) -> None:
        """Reject or note unknown fields. Those in a dump are never errors, since its cluster may be newer than the reference."""
        if not type_:
            return
        if self.is_strict and not is_saved:
            for error in reject_unknown_fields(manifest, type_, self.choice):
                raise error
        for unknown in find_unknown_fields(manifest.value, type_):
            if unknown.keys[0] != "status" and (key := f"{unknown.types[-1].name}.{unknown.keys[-1]}") not in self.remarks:
                line = manifest.origin.find_line(*unknown.keys)
                self.remarks[key] = f"{manifest.origin.file}:{line}: {manifest}: ignored {unknown}"

    def _note_repeated(self, manifest: Manifest) -> None:
        for line, key in find_repeated_keys(manifest.origin.text):
            offset = 0 if manifest.origin.is_rendered else line - 1
            location = f"{manifest.origin.file}:{manifest.origin.first_line + offset}"
            self.remarks.setdefault(key, f"{location}: {manifest} has the field {key} twice, and the last one counts")
            origin = manifest.origin
            paths = [keys for keys, _ in walk(manifest.value) if f'"{keys[-1]}"' == key]
            if origin.is_rendered and len(paths) > 1:  # No line tells them apart.
                paths = []
            last = next((keys for keys in paths if origin.find_line(*keys) >= origin.first_line + offset), ())
            self.slips.setdefault(key, Slip(origin, last, f"it has the field {key} twice, and the last one counts", "remove one"))


def find_pod_template(value: Object) -> Object | None:
    """Return the pod template of a workload, or None for another object. A pod is its own template."""
    if value["kind"] == "Pod":
        return value
    spec = value.get("spec") or {}
    if "jobTemplate" in spec:
        spec = spec["jobTemplate"]["spec"]
    template: Object | None = spec.get("template")
    return template


def _is_saved(value: Object) -> bool:
    """Whether an object comes from a cluster. Tools that tidy a dump remove versions and UIDs, but leave the phase."""
    has_phase = value["kind"] in ("Pod", "PersistentVolume", "PersistentVolumeClaim") and "phase" in value.get("status", {})
    return has_phase or "resourceVersion" in value["metadata"] or "uid" in value["metadata"]


def _get_metadata_field(manifest: Manifest, name: str) -> Any:
    metadata = manifest.value.get("metadata")
    return metadata.get(name) if isinstance(metadata, dict) else None


def _is_transient_hook(manifest: Manifest) -> bool:
    """Whether an object is a test or a hook of Helm that is not there, or has ended, once the release is installed."""
    annotations = _get_metadata_field(manifest, "annotations")
    if not isinstance(annotations, dict) or HOOK not in annotations or _get_metadata_field(manifest, "uid"):
        return False
    is_created = LASTING_HOOKS.intersection(re.split(r"[\s,]+", str(annotations[HOOK])))
    return not is_created or manifest.value["kind"] in ("Job", "Pod") or "hook-succeeded" in str(annotations.get(HOOK_DELETION))


def _guess_chart_namespace(manifests: Sequence[Manifest]) -> str | None:
    """Guess the release's namespace, into which Helm installs objects without one. Other templates often name it."""
    named = Counter(
        str(_get_metadata_field(manifest, "namespace"))
        for manifest in manifests
        if manifest.origin.source and _get_metadata_field(manifest, "namespace")
    )
    return next((name for name, _ in named.most_common() if name != "kube-system"), None)
