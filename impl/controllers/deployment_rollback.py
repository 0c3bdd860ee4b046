"""Returns a Deployment to the revision that a deprecated annotation requests (pkg/controller/deployment/rollback.go)."""

from kubeproof.impl.apiserver.integers import parse_integer
from kubeproof.impl.apiserver.registry.deployment import ROLLBACK
from kubeproof.impl.client.controller import Work, sent
from kubeproof.impl.client.requests import DEPLOYMENTS, Object, replace
from kubeproof.impl.client.view import View, key_of
from kubeproof.impl.controllers.deployment_revisions import OWN, annotations_of, create_newest, revision_of
from kubeproof.impl.controllers.rollout import Rollout, template_of
from kubeproof.impl.controllers.template_hash import TemplateHash


def find_requested_revision(deployment: Object) -> int | None:
    """Return the revision to which a user wants to return, if any. 0 stands for the one before the latest."""
    return parse_integer(annotations_of(deployment).get(ROLLBACK, ""))


def roll_back(view: View, rollout: Rollout, revision: int, now: float, hasher: TemplateHash) -> Work:
    """Restore the template and the annotations of a revision, if that exists. The request is removed in any case."""
    if rollout.newest is None:
        replicas = rollout.replicas if rollout.recreates else rollout.newest_size(0)
        rollout = yield from create_newest(view, rollout, replicas, now, hasher)
    revision = revision or sorted([0, 0, *map(revision_of, rollout.all)])[-2]
    target = next((each for each in rollout.all if revision and revision_of(each) == revision), None)
    deployment = rollout.deployment
    annotations = {name: text for name, text in annotations_of(deployment).items() if name != ROLLBACK}
    if target is not None and template_of(target) != template_of(deployment):
        annotations = {name: text for name, text in annotations.items() if name in OWN}
        annotations |= {name: text for name, text in annotations_of(target).items() if name not in OWN}
        deployment = deployment | {"spec": deployment["spec"] | {"template": template_of(target)}}
    metadata = deployment["metadata"] | {"annotations": annotations}
    yield from sent(replace(DEPLOYMENTS.path(*key_of(deployment)), deployment | {"metadata": metadata}))
