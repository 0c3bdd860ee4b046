"""The command that dumps objects, and how to recognize a dump. Every input of `check` passes here, so it imports no parser."""

from __future__ import annotations

import re

RESOURCES = (
    "leases,ns,no,po,svc,ep,endpointslices,deploy,rs,sts,ds,controllerrevisions,rc,jobs,cj,hpa,pdb,quota,sa,pv,pvc,sc,"
    "csinodes,csidrivers,csistoragecapacities,volumeattachments,clusterroles"
)
"""What the controllers read, without Secrets and ConfigMaps. Leases are renewed all the time, so they date what follows them."""
COMMAND = f"kubectl get {RESOURCES} -A -o yaml > snapshot.yaml"
START_BYTES = 1 << 18
_YAML = re.compile(rb"(?>(?:\s|---|[#$].*+)*)(?:- )?(?:apiVersion|items|kind|metadata):\s")
_JSON = re.compile(rb'\s*+(?:\[\s*+)?\{\s*+"(?:apiVersion|kind"\s*:\s*"\w*List)"')
_LIST = re.compile(rb'\s*+(?:\[|\{(?:[^{}]|\{[^{}]*+\})*?"items"\s*:)')
_SPEC = re.compile(rb'\bspec"?:')


def is_snapshot(start: bytes) -> bool:
    """Whether a file starts like the output of `kubectl get`. In JSON, objects outside of a list are those of a watch."""
    start = start[:START_BYTES]
    has_form = is_yaml(start) or (_JSON.match(start) and _LIST.match(start))
    if not has_form or b"resourceVersion" not in start or b"auditID" in start:
        return False
    return not _has_only_events(start)


def _has_only_events(start: bytes) -> bool:
    """Whether a dump is one of Events, which are a log of their own."""
    return b"involvedObject" in start and not _SPEC.search(start)


def is_yaml(start: bytes) -> bool:
    """Whether a file starts with an object in YAML."""
    return bool(_YAML.match(start))


def may_be_watch(start: bytes) -> bool:
    """Whether a dump starts with a single object, as `kubectl get --watch -o yaml` does. That has no limit of size."""
    return is_yaml(start) and not re.search(rb"(?m)^items:", start)
