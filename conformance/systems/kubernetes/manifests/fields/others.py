"""Accounts for changes of the kinds that `table` lacks, such as routes, certificates and webhooks, and for removed objects.

Other controllers read these, so kubeproof does not know what their fields mean. A value that an object loses counts as withdrawn.
One that it gains counts only if the object exists to forbid something. An unknown kind is treated in the same way.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator

from kubeproof.conformance.systems.kubernetes.inputs.decoding import DECISIVE, find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.documents import Key
from kubeproof.conformance.systems.kubernetes.inputs.fields import format_field_path, walk
from kubeproof.conformance.systems.kubernetes.inputs.files import Manifest, get_mapping
from kubeproof.conformance.systems.kubernetes.inputs.ownership import has_pods
from kubeproof.conformance.systems.kubernetes.inputs.references import SOURCES, Reference
from kubeproof.conformance.systems.kubernetes.manifests.app_version import ACCESS, AppVersion
from kubeproof.conformance.systems.kubernetes.manifests.fields.routes import BACKENDS, ROUTING
from kubeproof.conformance.systems.kubernetes.manifests.resolving import are_similar
from kubeproof.conformance.systems.kubernetes.manifests.risks import Risk, locate, make_withdrawal
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.apiserver.registry.kinds import KINDS

EVALUATED = {*[kind.name for kind in KINDS if kind.plural in DECISIVE], *ACCESS, *SOURCES, "ScaledObject"}
"""The search, or another module of this package, knows what a change of these kinds does."""
BYSTANDERS = re.compile(
    r"(?:Monitor|Monitoring|PrometheusRule|VMRule|Probe|Scrape|ScrapeConfig|Dashboard|Datasource|Folder|Alert|AlertmanagerConfig"
    r"|Provider|Receiver|Repository|ImagePolicy|Automation|AppProject|Backup|Schedule|Template|Secret|PasswordItem)$"
)
"""The endings of kinds that only observe, back up or deliver an application. `resolving` follows those that make Secrets."""
FORBIDDING = re.compile(
    r"(?:Policy|PolicyBinding|PeerAuthentication|WebhookConfiguration|Sidecar|EnvoyFilter|VerticalPodAutoscaler)$"
)
ROUTINE = ("weight", "caBundle", "description", "schema", "additionalPrinterColumns", "storage", "duration", "renewBefore")
"""Fields that change in ordinary releases, with all within them."""
INSTRUCTION = re.compile(
    r"ingress\.|service\.(?:beta\.)?kubernetes\.io|amazonaws\.com|gke\.io|cloud\.google\.com|azure\.workload|cert-manager\.io"
    r"|istio|linkerd\.io|dapr\.io|hashicorp\.com|external-dns|metallb|cilium\.io|cni\.cncf\.io|konghq\.com|haproxy"
)
"""The labels and annotations by which other controllers give an object its traffic, its identity or a sidecar."""
INTERCEPTION = re.compile(r"inject(?:ion)?$|rewrite|snippet|source-range|auth-|protocol|passthrough|internal|middlewares")
"""Those of them that put something in the way of requests."""
Leaves = dict[tuple[tuple[str, ...], str], tuple[Key, ...]]
"""The path of each value, by the names in that path and the value. So the order of a list does not matter."""


def find_withdrawn(old: AppVersion, new: AppVersion, pruned: Collection[Ref]) -> Iterator[Risk]:
    """Yield a risk for each object that loses a value, forbids more, or is removed while its workloads stay."""
    former = dict(old.given)
    staying = [found.ref for found in new.objects if find_pod_template(found.value) and found.ref in old.by_ref]
    for ref, manifest in dict(new.given).items():
        if ref in former:
            if "uid" not in former[ref].metadata and former[ref].value != manifest.value:
                yield from _compare(ref, former[ref], manifest)
        elif _is_opaque(manifest) and FORBIDDING.search(ref.kind) and staying:
            yield make_withdrawal(ref, locate(manifest.origin), "adds it, which may deny what was allowed")
    for ref, manifest in former.items():
        if ref in pruned and (user := _find_bereft(old, new, ref, manifest)):
            yield make_withdrawal(user, locate(new.by_ref[user].origin), f"removes {ref}")


def _is_opaque(manifest: Manifest) -> bool:
    kind = manifest.value["kind"]
    return kind not in EVALUATED and not BYSTANDERS.search(kind) and not has_pods(manifest.value)


def _find_bereft(old: AppVersion, new: AppVersion, ref: Ref, manifest: Manifest) -> Ref | None:
    """Return a workload of the new version that a removed object may have served."""
    successors = [workload for workload in new.pod_labels if workload not in old.pod_labels]
    if ref.kind == "Service":
        served = [found.ref for found in old.selected.get(ref, ())]
        renamed = [workload for workload in successors if any(are_similar(workload.name, other.name) for other in served)]
        return next((workload for workload in (*served, *renamed) if workload in new.by_ref), None)
    if ref.kind == "PersistentVolumeClaim" or get_mapping(manifest.value, "spec").get("volumeClaimTemplates"):
        # A workload that is renamed together with its claims starts without its data.
        users = old.users.get(Reference(ref), [ref])
        return next((workload for workload in successors if any(are_similar(workload.name, user.name) for user in users)), None)
    if not _is_opaque(manifest) or any(gone.namespace == ref.namespace for gone in old.pod_labels.keys() - new.pod_labels.keys()):
        return None
    is_named = any(ref.name in other.origin.text for _, other in new.given)
    if not (is_named or ROUTING.search(ref.kind) or FORBIDDING.search(ref.kind)):
        return None
    lost = _read_leaves(manifest).keys()
    if any(other.kind == ref.kind and lost <= _read_leaves(heir).keys() for other, heir in new.unread.items()):
        return None
    is_global = "namespace" not in manifest.metadata
    return next((workload for workload in new.pod_labels if is_global or workload.namespace == ref.namespace), None)


def _compare(ref: Ref, old: Manifest, new: Manifest) -> Iterator[Risk]:
    before = _read_leaves(old)
    after = _read_leaves(new)
    gained = {names: keys for (names, text), keys in after.items() if (names, text) not in before}
    for (names, text), keys in before.items():
        if (names, text) not in after:
            verb = "alters" if names in gained else "removes"
            yield make_withdrawal(ref, locate(new.origin, *gained.get(names, keys)), f"{verb} {format_field_path(keys)}")
            return
    known = {names for names, _ in before}
    for names, keys in gained.items():
        if names not in known and (FORBIDDING.search(ref.kind) or INTERCEPTION.search(names[-1])):
            yield make_withdrawal(ref, locate(new.origin, *keys), f"adds {format_field_path(keys)}")
            return


def _read_leaves(manifest: Manifest) -> Leaves:
    """Return the values of an object that only other controllers understand."""
    is_opaque = _is_opaque(manifest)
    leaves: Leaves = {}
    for keys, value in walk(manifest.value):
        names = tuple([key for key in keys if isinstance(key, str)])
        if isinstance(value, dict | list | None) or names[0] in ("apiVersion", "status", "sops") or {*names} & {*ROUTINE}:
            continue
        if "port" in names and {*names} & {*BACKENDS}:  # `routes` compares it with the Service.
            continue
        is_read = INSTRUCTION.search(names[-1]) if "metadata" in names else is_opaque
        if is_read:
            leaves[names, str(value)] = keys
    return leaves
