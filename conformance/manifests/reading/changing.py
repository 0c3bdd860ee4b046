"""Compares the deployed release with the new one, for `kubeproof manifests --from`.

Applying a release does more than replace objects, and this module works out these side effects before any search:

- The API server may reject an update, for example of an immutable field (`find_rejected_updates`).
- Objects that the new release lacks are pruned, so pods may lose a ConfigMap, a key or a StorageClass (`derive_change`).
- Writing or removing `replicas` overrides what an autoscaler has set (also `derive_change`).

`reading` calls it, and passes the resulting `Change` to the search. A *saved* object comes from a dump of a cluster. A
*stand-in* is the built-in workload that represents a custom resource.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress

from kubeproof.conformance.manifests.model.cluster.workloads import ROLLING
from kubeproof.conformance.manifests.problem import Change, Missing
from kubeproof.conformance.manifests.reading.app_version import CLASSES, AppVersion, exists_everywhere, name_other_keys, read_keys
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer
from kubeproof.conformance.systems.kubernetes.inputs.applying.merging import merge, read_last_applied, read_written
from kubeproof.conformance.systems.kubernetes.inputs.applying.references import Reference, find_made_secrets
from kubeproof.conformance.systems.kubernetes.inputs.applying.replicas import find_autoscalers
from kubeproof.conformance.systems.kubernetes.inputs.applying.updates import NotReplaced, has_annotation, require_update
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import HOOK, Decoder, Found, find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import walk
from kubeproof.conformance.systems.kubernetes.inputs.decoding.versions import resolve_kind
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest, get_mapping
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.impl.release import Release

NOT_PRUNED = {
    HOOK: "",
    "helm.sh/resource-policy": "keep",
    "argocd.argoproj.io/sync-options": "prune=false",
    "kustomize.toolkit.fluxcd.io/prune": "disabled",
}
"""The annotations that protect an object from pruning, each with a substring that its value must contain."""
PRUNED_ON_REQUEST = {"argocd.argoproj.io/sync-options": "prune=confirm"}
"""Such an object outlasts the sync. But unlike a protected one it is not meant to stay, and an installation lacks it."""
WITH_IMMUTABLE_FIELDS = (
    *("configmaps", "secrets", "rolebindings", "clusterrolebindings", "ingressclasses", "endpointslices"),
    *("resourceclaims", "resourceclaimtemplates", "volumeattributesclasses"),
)
"""The resources that do not affect a search, but whose update can still be rejected."""
LEFT_TO_OPERATOR = ("volumeClaimTemplates", "podManagementPolicy", "serviceName")
"""Immutable fields of a StatefulSet that stands in for a custom object. Its operator changes them without an update."""


def merge_workloads(old: Iterable[Found], new: Iterable[Found]) -> Iterator[Found]:
    """Yield the new objects, each workload as it is once it has been applied to the deployed one."""
    deployed = {found.ref: found for found in old}
    for found in new:
        if found.kind.name not in ROLLING or found.ref not in deployed or found.is_saved:
            yield found
        elif _is_stand_in(found):
            kept = {name: part for name, part in deployed[found.ref].value["spec"].items() if name in LEFT_TO_OPERATOR}
            spec = {name: part for name, part in found.value["spec"].items() if name not in LEFT_TO_OPERATOR}
            yield found._replace(value=found.value | {"spec": spec | kept})
        else:
            yield found._replace(value=merge(deployed[found.ref], deployed[found.ref].value, found))


def find_demanding(old: Iterable[Found], new: Iterable[Found]) -> Iterator[Found]:
    """Yield the objects for which the generated nodes must have capacity. The pods of the deployed version must fit, too."""
    latest = {found.ref: found for found in new}
    for found in old:
        if found.ref not in latest or _needs_other_nodes(found.value, latest[found.ref].value):
            yield found
    yield from latest.values()


def is_pruned(deployed: Found) -> bool:
    """Whether an object is deleted if the new version lacks it. A dump has more than the release, so all of it stays."""
    if deployed.kind.name == "Job" and not deployed.is_saved:  # Even if it stays, it runs no more.
        return True
    return not (deployed.is_saved or deployed.kind.name == "Node" or _is_kept(deployed.value))


def find_rejected_updates(
    old: AppVersion, new: AppVersion, assumed: Sequence[Found], limits: Limits, release: Release, deployer: Deployer
) -> Iterator[tuple[Ref, NotReplaced]]:
    """Yield the updates that the API server rejects. Raises InvalidInput and LimitReached."""
    classes = {found.ref: found for found in (*assumed, *old.objects, *new.objects) if found.kind.name in CLASSES}
    changed = [ref for ref, manifest in new.unread.items() if ref in old.unread and old.unread[ref].value != manifest.value]
    deployed = {found.ref: found for found in (*old.objects, *_decode(old, changed))}
    for after in (*new.objects, *_decode(new, changed)):
        before = deployed.get(after.ref)
        if not before or before.value == after.value or after.is_saved or _is_stand_in(after):
            continue
        if after.kind.name != "HorizontalPodAutoscaler":  # It has no immutable field, and may be written in another version.
            limits.check()
            try:
                require_update(before, after, classes.values(), release, deployer)
            except NotReplaced as error:
                yield after.ref, error


def derive_change(old: AppVersion | None, new: AppVersion, unscaled: Collection[Ref]) -> Change:
    """Return what applying the new version does to the references of pods, and to the replicas of autoscaled workloads.

    The deployer writes no replicas of the `unscaled` ones. Without an old version, a rollout applies the same manifests again.
    """
    deployed = old.by_ref if old else {}
    autoscaled = find_autoscalers(new.objects)
    written = []
    resets = []
    omitted = []
    for found in new.objects:
        if found.ref not in autoscaled or found.ref in unscaled or found.is_saved:
            continue
        replicas = _get_replicas(read_written(found))
        if replicas is None and found.ref in deployed and not keeps_replicas(deployed[found.ref]):
            omitted.append(found.ref)
            replicas = 1
        if replicas is not None:
            written.append(found.ref)
            if replicas != found.value["spec"].get("replicas"):
                resets.append((found.ref, replicas))
    return Change(tuple(_find_missing(old, new)) if old else (), tuple(written), tuple(resets), tuple(omitted))


def keeps_replicas(deployed: Found) -> bool:
    """Whether a manifest without `replicas` leaves the deployed number alone. If the last one had the field, it sets 1."""
    return _get_replicas(read_last_applied(deployed) or {}) is None


def describe_change(change: Change, old: AppVersion, new: AppVersion) -> Iterator[str]:
    """Yield what a report says about a change."""
    for ref, replicas in change.resets:
        yield f"applying {ref} sets its replicas to {replicas}, outside the limits of its autoscaler, which corrects that later"
    used = new.users
    for missing in change.missing:
        if missing.reference in used:
            yield f"{join_with_and(map(str, used[missing.reference]))}: {missing.message}"
    deployed = {found.ref: found for found in old.objects}
    for after in new.objects:
        before = deployed.get(after.ref)
        if not before or "replicas" not in after.value.get("spec", {}) or _get_replicas(read_written(after)) is not None:
            continue
        if read_last_applied(before) is None:
            yield f"the last manifest of {after.ref}, which the dump lacks, had no replicas: otherwise this one sets them to 1"


def find_strategy_conflicts(old: AppVersion, new: AppVersion) -> Iterator[tuple[Found, str]]:
    """Yield the Deployments whose update only server-side apply rejects, each with the rest of a sentence about it.

    It keeps a defaulted `rollingUpdate`, which no manager owns. Kubernetes 1.34.3 does so even if the manifest sets it to null.
    """
    deployed = {found.ref: found for found in old.objects}
    for after in new.objects:
        before = deployed.get(after.ref)
        if not before or after.kind.name != "Deployment" or after.is_saved or _is_stand_in(after):
            continue
        if (before.value["spec"]["strategy"]["type"], after.value["spec"]["strategy"]["type"]) != ("RollingUpdate", "Recreate"):
            continue
        strategy = get_mapping(get_mapping(read_last_applied(before) or {}, "spec"), "strategy")
        if not strategy.get("rollingUpdate"):
            yield (
                after,
                (
                    "changes to Recreate, which server-side apply (Helm 4, Flux, kubectl apply --server-side) rejects "
                    "while it has a defaulted rollingUpdate: first release a version that sets maxSurge and maxUnavailable, "
                    "or change the strategy once with kubectl patch and `rollingUpdate: null`"
                ),
            )


def _needs_other_nodes(old: Json, new: Json) -> bool:
    before = find_pod_template(old)
    after = find_pod_template(new)
    if not before or not after:
        return False
    has_more = old["spec"].get("replicas", 0) > new["spec"].get("replicas", 0)
    return has_more or any(before["spec"].get(name) != after["spec"].get(name) for name in ("nodeSelector", "affinity"))


def _decode(release: AppVersion, refs: Iterable[Ref]) -> Iterator[Found]:
    """Yield the objects that can be decoded. Secrets in repositories are often encrypted."""
    for ref in refs:
        manifest = release.unread[ref]
        with suppress(InvalidInput):
            if "sops" not in manifest.value and (kind := resolve_kind(manifest, WITH_IMMUTABLE_FIELDS)):
                yield Decoder(is_strict=False).decode(kind, manifest, ref.namespace, 0)


def _get_replicas(written: Json) -> int | None:
    replicas = get_mapping(written, "spec").get("replicas")
    return replicas if isinstance(replicas, int) else None


def _is_stand_in(found: Found) -> bool:
    return bool(found.origin and found.origin.owner)


def find_pruned(old: AppVersion, new: AppVersion) -> set[Ref]:
    """Return the objects that applying the new version deletes."""
    pruned = {found.ref for found in old.objects if is_pruned(found)}
    for ref, manifest in old.unread.items():
        is_saved = not {"uid", "resourceVersion"}.isdisjoint(manifest.value["metadata"])
        if not is_saved and not _is_kept(manifest.value):
            pruned.update([ref, *find_made_secrets(ref, manifest.value)])
    pruned -= {*[found.ref for found in new.objects], *new.providers}
    return {ref for ref in pruned if not exists_everywhere(ref)}


def _is_kept(value: Json) -> bool:
    return has_annotation(value, NOT_PRUNED) or has_annotation(value, PRUNED_ON_REQUEST)


def find_prunable(old: AppVersion, new: AppVersion) -> Iterator[Ref]:
    """Yield the objects that the new version lacks, and that stay only until an administrator prunes them."""
    for ref, manifests in old.providers.items():
        # Argo CD may create a namespace by itself.
        if ref in new.providers or ref.kind == "Namespace" or exists_everywhere(ref) or not ref.name:
            continue
        if any(
            has_annotation(each.value, PRUNED_ON_REQUEST) and not has_annotation(each.value, NOT_PRUNED) for each in manifests
        ):
            yield ref


def _find_missing(old: AppVersion, new: AppVersion) -> Iterator[Missing]:
    pruned = find_pruned(old, new)
    prunable = {*find_prunable(old, new)}
    before = old.users
    for reference in before | new.users:
        target = reference.target
        if not reference.key:
            if target in pruned and _is_only_in_deprecated_field(new, reference):
                message = f"the change removes {target}, whose name the API server keeps in the deprecated field serviceAccount"
                advice = "set `serviceAccountName: default` instead of removing that field"
                yield Missing(reference, message, advice=advice, is_needed_at_first=False)
            elif target in pruned:
                yield Missing(reference, f"the change removes {target}")
            elif reference in new.users and target in prunable:
                yield Missing(reference, f"the change removes {target}, which stays until it is pruned", is_left_behind=True)
        elif target in new.unread and reference.key not in read_keys(new.unread[target]):
            yield from _explain_key(reference, old.unread.get(target), new.unread[target], was_used=reference in before)
    yield from _find_claims_without_class(old, new, pruned)


def _is_only_in_deprecated_field(version: AppVersion, reference: Reference) -> bool:
    """Whether workloads use an account that none of their manifests names, so that an installation would not need it."""
    if reference.target.kind != "ServiceAccount" or reference not in version.users:
        return False
    fields = [field for user in version.users[reference] for field in walk(read_written(version.by_ref[user]))]
    return not any(name for keys, name in fields if keys[-1] in ("serviceAccount", "serviceAccountName"))


def _explain_key(reference: Reference, old: Manifest | None, new: Manifest, *, was_used: bool) -> Iterator[Missing]:
    """Yield why the new version lacks a key, unless something else seems to write it, as into an empty Secret."""
    if old and reference.key in read_keys(old, ["data", "binaryData"]):
        yield Missing(reference, f"the change removes {reference}")
    elif old and reference.key in read_keys(old):
        # The server has moved the key from stringData to data, where the patch that removes it does not look.
        yield Missing(reference, f"the new version lacks {reference}, which only the deployed Secret keeps", is_left_behind=True)
    elif not was_used and read_keys(new):
        yield Missing(reference, f"the new version lacks {reference}{name_other_keys([new], reference.key)}")


def _find_claims_without_class(old: AppVersion, new: AppVersion, pruned: set[Ref]) -> Iterator[Missing]:
    """Yield the claims that the change adds, and whose class it removes. Those that are bound need their class no more."""
    deployed = {ref for found in old.objects for ref, _ in find_claims(found)}
    for found in new.objects:
        for ref, spec in find_claims(found):
            class_ = Ref("StorageClass", "", spec.get("storageClassName", ""))
            if class_ in pruned:
                message = f"the change removes {class_} of {ref}"
                yield Missing(Reference(ref), message, is_left_behind=ref in deployed, class_=class_)


def find_claims(found: Found) -> Iterator[tuple[Ref, Json]]:
    """Yield a claim, or those of the last pod of a StatefulSet, each with its specification."""
    spec = found.value.get("spec", {})
    if found.kind.name == "PersistentVolumeClaim":
        yield found.ref, spec
    for template in spec.get("volumeClaimTemplates", ()):
        last = spec.get("ordinals", {}).get("start", 0) + spec["replicas"] - 1
        name = f"{template['metadata'].get('name')}-{found.ref.name}-{last}"
        yield Ref("PersistentVolumeClaim", found.ref.namespace, name), template.get("spec", {})
