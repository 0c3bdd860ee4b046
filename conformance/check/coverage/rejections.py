"""Maps what changes no object of a specification, so that no mapping of writes has it.

These are the requests of controllers that admission has forbidden, and the calls to the cloud that only an Event reports.
"""

import json
from collections.abc import Iterator

from kubeproof.conformance.run.reading.ndjson import read_text
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings import load_balancers
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.runs import Run
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at
from kubeproof.models import cloud, daemon_set, replica_set, scheduling

CREATED = 201
FORBIDDEN = 403
CLOUD_CALLS = {
    "UpdatedLoadBalancer": ("update_backends", "complete_update"),
    "UpdateLoadBalancerFailed": ("update_backends", "fail"),
    "SyncLoadBalancerFailed": ("start_ensure", "fail"),
}
"""By the reason of an Event of the Service controller, its actions."""


def iter_rejections(specification: str, path: str) -> Iterator[tuple[str, Run]]:
    """Yield the runs of a specification for such requests in an audit log, each with its URI."""
    for event in map(json.loads, read_text(path).splitlines()):
        run = _explain(event) if at(event, "responseStatus", "code") == FORBIDDEN else _explain_report(event)
        if run and run.specification.name == specification:
            yield event["requestURI"], run


def _explain_report(event: Object) -> Run | None:
    reported = event.get("responseObject") if at(event, "responseStatus", "code") == CREATED else None
    actions = CLOUD_CALLS.get(at(reported, "reason"))
    if actions is None or at(reported, "source", "component") != "service-controller":
        return None
    return load_balancers.build_run(*actions, is_wanted=True)


def _explain(event: Object) -> Run | None:
    sender = event["user"]["username"].rpartition(":")[2]
    match sender, event["verb"], at(event, "objectRef", "subresource") or at(event, "objectRef", "resource"):
        case "replicaset-controller", "create", "pods":
            return Run.of(replica_set.replica_set, {replica_set.state.creating: ["pod"]}, [("reject", {"p": "pod"})])
        case "replicaset-controller", "delete", "pods":
            return Run.of(replica_set.replica_set, {replica_set.state.deleting: ["pod"]}, [("reject_deletion", {"p": "pod"})])
        case "daemon-set-controller", "create", "pods":
            return Run.of(daemon_set.daemon_set, {daemon_set.state.creating: ["pod"]}, [("reject", {"p": "pod"})])
        case "daemon-set-controller", "delete", "pods":
            return Run.of(daemon_set.daemon_set, {daemon_set.state.deleting: ["pod"]}, [("reject_deletion", {"p": "pod"})])
        case "kube-scheduler", "create", "binding":
            binding = {"s": "scheduler", "p": "pod", "n": "node"}
            return Run.of(scheduling.scheduling, {scheduling.in_flight: [(*binding.values(),)]}, [("reject_binding", binding)])
        case "node-controller", "patch", "nodes" if at(event, "requestObject", "spec", "podCIDR"):
            assignment = {"c": "controller", "n": "node", "r": "range"}
            return Run.of(cloud.cloud, {cloud.assigning: [("node", "range")]}, [("reject_range", assignment)])
    return None
