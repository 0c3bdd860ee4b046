"""Takes a step of a plan in a sandbox, and describes it as a command of kubectl."""

import json
import shlex
from typing import NamedTuple

from kubeproof.conformance.conform.cluster.api import describe_response, get_path
from kubeproof.conformance.conform.cluster.sandbox import Sandbox
from kubeproof.conformance.operators.harness.control_plane.steps import is_taken
from kubeproof.conformance.operators.harness.inputs import Selection, Step
from kubeproof.conformance.operators.plan.steps import NODE_STARTS
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.serve.manifests import HEADERS, QUERY
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, condition, labels, name, namespace
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.requests import create, delete_by_name, get, merge

TARGET_S = 0.5
"""How long a step waits for its object to appear."""


class Taken(NamedTuple):
    """A step as a `command` of kubectl, and the response if the cluster has rejected it."""

    command: str
    rejection: Response | None = None


def make_object(kind: str, its_name: str, **fields: object) -> Object:
    """Return an object of the core group."""
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": its_name}, **fields}


def furnish(sandbox: Sandbox, nodes: int, *, creates_account: bool) -> None:
    """Create the namespace and the nodes of a sandbox. Raises InvalidInput."""
    bed = sandbox.bed
    steps = [Step("create", make_object("Namespace", "default"))]
    if not bed.image:
        steps += [Step("add-node", make_object("Node", f"node-{number + 1}")) for number in range(nodes)]
    for step in steps:
        kind = step.value["kind"]
        taken = take_step(sandbox, step, bed.patience_s) if kind in bed.kinds else None
        if taken and taken.rejection:
            advice = "; --cluster-nodes needs none" if kind == "Node" else ""
            raise InvalidInput(bed.api.access.url, None, f"cannot create a {kind}: {describe_response(taken.rejection)}{advice}")
    if "ServiceAccount" in bed.kinds:
        # Admission rejects pods until the account exists.
        if creates_account or not sandbox.wait(bed.patience_s, lambda: sandbox.list_own("ServiceAccount")):
            take_step(sandbox, Step("create", make_object("ServiceAccount", "default")), bed.patience_s)


def take_step(sandbox: Sandbox, step: Step, retry_s: float) -> Taken | None:
    """Take a step, and retry transient failures for some time. Return None if its object does not exist."""
    if step.verb == "wait":
        sandbox.wait(step.value["seconds"])
        return Taken(f"sleep {step.value['seconds']:g}")
    is_whole = step.verb in ("create", "apply") and "subresource" not in step.value
    value = sandbox.isolation.confine(step.value, is_whole=is_whole)
    is_new = (is_whole or step.verb in NODE_STARTS) and not step.select
    if not is_new:
        if not sandbox.wait(TARGET_S, lambda: _list_targets(sandbox, step, value)):
            return None
        value["metadata"]["name"] = name(_list_targets(sandbox, step, value)[0])
    command = _format_command(step, sandbox.isolation.restore_names(name(value)))
    response = sandbox.send(_make_request(sandbox, step, value), retry_s)
    rejection = None if is_taken(step, response) else response
    if rejection and rejection.code == 404 and not is_new and sandbox.bed.api.send(get(get_path(value))).code == 404:
        return None
    if step.verb in NODE_STARTS and not rejection:
        # Admission taints a new node as not ready, and the controller that would remove that taint may be absent.
        sandbox.send(merge(get_path(value), {"spec": {"taints": sandbox.isolation.taints}}))
    if value["kind"] == "Node" and not rejection and condition(value, "Ready").get("status") in ("False", "Unknown"):
        sandbox.unready.add(get_path(value))
    return Taken(command, rejection)


def _list_targets(sandbox: Sandbox, step: Step, value: Object) -> list[Object]:
    """Return the object of a step, and then the younger ones that it also selects."""
    candidates = [other for other in sandbox.list_own(value["kind"]) if namespace(other) == namespace(value)]
    if "name" in value["metadata"]:
        return [other for other in candidates if name(other) == name(value)]
    selection = step.select or Selection(labels(value))
    return [other for other in candidates if selection.labels.items() <= labels(other).items()][selection.position :]


def _make_request(sandbox: Sandbox, step: Step, value: Object) -> Request:
    path = get_path(value)
    match step.verb:
        case "create":
            return create(path.rpartition("/")[0], value)
        case "delete":
            return delete_by_name(path, propagationPolicy=value.get("propagationPolicy", "Background"))
        case "lose-pod":
            return delete_by_name(path, gracePeriodSeconds=0)
        case "evict":
            return create(f"{path}/eviction", _make_eviction(namespace(value), name(value)))
        case "lose-node":
            sandbox.kubelets.lose_machine(name(value))
            return delete_by_name(path)
        case "add-node" | "revive-node":
            return sandbox.kubelets.add_machine(name(value), labels(value))
    if subresource := _find_subresource(step):
        path += f"/{subresource}"
        value.pop("subresource", None)
    if subresource == "scale":
        value |= {"apiVersion": "autoscaling/v1", "kind": "Scale"}
    if step.verb == "patch":
        return merge(path, value)
    return Request("PATCH", path, QUERY, HEADERS, json.dumps(value).encode())


def _find_subresource(step: Step) -> str:
    return str(step.value.get("subresource", "status" if "status" in step.value else ""))


def _make_eviction(its_namespace: str, pod: str) -> Object:
    return {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"namespace": its_namespace, "name": pod}}


def _format_command(step: Step, its_name: str) -> str:
    kind, its_namespace, _ = step.target
    target = f"{kind.lower()} {its_name}"
    if its_namespace != "default":
        target += f" -n {its_namespace}"
    body = {key: child for key, child in step.value.items() if key != "subresource"}
    metadata = body.get("metadata", {})
    flag = f" --subresource={subresource}" if (subresource := _find_subresource(step)) else ""
    match step.verb:
        case "create":
            return f"kubectl create -f - <<< {_quote(body)}"
        case "apply":
            return f"kubectl apply --server-side{flag} -f - <<< {_quote(body | {'metadata': metadata | {'name': its_name}})}"
        case "delete":
            return f"kubectl delete {target} --wait=false --cascade={body.get('propagationPolicy', 'Background').lower()}"
        case "lose-pod":
            return f"kubectl delete {target} --wait=false --force"
        case "evict":
            path = f"/api/v1/namespaces/{its_namespace}/pods/{its_name}/eviction"
            return f"kubectl create --raw {path} -f - <<< {_quote(_make_eviction(its_namespace, its_name))}"
        case "lose-node":
            return f"kubectl delete {target}  # after its kubelet has stopped"
        case "add-node" | "revive-node":
            return f"# start the kubelet of {_quote(metadata)}"
    body["metadata"] = {key: child for key, child in metadata.items() if key not in ("name", "namespace")}
    patch = {key: child for key, child in body.items() if key not in ("apiVersion", "kind") and child != {}}
    return f"kubectl patch {target}{flag} --type=merge -p {_quote(patch)}"


def _quote(value: Object) -> str:
    return shlex.quote(json.dumps(value, separators=(",", ":")))
