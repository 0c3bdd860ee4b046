"""The revisions of a Deployment: each of its ReplicaSets keeps a template, to which a user can return."""

from collections.abc import Generator, Iterable

from kubeproof.impl.apiserver.integers import parse_count, parse_integer
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.registry.deployment import ROLLBACK
from kubeproof.impl.client.controller import Failed, sent
from kubeproof.impl.client.owners import controller_of
from kubeproof.impl.client.requests import REPLICA_SETS, Object, create, replace
from kubeproof.impl.client.view import View, key_of
from kubeproof.impl.controllers.batches import is_namespace_terminating
from kubeproof.impl.controllers.deployment_status import progressing, written
from kubeproof.impl.controllers.pods import condition, reference_to
from kubeproof.impl.controllers.rollout import DESIRED, HASH, Rollout, age, template_of
from kubeproof.impl.controllers.template_hash import TemplateHash, template_hash
from kubeproof.impl.release import Behaviour, Release

MAXIMUM = "deployment.kubernetes.io/max-replicas"
REVISION = "deployment.kubernetes.io/revision"
HISTORY = "deployment.kubernetes.io/revision-history"
HISTORY_MAX = 2000
"""Characters, after which the earliest revisions are forgotten."""
OWN = (
    DESIRED,
    MAXIMUM,
    REVISION,
    HISTORY,
    "kubectl.kubernetes.io/last-applied-configuration",
    ROLLBACK,
)
"""Annotations that a ReplicaSet does not take over from its Deployment."""
NAME_MAX = 253


def annotations_of(value: Object) -> dict[str, str]:
    """The annotations of an object."""
    return value["metadata"].get("annotations") or {}


def revision_of(replica_set: Object) -> int:
    """The number of the last rollout that has used a ReplicaSet, 0 if it has none."""
    return _parse_revision(replica_set) or 0


def _parse_revision(replica_set: Object) -> int | None:
    return parse_integer(annotations_of(replica_set).get(REVISION, "0"))


def sort_by_revision(replica_sets: Iterable[Object]) -> list[Object]:
    """Sort ReplicaSets by revision. Age decides between two unless they have different numbers (ReplicaSetsByRevision)."""
    # That order is not transitive, so the algorithm matters. Go sorts up to twelve items by insertion.
    ordered: list[Object] = []
    for replica_set in replica_sets:
        position = len(ordered)
        while position and _is_earlier(replica_set, ordered[position - 1]):
            position -= 1
        ordered.insert(position, replica_set)
    return ordered


def _is_earlier(one: Object, other: Object) -> bool:
    first, second = map(_parse_revision, (one, other))
    if first is None or second is None or first == second:
        return age(one) < age(other)
    return first < second


def max_size(replica_set: Object) -> int:
    """How many pods there could be when a ReplicaSet was last resized, 0 if that is unknown."""
    return parse_count(annotations_of(replica_set).get(MAXIMUM, "")) or 0


def with_sizes(replica_set: Object, rollout: Rollout) -> Object:
    """The ReplicaSet with the size of its Deployment: a change of that shows that a user has scaled it."""
    sizes = {DESIRED: str(rollout.replicas), MAXIMUM: str(rollout.replicas + (0 if rollout.recreates else rollout.max_surge))}
    return _with_annotations(replica_set, annotations_of(replica_set) | sizes)


def update_newest(rollout: Rollout, now: float) -> Generator[Request, Response, Rollout]:
    """Give the newest ReplicaSet the highest revision, also when it is an old one that is used again."""
    if rollout.newest is None:
        return rollout
    min_ready_s = rollout.deployment["spec"].get("minReadySeconds", 0)
    newest = _with_revision(rollout.newest, rollout)
    if newest["spec"].get("minReadySeconds", 0) != min_ready_s:
        newest = newest | {"spec": newest["spec"] | {"minReadySeconds": min_ready_s}}
    # With a revision that is no number, copied annotations alone cause no write (SetNewReplicaSetAnnotations).
    is_numbered = _parse_revision(newest) is not None
    if newest != rollout.newest and (is_numbered or newest["spec"] != rollout.newest["spec"]):
        newest = yield from sent(replace(REPLICA_SETS.path(*key_of(newest)), newest))
        return rollout._replace(newest=newest)
    deployment = _following(rollout.deployment, newest)
    if condition(deployment, "Progressing") is None:
        message = f'Found new replica set "{newest["metadata"]["name"]}"'
        deployment = progressing(deployment, "True", "FoundNewReplicaSet", message, now)
    return rollout._replace(deployment=(yield from written(rollout.deployment, deployment)), newest=newest)


