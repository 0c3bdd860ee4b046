"""Tells which findings the lack of one request could explain, from what is still legible of its line.

If the deletion of a pod is missing from an audit log, the pod that replaces it seems to be a surplus. But one damaged line must
not hide the violations in a whole cluster, so a line that visibly is a read, or is about another namespace, explains nothing.
"""

from __future__ import annotations

import re

from kubeproof.conformance.run.format import TraceFinding

_READ = re.compile(rb"""\b(?:verb|method)\W{1,8}(?:get|list|watch)\b""", re.IGNORECASE)
_PATH = re.compile(rb"/namespaces/([a-z0-9.-]+)/(\w+)[/?\\\"']")


def could_explain(start: bytes, finding: TraceFinding) -> bool:
    """Return whether a finding may be due to the lack of the request whose line has this start."""
    if _READ.search(start):
        return False
    path = _PATH.search(start)
    if path is None or path[2] == b"leases":  # A change of leader explains the writes of a former one in any namespace.
        return True
    namespaces = {str(getattr(about, "name", "")).rpartition("/")[0] for about in finding.objects}
    # The pods of all namespaces share the nodes, and other objects that have no namespace.
    return not namespaces or "" in namespaces or path[1].decode() in namespaces
