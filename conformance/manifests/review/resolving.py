"""Decides what it means that a pod or an autoscaler names an object which the input lacks.

Secrets come from operators, and accounts from other repositories, so such a name is no mistake by itself. The evidence decides:

    a change turns a name that resolved into one that does not          missing: a violation
    the input has the ConfigMap or Secret, with other keys              missing: a violation
    a change adds the name, or moves to a Secret from elsewhere         a warning
    none of these                                                       an assumption

`reading/changing.py` covers the objects that a change removes, and `ordering` those that come too late.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

from kubeproof.conformance.manifests.problem import Missing
from kubeproof.conformance.manifests.reading.accepted import EXTERNAL
from kubeproof.conformance.manifests.reading.app_version import AppVersion, exists_everywhere, may_have, name_other_keys
from kubeproof.conformance.manifests.reading.changing import find_claims, find_prunable, is_pruned
from kubeproof.conformance.manifests.review.risks import Effect, Risk, locate
from kubeproof.conformance.manifests.review.wiring import AUTOSCALERS_ACTIVE, SCALABLE
from kubeproof.conformance.systems.kubernetes.inputs.applying.references import SOURCES, Reference, find_scale_target
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Found
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import walk
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Key
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

AUTOSCALER = "HorizontalPodAutoscaler"
DECLARE = f"If it comes from elsewhere, accept `{EXTERNAL}` for it"
Needs = dict[Ref, list[Ref]]
"""The objects that each workload, autoscaler or claim names."""


@dataclass
class Resolution:
    """What has become of the names that lead out of the input."""

    missing: list[Missing] = field(default_factory=list)
    risks: list[Risk] = field(default_factory=list)
    assumed: list[Ref] = field(default_factory=list)
    """The accounts, ConfigMaps and Secrets that are taken to exist. `environment.py` names the classes and claims."""


def resolve(old: AppVersion | None, new: AppVersion, is_external: Callable[[Ref, Ref], bool]) -> Resolution:
    """Resolve the names of a version. `is_external` says of an object and its user whether it is known to exist."""
    resolution = Resolution([*_find_lacking_keys(new, old)])
    needs = _list_needs(new)
    former = _list_needs(old) if old else {}
    proven = {target for targets in former.values() for target in targets}
    for user, targets in needs.items():
        found = new.by_ref[user]
        for target in targets:
            if found.is_saved or _has(new, target) or is_external(target, user):
                continue
            # The Secrets of an additional workload are treated like those of a new application.
            is_first = not old or (target.kind == "Secret" and user not in former and former.keys() <= needs.keys())
            if old and _has(old, target):
                if (
                    user.kind == AUTOSCALER
                    and target in old.by_ref
                    and (is_pruned(old.by_ref[target]) or target in find_prunable(old, new))
                ):
                    advice = "remove the autoscaler, or name the workload that replaces its target"
                    resolution.missing.append(
                        Missing(Reference(target), f"the change removes {target}", user=user, advice=advice)
                    )
            elif old and not is_first and target not in proven:
                dropped = [ref for ref in former.get(user, ()) if ref not in targets and _is_alike(ref, target)]
                # A Secret that is removed together with its use is no typo: an operator or a vault takes over.
                dropped = [ref for ref in dropped if ref.kind != "Secret" or ref in new.providers]
                if replaced := [ref for ref in dropped if ref in old.providers and ref.kind != "StorageClass"]:
                    message = f"the change replaces {replaced[0]} by {target}, which neither version has"
                    advice = f"correct the name, or add {target}. {DECLARE}"
                    resolution.missing.append(Missing(Reference(target), message, user=user, advice=advice))
                else:
                    resolution.risks.append(_make_risk(found, target))
            elif target.kind in (*SOURCES, "ServiceAccount") and target not in resolution.assumed:
                resolution.assumed.append(target)
    return resolution


def _has(version: AppVersion, ref: Ref) -> bool:
    if ref.kind == "PersistentVolumeClaim":  # It may be that of any ordinal of a StatefulSet.
        made = [claim for found in version.list_kind("StatefulSet") for claim, _ in find_claims(found)]
        if any(claim.name.rpartition("-")[0] == ref.name.rpartition("-")[0] for claim in made):
            return True
    return ref in version.providers or ref in version.by_ref or ref.kind == "Namespace" or exists_everywhere(ref)


def _list_needs(version: AppVersion) -> Needs:
    needs: Needs = {found.ref: [find_scale_target(found.value)] for found in version.list_kind(AUTOSCALER)}
    for reference, users in version.users.items():
        if not reference.key:
            for user in users:
                needs.setdefault(user, []).append(reference.target)
    for found in version.objects:
        for _, spec in find_claims(found):
            # A class of given volumes is only a label, and needs no object.
            if spec.get("storageClassName") and not spec.get("volumeName") and not version.list_kind("PersistentVolume"):
                needs.setdefault(found.ref, []).append(Ref("StorageClass", "", spec["storageClassName"]))
    return needs


def _find_lacking_keys(new: AppVersion, old: AppVersion | None) -> Iterator[Missing]:
    """Yield the keys that pods name in vain. In a change, `changing` covers those of written ConfigMaps and Secrets."""

    def is_lacking(version: AppVersion, reference: Reference) -> bool:
        providers = version.providers.get(reference.target, ())
        return bool(providers) and not any(may_have(manifest, reference.key) for manifest in providers)

    for reference in new.users:
        if old and (reference.target in new.unread or (reference in old.users and is_lacking(old, reference))):
            continue
        if is_lacking(new, reference):
            advice = f"add that key, correct its name, or make it optional. {DECLARE}"
            others = name_other_keys(new.providers[reference.target], reference.key)
            yield Missing(reference, f"{reference.target} has no key {reference.key}{others}", advice=advice)


def _is_alike(one: Ref, other: Ref) -> bool:
    return one.kind == other.kind or (one.kind in SCALABLE and other.kind in SCALABLE)


def _make_risk(user: Found, target: Ref) -> Risk:
    location = locate(user.origin, "spec", *next(find_naming_paths(user.value["spec"], target.kind, target.name), ()))
    text = f"{target} may not exist: the change starts to use it, and neither version has it"
    risk = Risk(user.ref, location, text, "absent", Effect.WARNING, target=target, accepted_as=EXTERNAL)
    if user.kind.name == AUTOSCALER:
        return risk._replace(properties=(AUTOSCALERS_ACTIVE,), events=("install", "rollout", "scale"))
    return risk


def find_naming_paths(value: object, kind: str, name: str) -> Iterator[tuple[Key, ...]]:
    """Yield the paths of the fields that refer to an object. They spell its kind, as `secretRef.name` and `secretName` do."""
    for keys, child in walk(value):
        if child == name:
            ending = ".".join(map(str, keys[-3:])).lower()
            if ending.endswith("name") and (kind.lower() in ending or "scaleTargetRef" in keys):
                yield keys
