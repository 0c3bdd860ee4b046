"""How a DaemonSet repairs its ControllerRevisions, as after a restore from a backup (daemon/update.go, constructHistory)."""

from collections.abc import Generator

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import sent
from kubeproof.impl.client.requests import CONTROLLER_REVISIONS, DAEMON_SETS, PODS, Object, delete_by_name, merge, replace
from kubeproof.impl.client.view import View, key_of
from kubeproof.impl.controllers.adoption import candidates, claim, labels_of
from kubeproof.impl.controllers.revisions import REVISION_LABEL, data_of, history_of
from kubeproof.impl.controllers.ties import Pick


def repair_history(view: View, daemon_set: Object, pick: Pick) -> Generator[Request, Response, list[Object]]:
    """Return the revisions, the latest last. Each has a hash, and only the last may have the present template."""
    history = yield from history_of(view, daemon_set, DAEMON_SETS)
    for position, revision in enumerate(history):
        if REVISION_LABEL not in labels_of(revision):
            metadata = revision["metadata"] | {"labels": labels_of(revision) | {REVISION_LABEL: revision["metadata"]["name"]}}
            path = CONTROLLER_REVISIONS.path(*key_of(revision))
            history[position] = yield from sent(replace(path, revision | {"metadata": metadata}))
    data = data_of(daemon_set)
    equal = [revision for revision in history if revision["data"] == data]
    if len(equal) > 1:
        duplicates = yield from _delete_duplicates(view, daemon_set, equal, pick)
        history = [revision for revision in history if revision not in duplicates]
    old = [revision for revision in history if revision["data"] != data]
    present = [revision for revision in history if revision["data"] == data]
    number = max((revision["revision"] for revision in old), default=0) + 1
    if present and present[0]["revision"] < number:
        present = [(yield from sent(replace(CONTROLLER_REVISIONS.path(*key_of(present[0])), present[0] | {"revision": number})))]
    return old + present


def _delete_duplicates(
    view: View, daemon_set: Object, equal: list[Object], pick: Pick
) -> Generator[Request, Response, list[Object]]:
    """Keep the highest revision, and return the others. All pods get its hash, even outdated ones (dedupCurHistories)."""
    highest = [revision for revision in equal if revision["revision"] == equal[-1]["revision"]]
    kept = pick(highest, len(highest))[-1]
    hash_ = labels_of(kept)[REVISION_LABEL]
    pods = yield from claim(daemon_set, DAEMON_SETS, PODS, candidates(view, PODS, daemon_set))
    relabelled = [pod for pod in pods if labels_of(pod).get(REVISION_LABEL, "") != hash_]
    for pod in pick(relabelled, len(relabelled)):
        yield from sent(merge(PODS.path(*key_of(pod)), {"metadata": {"labels": {REVISION_LABEL: hash_}}}))
    duplicates = [revision for revision in equal if revision is not kept]
    for revision in duplicates:
        yield from sent(delete_by_name(CONTROLLER_REVISIONS.path(*key_of(revision))))
    return duplicates
