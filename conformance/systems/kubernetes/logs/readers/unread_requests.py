"""Tells which findings the lack of one request could explain, from what is still legible of its line.

If the deletion of a pod is missing from an audit log, the pod that replaces it seems to be a surplus. But one damaged line must
not hide the violations in a whole cluster, so a line that visibly is a read, or is about another namespace, explains nothing.
"""

from __future__ import annotations

import re

from kubeproof.conformance.run.format import TraceFinding
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import ObjectName

_VERB = re.compile(rb"\b(?:verb|method)\W{1,8}(\w+)")
"""Only the first is that of the request. Its body may have others."""
_PATH = re.compile(rb"/namespaces/([a-z0-9.-]+)/(\w+)[/?\\\"']")


def could_explain(start: bytes, finding: TraceFinding) -> bool:
    """Return whether a finding may be due to the lack of the request whose line has this start."""
    verb = _VERB.search(start)
    if verb and verb[1].lower() in (b"get", b"list", b"watch"):
        return False
    path = _PATH.search(start)
    if path is None or path[2] == b"leases":  # A change of leader explains the writes of a former one in any namespace.
        return True
    namespaces = set(map(_find_namespace, finding.objects))
    # The pods of all namespaces share the nodes, and other objects that have no namespace.
    return not namespaces or "" in namespaces or path[1].decode() in namespaces


def _find_namespace(about: object) -> str:
    """Return the namespace of what a finding is about, which is an object or the method and path of a write, if it has one."""
    if isinstance(about, ObjectName):
        return about.name.rpartition("/")[0]
    path = _PATH.search(f"{about}/".encode())
    return path[1].decode() if path else ""
