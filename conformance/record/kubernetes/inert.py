"""Changes the requests of a script so that a whole cluster runs no container and provisions nothing for them.

Pods get a scheduler and nodes that do not exist, and claims, load balancers and Ingresses a class that nothing implements. No
claim of others can bind a volume, and nodes get no traffic and no route to a real network. The recording has the changed
requests, so the reference gets the same. That also keeps the scheduler, the kubelets and the cluster's default classes from
changing the responses.
"""

import json
import re
from typing import Any

from kubeproof.conformance.record.kubernetes.story import Line, RequestScript
from kubeproof.conformance.systems.kubernetes.objects.fields import at

NOTHING = "kubeproof-none"
EXCLUSIONS = {"node.kubernetes.io/exclude-from-external-load-balancers": "true", "node.kubernetes.io/exclude-disruption": "true"}
"""With the first label, the service controller of a cloud adds a node to no load balancer. With the second, the node lifecycle
controller does not count it for its zone, in which it would stop all evictions once too many nodes are unready."""
PRIVATE_NETWORK = re.compile(r'(?<=")10\.\d+\.(?=\d+\.\d+(/(1[6-9]|[23]\d))?")')
UNUSED_NETWORK = "198.18."
"""Reserved for benchmarks (RFC 2544). Network plugins and clouds add routes for a node's pod CIDR, and connect to its address."""
VALID_NAME = re.compile(r"[a-z0-9][a-z0-9.-]{0,62}")
NODE_IN_SELECTOR = re.compile(r"(spec\.nodeName(?:[!=]|%21|%3D)+)(?=[a-z0-9])")


def make_inert(script: RequestScript) -> RequestScript:
    """Return a script that nothing outside the control plane acts on."""
    return script._replace(lines=[_change_line(line, script.namespace) for line in script.lines])


def _change_line(line: Line, namespace: str) -> Line:
    path = NODE_IN_SELECTOR.sub(rf"\g<1>{namespace}-", line.step.path) if namespace in line.step.path else line.step.path
    if path != line.step.path and f"{namespace}-{namespace}" not in path:
        line = line.change(path=path)
    # The schema of a custom resource may have any field.
    is_custom = re.match(f"/apis/[^/]*{re.escape(namespace)}", path) or "/customresourcedefinitions" in path
    if is_custom or not isinstance(line.step.body, dict | list):
        return line
    body = _change_value(line.step.body, namespace)
    is_whole = line.step.method != "PATCH" or "apply" in line.step.headers.get("Content-Type", "")
    has_spec = is_whole and isinstance(at(body, "spec"), dict)
    if has_spec and "/ingresses" in path:
        body = body | {"spec": {"ingressClassName": NOTHING} | body["spec"]}
    if has_spec and path.startswith("/api/v1/persistentvolumes"):  # The claims of other scripts have the class NOTHING.
        body = body | {"spec": {"storageClassName": f"{namespace}-none"} | body["spec"]}
    if path.startswith("/api/v1/nodes"):
        body = _change_node(body, is_whole=is_whole)
    return line.change(body=body)


def _change_node(body: Any, *, is_whole: bool) -> Any:
    body = json.loads(PRIVATE_NETWORK.sub(UNUSED_NETWORK, json.dumps(body)))
    labels = at(body, "metadata", "labels") or {}
    if is_whole and isinstance(at(body, "metadata"), dict) and isinstance(labels, dict):
        body["metadata"]["labels"] = EXCLUSIONS | labels
    return body


def _change_value(value: Any, namespace: str) -> Any:
    if isinstance(value, list):
        return [_change_value(item, namespace) for item in value]
    if not isinstance(value, dict):
        return value
    value = {name: _change_value(child, namespace) for name, child in value.items()}
    if isinstance(value.get("containers"), list) and value.get("schedulerName", "") in ("", "default-scheduler"):
        value["schedulerName"] = NOTHING
    if "nodeName" in value:
        value["nodeName"] = _rename(value["nodeName"], namespace)
    if isinstance(value.get("target"), dict) and "name" in value["target"]:  # a Binding
        value["target"] = value["target"] | {"name": _rename(value["target"]["name"], namespace)}
    if at(value, "claimRef", "namespace"):
        value["claimRef"] = value["claimRef"] | {"namespace": _rename(value["claimRef"]["namespace"], namespace)}
    if value.get("type") == "LoadBalancer":
        value.setdefault("loadBalancerClass", f"example.com/{NOTHING}")
    if at(value, "resources", "requests", "storage") and "accessModes" in value:
        value.setdefault("storageClassName", NOTHING)
    return value


def _rename(name: Any, namespace: str) -> Any:
    """Return a name of a node or a namespace that no cluster has, unless the script creates it. An invalid name stays invalid."""
    is_foreign = isinstance(name, str) and VALID_NAME.fullmatch(name) and not name.startswith(namespace)
    return f"{namespace}-{name}" if is_foreign else name
