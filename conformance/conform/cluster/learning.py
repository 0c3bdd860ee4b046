"""Learns how a cluster treats the test, by creating one node and one pod and reading what comes back.

The policies of a cluster are not differences of its components, so the test adapts to them. Its namespaces get the Pod Security
level `privileged`, since no container runs. With `--cluster-nodes` they keep the cluster's level, or get `baseline` if that
admits no ordinary pod. Its nodes get the labels that admission makes pods select, and its pods tolerate the taints that nodes
are given. Other fields that admission changes in each pod are not compared with the template.
"""

from contextlib import closing
from http import HTTPStatus

from kubeproof.conformance.conform.cluster.api import describe_response, get_path, get_resource
from kubeproof.conformance.conform.cluster.environment import Environment
from kubeproof.conformance.conform.cluster.isolation import SANDBOX
from kubeproof.conformance.conform.cluster.refusals import make_dry_run
from kubeproof.conformance.conform.cluster.sandbox import Sandbox, Testbed
from kubeproof.conformance.conform.cluster.steps import furnish, make_object
from kubeproof.conformance.conform.cluster.trace.completion import complete, join_path
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, labels
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Difference
from kubeproof.conformance.systems.kubernetes.write_validation.comparison import compare_values
from kubeproof.impl.client.requests import create, get

EVICTION_DELAYS = [
    {"key": f"node.kubernetes.io/{key}", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 300}
    for key in ("not-ready", "unreachable")
]
SPEC = {
    "containers": [{"name": "app", "image": "app:1"}],
    "automountServiceAccountToken": False,
    "tolerations": EVICTION_DELAYS,
}
"""The default admission plugins add neither a volume nor a toleration to this pod."""
ALWAYS_SET = ("spec.serviceAccount", "spec.serviceAccountName", "spec.priority", "spec.preemptionPolicy")


def learn_environment(bed: Testbed) -> Environment:
    """Return the environment at a level of Pod Security that admits a pod. Raises InvalidInput with the server's message."""
    # No container runs on a simulated node, so any pod is harmless. Real ones get only what an ordinary pod needs.
    preferred, other = (None, "baseline") if bed.image else ("privileged", None)
    try:
        return _learn(bed._replace(environment=bed.environment._replace(security=preferred)))
    except InvalidInput:
        return _learn(bed._replace(environment=bed.environment._replace(security=other)))


def _learn(bed: Testbed) -> Environment:
    with closing(Sandbox(bed)) as sandbox:
        furnish(sandbox, 1, creates_account=True)
        sent = sandbox.isolation.confine(make_object("Pod", "first", spec=SPEC), is_whole=True)
        response = sandbox.send(create(get_resource("Pod").path(sandbox.name), sent), bed.patience_s)
        if response.code >= HTTPStatus.MULTIPLE_CHOICES:
            raise InvalidInput(bed.api.access.url, None, f"cannot create a Pod: {describe_response(response)}")
        stored = response.body if at(response.body, "spec") else sent
        has_dry_run = _has_dry_run(bed, sent | {"metadata": sent["metadata"] | {"name": "second"}})
        sandbox.wait(bed.patience_s, lambda: sandbox.is_current)
    differences = compare_pods(stored, sent)
    selector = at(stored, "spec", "nodeSelector") or {}
    return bed.environment._replace(
        scheduler=at(stored, "spec", "schedulerName") or bed.environment.scheduler,
        node_labels={key: value for key, value in selector.items() if key != SANDBOX},
        added_fields=tuple(sorted(find_added_fields(stored, sent).difference(ALWAYS_SET))),
        changed_fields=tuple(sorted({join_path(each.path) for each in differences if each.reference is not None})),
        has_dry_run=has_dry_run,
    )


def compare_pods(stored: Object, sent: Object) -> list[Difference]:
    """Return what admission has done to the labels and the spec of a pod."""
    return [*compare_values(_select_content(stored), _select_content(sent))]


def find_added_fields(stored: Object, sent: Object) -> set[str]:
    """Return the fields that admission has added to the spec of a pod."""
    return {join_path(each.path) for each in compare_pods(stored, sent) if each.reference is None and each.path[0] == "spec"}


def _has_dry_run(bed: Testbed, pod: Object) -> bool:
    """Whether the server accepts a dry run, and does not store its object."""
    is_accepted = bed.api.send(make_dry_run(pod)).code == HTTPStatus.CREATED
    return is_accepted and bed.api.send(get(get_path(pod))).code == HTTPStatus.NOT_FOUND


def _select_content(pod: Object) -> Object:
    return {"metadata": {"labels": labels(pod)}, "spec": complete("pods", pod)["spec"]}
