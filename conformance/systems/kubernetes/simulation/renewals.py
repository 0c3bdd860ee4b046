"""How leaders renew and release their Leases."""

from __future__ import annotations

from collections import Counter

from msgspec import json

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.simulation.broken import Broken
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.control_plane.messages import Call

LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/"
CONFLICT = 409
IN_VAIN = 3
"""So many rejections in a row cannot come from requests that were under way."""


class Renewals:
    """Looks at each answer of an API server."""

    def __init__(self, history: History, checked: set[str]) -> None:
        self._history = history
        self._checked = checked
        self._rejected: Counter[str] = Counter()
        """The renewals of each client that were rejected since it has read its Lease."""

    def take(self, call: Call, response: Response) -> None:
        """Judge an answer. Raises Broken."""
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
        if self._rejected[call.sender] == IN_VAIN and holder == at(lease, "spec", "holderIdentity"):
            raise Broken("rejected_leaders_look", f"{call.sender} renews {name} with an old version again and again", call.sender)

    def take_release(self, leader: str, is_tried: bool) -> None:
        """Check that a leader that has to stop has tried to release its Lease. Raises Broken."""
        self._checked.add("stopped_leaders_release")
        if not is_tried:
            raise Broken("stopped_leaders_release", f"{leader} was told to stop, and leaves its Lease to expire", leader)
