"""The command that dumps objects, and how to recognize a dump. Every input of `check` passes here, so it imports no parser."""

import re

PATHS = (
    "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases "
    "/api/v1/{namespaces,nodes,pods,services,endpoints,replicationcontrollers,resourcequotas,serviceaccounts,persistentvolumes,"
    "persistentvolumeclaims} /apis/{apps/v1/{deployments,replicasets,statefulsets,daemonsets,controllerrevisions},"
    "batch/v1/{jobs,cronjobs},discovery.k8s.io/v1/endpointslices,autoscaling/v2/horizontalpodautoscalers,"
    "policy/v1/poddisruptionbudgets,storage.k8s.io/v1/{storageclasses,csinodes,csidrivers,csistoragecapacities,volumeattachments},"
    "admissionregistration.k8s.io/{v1,v1beta1}/mutatingadmissionpolicies,rbac.authorization.k8s.io/v1/clusterroles}"
)
"""What the controllers read, without Secrets and ConfigMaps. Leases are renewed all the time, so they date what follows them."""
COMMAND = f"""bash -c 'for p in {PATHS}; do echo "GET $p"; kubectl get --raw $p; done' > snapshot.txt"""
"""It prints a transcript. The path shows that a list has no selector, and only with --raw does kubectl keep its revision."""
_TRANSCRIPT = re.compile(rb"(?:GET /api\S*+\s++)++\{")
START_BYTES = 1 << 18
_YAML = re.compile(rb"(?:\s|---|[#$].*+)*+(?:- )?(?:apiVersion|items|kind|metadata):\s")
_JSON = re.compile(rb'\s*+(?:\[\s*+)?\{\s*+"(?:apiVersion|kind"\s*:\s*"\w*List)"')
_LIST = re.compile(rb'\s*+(?:\[|\{(?:[^{}]|\{[^{}]*+\})*?"items"\s*:)')
_SPEC = re.compile(rb'\bspec"?:')


def is_snapshot(start: bytes) -> bool:
    """Whether a file starts like the output of `kubectl get`. In JSON, objects outside of a list are those of a watch."""
    start = start[:START_BYTES]
    has_form = is_transcript(start) or is_yaml(start) or (_JSON.match(start) and _LIST.match(start))
    if not has_form or b"resourceVersion" not in start or b"auditID" in start:
        return False
    return not _has_only_events(start)


def _has_only_events(start: bytes) -> bool:
    """Whether a dump is one of Events, which are a log of their own."""
    return b"involvedObject" in start and not _SPEC.search(start)


def is_transcript(start: bytes) -> bool:
    """Whether a file starts like the output of COMMAND."""
    return bool(_TRANSCRIPT.match(start))


def is_yaml(start: bytes) -> bool:
    """Whether a file starts with an object in YAML."""
    return bool(_YAML.match(start))


def may_be_watch(start: bytes) -> bool:
    """Whether a dump starts with a single object, as `kubectl get --watch -o yaml` does. That has no limit of size."""
    return is_yaml(start) and not re.search(rb"(?m)^items:", start)
