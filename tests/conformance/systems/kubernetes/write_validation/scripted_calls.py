"""Runs the scripts of the reference's components, and returns their requests as calls."""

from functools import cache

from kubeproof.conformance.systems.kubernetes.objects.writes import KUBELET, Served, identify_actor
from kubeproof.conformance.systems.kubernetes.scripted.execution import Execution
from kubeproof.conformance.systems.kubernetes.scripted.scripts import SCRIPTS
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Settings
from kubeproof.conformance.systems.kubernetes.write_validation.journal import list_calls
from kubeproof.impl.controllers.node_conditions import NODE_CONDITIONS
from kubeproof.impl.release import Release

COMPLETE = Settings(is_complete=True)


class _Journaled(Execution):
    def __init__(self, journal, script, setup=None):
        self._journal = journal
        super().__init__(script, setup)

    def _note_write(self, write):
        if write.kind != "leases":
            self._journal.append(write)
        super()._note_write(write)

    def _send(self, process, request):
        before = len(self._journal)
        response = super()._send(process, request)
        actor = identify_actor(request.headers["user-agent"])
        if request.method != "GET" and actor != KUBELET and "/events" not in request.path:
            self._journal.append(Served(actor, "", request, response, self.history.now, len(self._journal) - before))
        return response


@cache
def record_script(name, release=Release.V1_34):
    """Return the calls of a script without faults. They are shared, so they must not be changed."""
    script = SCRIPTS[name]()
    # In Kubernetes, the monitor of nodes and the taints of their conditions are one controller, which owes the writes of both.
    if any("nodes" in controller.starts for controller in script.controllers) and NODE_CONDITIONS not in script.controllers:
        script = script._replace(controllers=[*script.controllers, NODE_CONDITIONS])
    return record_calls(script, release)


def record_calls(script, release=Release.V1_34):
    script = script._replace(rules=(), hazards=(), release=release)
    journal = []
    _Journaled(journal, script, _Journaled(journal, script))
    return list_calls(journal, release)
