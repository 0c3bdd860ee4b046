"""ControllerRevisions: the templates that a StatefulSet or a DaemonSet has had (pkg/controller/history)."""

from collections.abc import Callable, Generator, Iterable, Sequence

from kubeproof.impl.apiserver.errors import ApiError
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.patches.strategic_merge import strategic_merge_patched
from kubeproof.impl.apiserver.registry import pod_template
from kubeproof.impl.apiserver.schema import NotDecodable, decode, encode, type_named
from kubeproof.impl.client.controller import Failed, Work, sent
from kubeproof.impl.client.owners import controller_of
from kubeproof.impl.client.requests import (
    CONTROLLER_REVISIONS,
    STATEFUL_SETS,
    Object,
    Resource,
    create,
    delete_by_name,
    get,
    patch,
    replace,
)
from kubeproof.impl.client.view import View, key_of
from kubeproof.impl.controllers.adoption import candidates, check_present, claim, selects
from kubeproof.impl.controllers.pods import reference_to

REVISION_LABEL = "controller-revision-hash"
"""The label of pods, which says from which revision they were made."""


def history_of(view: View, owner: Object, resource: Resource) -> Generator[Request, Response, list[Object]]:
    """The revisions of an owner, the latest last."""
    found = candidates(view, CONTROLLER_REVISIONS, owner)
    if resource == STATEFUL_SETS:
        # It lists them by its selector, and so never releases one (ListControllerRevisions).
        found = [each for each in found if selects(owner, each)]
        yield from _adopt_all(owner, [each for each in found if not controller_of(each)])
    else:
        found = yield from claim(owner, resource, CONTROLLER_REVISIONS, found)
    return sorted(found, key=lambda each: (each["revision"], each["metadata"]["creationTimestamp"], each["metadata"]["name"]))


def _adopt_all(stateful_set: Object, orphans: list[Object]) -> Work:
    """Adopt revisions, even terminating ones. Any failure stops the step, also of a terminating owner (adoptOrphanRevisions)."""
    if orphans:
        yield from check_present(stateful_set, STATEFUL_SETS)
    for orphan in orphans:
        uid = orphan["metadata"]["uid"]
        metadata = {"uid": uid, "ownerReferences": [reference_to(stateful_set)]}
        yield from sent(patch(CONTROLLER_REVISIONS.path(*key_of(orphan)), uid, {"metadata": metadata}))


def data_of(owner: Object) -> Object:
    """The data of the revision for the present template: a patch that brings it back."""
    return {"spec": {"template": owner["spec"]["template"] | {"$patch": "replace"}}}


def template_in(revision: Object) -> Object:
    """The template that a revision keeps."""
    return {name: each for name, each in revision["data"]["spec"]["template"].items() if name != "$patch"}


def apply_revision(stateful_set: Object, revision: Object) -> Object | None:
    """Return a StatefulSet patched with the data of a revision, or None if that is impossible (ApplyRevision).

    Its template is decoded and defaulted. An older release has written it without later defaults, and up to 1.33 with
    `creationTimestamp: null`.
    """
    if revision["data"] == data_of(stateful_set):
        return stateful_set
    try:
        patched = strategic_merge_patched(stateful_set, revision["data"], type_named("apps.v1.StatefulSet"))
        value, _ = decode(patched, "apps/v1", "StatefulSet")
    except ApiError, NotDecodable:
        return None
    pod_template.default(value["spec"]["template"])
    return encode(value | {"apiVersion": "apps/v1", "kind": "StatefulSet"})


def latest_revision(
    owner: Object, history: Sequence[Object], label: str, hash_: Callable[[], str], label_hash: str = ""
) -> Generator[Request, Response, Object | None]:
    """The revision of the present template. An old one that is used again gets the highest number; else there is a new one.

    Its hash is a label and a part of its name. If another template has the same hash, the result is None.
    After that, a StatefulSet changes only the name, and keeps its first hash as `label_hash`.
    """
    data = data_of(owner)
    equal = next((each for each in reversed(history) if each["data"] == data), None)
    if equal is not None and equal is history[-1]:
        return equal
    number = history[-1]["revision"] + 1 if history else 1
    if equal is not None:
        return (yield from sent(replace(CONTROLLER_REVISIONS.path(*key_of(equal)), equal | {"revision": number})))
    text = hash_()
    prefix = owner["metadata"]["name"]
    if owner["kind"] != "DaemonSet":  # Its controller does not use ControllerRevisionName (daemon/update.go, snapshot).
        prefix = prefix[:223]
    metadata = {
        "name": f"{prefix}-{text}",
        "labels": (owner["spec"]["template"]["metadata"].get("labels") or {}) | {label: label_hash or text},
        "annotations": owner["metadata"].get("annotations") or {},
        "ownerReferences": [reference_to(owner)],
    }
    path = CONTROLLER_REVISIONS.path(owner["metadata"]["namespace"])
    response = yield create(path, {"metadata": metadata, "data": data, "revision": number})
    if response.code == 409:
        present = yield from sent(get(f"{path}/{metadata['name']}"))
        return present if present["data"] == data else None
    if response.code >= 400:
        raise Failed(str(response.body.get("message")))
    created: Object = response.body
    return created


def forget(history: Iterable[Object], used: Iterable[Object], limit: int) -> Generator[Request, Response]:
    """Delete the earliest revisions that are not used, beyond a limit. Raises Failed, also if one is deleted already."""
    if limit < 0:
        return  # Only a StatefulSet may have such a limit (truncateHistory).
    names = {each["metadata"]["name"] for each in used}
    unused = [each for each in history if each["metadata"]["name"] not in names]
    for each in unused[: max(0, len(unused) - limit)]:
        yield from sent(delete_by_name(CONTROLLER_REVISIONS.path(*key_of(each))))