def create_newest(
    view: View, rollout: Rollout, replicas: int, now: float, hasher: TemplateHash = template_hash
) -> Generator[Request, Response, Rollout]:
    """Create the ReplicaSet of a new template."""
    deployment, new = rollout.deployment, _new_replica_set(view.release, rollout, replicas, hasher)
    response = yield create(REPLICA_SETS.path(deployment["metadata"]["namespace"]), new)
    name = new["metadata"]["name"]
    if response.code == 409:
        return rollout._replace(newest=(yield from _existing(view, rollout, name)))
    if response.code >= 400:
        message = f'Failed to create new replica set "{name}": {response.body.get("message", "")}'
        if not is_namespace_terminating(response):
            yield from written(deployment, progressing(deployment, "False", "ReplicaSetCreateError", message, now))
        raise Failed(message)
    changed = progressing(deployment, "True", "NewReplicaSetCreated", f'Created new replica set "{name}"', now)
    deployment = yield from written(deployment, _following(changed, response.body))
    return rollout._replace(deployment=deployment, newest=response.body)


def _existing(view: View, rollout: Rollout, name: str) -> Generator[Request, Response, Object]:
    """The ReplicaSet that has the name already. If it has another template, the next hash must be another one."""
    deployment = rollout.deployment
    found = view.get(REPLICA_SETS, (deployment["metadata"]["namespace"], name))
    if found is None:
        raise Failed(f"the ReplicaSet {name} is not in the cache yet")
    if controller_of(found) == deployment["metadata"]["uid"] and template_of(found) == template_of(deployment):
        return found
    count = deployment["status"].get("collisionCount", 0) + 1
    yield from written(deployment, deployment | {"status": deployment["status"] | {"collisionCount": count}})
    raise Failed(f"the name {name} is used by another ReplicaSet")


def _new_replica_set(release: Release, rollout: Rollout, replicas: int, hasher: TemplateHash) -> Object:
    deployment, spec = rollout.deployment, rollout.deployment["spec"]
    hash_ = hasher(spec["template"], deployment["status"].get("collisionCount"))
    labels = (spec["template"]["metadata"].get("labels") or {}) | {HASH: hash_}
    selector, name = spec["selector"], deployment["metadata"]["name"]
    if release.has(Behaviour.REPLICA_SET_NAMES_SHORTENED):
        name = name[: NAME_MAX - 1 - len(hash_)]
    replica_set = {
        "metadata": {
            "name": f"{name}-{hash_}",
            "labels": labels,
            "ownerReferences": [reference_to(deployment)],
        },
        "spec": {
            "replicas": replicas,
            "minReadySeconds": spec.get("minReadySeconds", 0),
            "selector": selector | {"matchLabels": (selector.get("matchLabels") or {}) | {HASH: hash_}},
            "template": spec["template"] | {"metadata": spec["template"]["metadata"] | {"labels": labels}},
        },
    }
    return with_sizes(_with_revision(replica_set, rollout), rollout)


def _with_revision(replica_set: Object, rollout: Rollout) -> Object:
    """The newest ReplicaSet with the annotations of its Deployment and the next revision. One taken from those stays here."""
    copied = {name: text for name, text in annotations_of(rollout.deployment).items() if name not in OWN}
    annotations = annotations_of(replica_set) | copied
    revision = max([0, *map(revision_of, rollout.old)]) + 1
    old = parse_integer(annotations.get(REVISION) or "0")
    if old is not None and old < revision:
        if REVISION in annotations:
            annotations[HISTORY] = _history(annotations.get(HISTORY, ""), annotations[REVISION])
        annotations[REVISION] = str(revision)
    return _with_annotations(replica_set, annotations)


def _history(text: str, revision: str) -> str:
    if not text.partition(",")[0]:
        return revision
    revisions = [*text.split(","), revision]
    while len(",".join(revisions)) > HISTORY_MAX:
        del revisions[0]
    return ",".join(revisions) if revisions else text


def _following(deployment: Object, newest: Object) -> Object:
    return _with_annotations(deployment, annotations_of(deployment) | {REVISION: annotations_of(newest).get(REVISION, "")})


def _with_annotations(value: Object, annotations: dict[str, str]) -> Object:
    return value | {"metadata": value["metadata"] | {"annotations": annotations}}
