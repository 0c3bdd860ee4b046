"""Checks two properties of leader election during a cluster simulation.

- `rejected_leaders_look`: a leader whose renewal fails with 409 Conflict must read its Lease again, instead of retrying with
  the same stale resourceVersion.
- `stopped_leaders_release`: a leader that is shut down gracefully must try to release its Lease.

Both concern rejected or missing requests, which leave no write in the store for the ordinary rules to check.
"""

from collections import Counter

from msgspec import json

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.simulation.broken import PropertyViolated
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.control_plane.messages import Call

LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/"
CONFLICT = 409
CONFLICTS_MAX = 3
"""This many consecutive conflicts cannot be explained by requests that were already in flight."""


class Renewals:
    """Monitors the responses to requests for leader Leases, and adds the properties that it exercises to `checked`."""

    def __init__(self, history: History, checked: set[str]) -> None:
        self._history = history
        self._checked = checked
        self._rejected: Counter[str] = Counter()
        """The renewals of each client that were rejected since it has read its Lease."""

    def take(self, call: Call, response: Response) -> None:
        """Check one response. Raises PropertyViolated."""
        request = call.request
        if not request.path.startswith(LEASES):
            return
        if request.method != "PUT" or response.code != CONFLICT:
            del self._rejected[call.sender]
            return
        self._checked.add("rejected_leaders_look")
        self._rejected[call.sender] += 1
        name = request.path.removeprefix(LEASES)
        holder = json.decode(request.body)["spec"]["holderIdentity"]
        lease = self._history.objects.get("leases", name, "kube-system")
        if self._rejected[call.sender] == CONFLICTS_MAX and holder == at(lease, "spec", "holderIdentity"):
            raise PropertyViolated(
                "rejected_leaders_look", f"{call.sender} renews {name} with an old version again and again", call.sender
            )

    def take_release(self, leader: str, is_tried: bool) -> None:
        """Check that a leader that has to stop has tried to release its Lease. Raises PropertyViolated."""
        self._checked.add("stopped_leaders_release")
        if not is_tried:
            raise PropertyViolated(
                "stopped_leaders_release", f"{leader} was told to stop, and leaves its Lease to expire", leader
            )
