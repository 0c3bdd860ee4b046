"""The volume claims of a StatefulSet: one for each template and ordinal, which outlives its pod (stateful_set_utils.go)."""

from collections.abc import Generator

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Failed, sent
from kubeproof.impl.client.requests import PERSISTENT_VOLUME_CLAIMS, Object, create, replace
from kubeproof.impl.client.view import View, key_of
from kubeproof.impl.controllers.pods import is_deleted, reference_to

API_VERSIONS = {"Pod": "v1", "StatefulSet": "apps/v1"}
ALSO_COPIED = ("generateName", "finalizers", "ownerReferences")
"""A claim is a copy of its whole template, unlike a pod (getPersistentVolumeClaims)."""


def claim_names(stateful_set: Object, ordinal: int) -> dict[str, str]:
    """The names of the claims of a pod, by the names of their volumes."""
    templates, name = stateful_set["spec"].get("volumeClaimTemplates") or (), stateful_set["metadata"]["name"]
    return {each["metadata"]["name"]: f"{each['metadata']['name']}-{name}-{ordinal}" for each in templates}


def with_claims(spec: Object, stateful_set: Object, ordinal: int) -> Object:
    """The spec of a pod with a volume for each of its claims."""
    claims = claim_names(stateful_set, ordinal)
    if not claims:
        return spec
    volumes = [{"name": name, "persistentVolumeClaim": {"claimName": claim}} for name, claim in claims.items()]
    return spec | {"volumes": [*volumes, *[each for each in spec.get("volumes") or () if each["name"] not in claims]]}


def create_claims(view: View, stateful_set: Object, ordinal: int) -> Generator[Request, Response]:
    """Create the claims of a pod that do not exist. Raises Failed at the end if one is rejected, or is being deleted."""
    problem = ""
    namespace, names = stateful_set["metadata"]["namespace"], claim_names(stateful_set, ordinal)
    for template in stateful_set["spec"].get("volumeClaimTemplates") or ():
        name = names[template["metadata"]["name"]]
        present = view.get(PERSISTENT_VOLUME_CLAIMS, (namespace, name))
        if present is None:
            own = {each: template["metadata"].get(each) or {} for each in ("labels", "annotations")}
            own["labels"] = own["labels"] | (stateful_set["spec"]["selector"].get("matchLabels") or {})
            own |= {field: template["metadata"][field] for field in ALSO_COPIED if field in template["metadata"]}
            new = {"metadata": {"name": name, **own}, "spec": template["spec"]}
            response = yield create(PERSISTENT_VOLUME_CLAIMS.path(namespace), new)
            if response.code >= 400:
                problem = f"the claim {name} cannot be created"
        elif is_deleted(present):
            problem = f"the claim {name} is being deleted"
    if problem:
        raise Failed(problem)


def belong_to_former_pod(view: View, stateful_set: Object, ordinal: int, pod_name: str) -> bool:
    """Whether the claims of a missing pod are about to be deleted with the one that had its name before."""
    if _policy(stateful_set, "whenScaled") == "Retain":
        return False
    found = _claims(view, stateful_set, ordinal)
    return any(_names(each, "Pod", pod_name) for claim in found for each in claim["metadata"].get("ownerReferences") or ())


def own_claims(
    view: View, stateful_set: Object, ordinal: int, pod: Object, *, is_surplus: bool
) -> Generator[Request, Response, bool]:
    """Set the owner of the claims of a pod, with which the garbage collector deletes them. Returns whether one has changed.

    `whenScaled: Delete` makes a pod that is to go their owner, `whenDeleted: Delete` the StatefulSet.
    """
    owner = None
    if is_surplus and _policy(stateful_set, "whenScaled") == "Delete":
        owner = pod
    elif _policy(stateful_set, "whenDeleted") == "Delete":
        owner = stateful_set
    has_changed = False
    for claim in _claims(view, stateful_set, ordinal):
        changed = _with_owner(claim, stateful_set, pod, owner)
        if changed != claim:
            yield from sent(replace(PERSISTENT_VOLUME_CLAIMS.path(*key_of(claim)), changed))
            has_changed = True
    return has_changed


def _with_owner(claim: Object, stateful_set: Object, pod: Object, owner: Object | None) -> Object:
    """The claim with this owner alone of the two. One that names a former object of the same name stays as it is."""
    references = claim["metadata"].get("ownerReferences") or []
    others = []
    for each in references:
        same = next((own for own in (stateful_set, pod) if _names(each, own["kind"], own["metadata"]["name"])), None)
        if same is None:
            others.append(each)
        elif same["metadata"]["uid"] != each["uid"]:
            return claim
    wanted = [reference_to(owner)] if owner and not any(each.get("controller") for each in others) else []
    # Neither the order of the references nor blockOwnerDeletion matters (isClaimOwnerUpToDate).
    present = [(each["uid"], each.get("controller")) for each in references if each not in others]
    if present == [(each["uid"], True) for each in wanted]:
        return claim
    return claim | {"metadata": claim["metadata"] | {"ownerReferences": others + wanted}}


def _names(reference: Object, kind: str, name: str) -> bool:
    return (reference["apiVersion"], reference["kind"], reference["name"]) == (API_VERSIONS[kind], kind, name)


def _claims(view: View, stateful_set: Object, ordinal: int) -> list[Object]:
    namespace = stateful_set["metadata"]["namespace"]
    found = [view.get(PERSISTENT_VOLUME_CLAIMS, (namespace, name)) for name in claim_names(stateful_set, ordinal).values()]
    return [each for each in found if each is not None]


def _policy(stateful_set: Object, event: str) -> str:
    return str((stateful_set["spec"].get("persistentVolumeClaimRetentionPolicy") or {}).get(event, "Retain"))
