"""What an audit policy or a filter may have removed from a log, judged by the requests that the log lacks altogether.

An omitted edit looks like no edit, so the right reaction to it looks wrong. The rules about controllers and the explanation of
writes both ask here before they rely on an object that has no logged change.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import NamedTuple

SETTLE = "to settle it, give longer or unfiltered logs"
NO_KUBELETS = f"the logs have no kubelet's write of pods/status; {SETTLE}"


class Filter(NamedTuple):
    """The signs that logs are filtered. By default there are none."""

    status_only: Collection[str] = ()
    """The resources with writes of their status, and without any other request."""
    lacks_clients: bool = False
    """Whether all requests are from components of Kubernetes."""
    lacks_kubelets: bool = False

    def find_hidden_edits(self, plurals: Collection[str]) -> str:
        """Return why objects of some resources may have been created, edited or deleted without a logged request, or ""."""
        if plurals and self.lacks_clients:
            return f"the logs have only the requests of Kubernetes' components, so they may omit an edit; {SETTLE}"
        for plural in self.status_only:
            if plural in plurals:
                return f"the logs have {plural}/status but no request for {plural}, so they may omit an edit; {SETTLE}"
        return ""
