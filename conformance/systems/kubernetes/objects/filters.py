"""What an audit policy or a filter may have removed from a log, judged by the requests that the log lacks altogether.

An omitted edit looks like no edit, so the right reaction to it looks wrong. The rules about controllers and the explanation of
writes both ask here before they rely on an object that has no logged change.
"""

from collections.abc import Collection, Iterable, Mapping
from math import inf
from typing import NamedTuple

SETTLE = "to settle it, give longer or unfiltered logs"
VANISHED = "the owner never appears again, so the logs may omit its deletion; to settle it, add a later snapshot"
COLLECTION_S = 30
"""The garbage collector reacts within this time, in which other controllers may react first."""
NO_KUBELETS = f"the logs have no kubelet's write of pods/status; {SETTLE}"


class Filter(NamedTuple):
    """The signs that logs are filtered. By default there are none."""

    status_only: Collection[str] = ()
    """The resources with writes of their status, and without any other request."""
    lacks_clients: bool = False
    """Whether all requests are from components of Kubernetes."""
    lacks_kubelets: bool = False
    vanished: Mapping[str, float] = {}
    """By uid, the owners without a logged deletion that never appear again, and when their dependents were collected."""
    unchanged: Mapping[str, float] = {}
    """By uid, until when a snapshot shows that an object has kept its version from before the logs."""
    unlogged_updates: Collection[tuple[str, str]] = ()
    """The resources and namespaces in which the policy omits the updates of a controller."""

    def is_unchanged(self, uid: str, time: float) -> bool:
        """Whether an object has had no write up to a time, so that the logs omit none."""
        return time < self.unchanged.get(uid, -inf)

    def find_hidden_deletion(self, uids: Iterable[str], time: float) -> str:
        """Return why one of some objects may have been deleted without a logged request before a time, or ""."""
        if any(uid in self.vanished and time > self.vanished[uid] - COLLECTION_S for uid in uids):
            return VANISHED
        return ""

    def find_hidden_edits(self, plurals: Collection[str]) -> str:
        """Return why objects of some resources may have been created, edited or deleted without a logged request, or ""."""
        if plurals and self.lacks_clients:
            return f"the logs have only the requests of Kubernetes' components, so they may omit an edit; {SETTLE}"
        for plural in self.status_only:
            if plural in plurals:
                return f"the logs have {plural}/status but no request for {plural}, so they may omit an edit; {SETTLE}"
        return ""
