"""Records what the harness tells the rules during a test that runs in this process, as a Recording (recording.py).

with Recorder() as recorder:
    record = harness.run(test)
recorder.finish(operator, record).save(name)
"""

from contextlib import ExitStack
from inspect import signature
from pathlib import Path
from unittest.mock import patch

from kubeproof.conformance.conform.components import find_version
from kubeproof.conformance.conform.known_flaws.scene import identify_release
from kubeproof.conformance.operators.harness.control_plane.replacement import find_timer_flags
from kubeproof.conformance.operators.harness.control_plane.rules import Rules
from kubeproof.conformance.operators.harness.control_plane.server import derive_object_key
from tests.conformance.conform.known_flaws.recording import Call, Change, Recording

CALLS = ("check_converged", "note_settled", "note_unacknowledged", "note_failed_creation", "take_violations")
OMITTED_GROUPS = ("rbac.authorization.k8s.io", "flowcontrol.apiserver.k8s.io", "apiregistration.k8s.io")
"""They are most of a setup, and no excuse is about them."""


class Recorder(ExitStack):
    """Keeps the events of the latest cluster."""

    def __enter__(self):
        for method in ("__init__", "check_write", *CALLS):
            self.enter_context(patch.object(Rules, method, self._wrap(getattr(Rules, method))))
        return self

    def finish(self, operator, record):
        """Return the recording of the test that has made a record."""
        for position, write in enumerate(record.writes):
            change = self._changes[id(write)]
            change.position = position
            for field in ("verb", "replica", "observed", "point", "hits_newer_uid"):
                setattr(change, field, getattr(write, field))
        return Recording(
            source=f"{Path(operator.command[0]).name} {find_version(record) or operator.release}",
            minor=identify_release(operator, record)[1],
            flags=[f"{flag}={value}" for flag, value in find_timer_flags(operator.command).items()],
            replaces=operator.replaces,
            rests=[step.rests for step in operator.steps],
            faults=[*zip(record.test.faults, record.reached, strict=True)],
            errors=[*record.errors],
            ending=record.ending,
            setup=[(key, _strip(value)) for key, value in self._setup if _is_kept(key)],
            events=self._events,
        )

    def _wrap(self, method):
        bind = signature(method).bind

        def call(*values, **named):
            arguments = bind(*values, **named).arguments
            self._note(method.__name__, arguments.pop("self"), arguments)
            return method(*values, **named)

        return call

    def _note(self, method, rules, arguments):
        if method == "__init__":
            self._setup = [(derive_object_key(write), write.new) for write in arguments["creations"]]
            self._wall = arguments["wall"]
            self._now = self._wall.read()
            self._events = []
            self._changes = {}
            return
        self._now = arguments.get("now", self._now)
        moment = {"step": rules.step, "time": round(self._wall.read(), 2), "now": round(self._now, 2)}
        if method in CALLS:
            self._events.append(Call(method, arguments, **moment))
            return
        write = arguments["write"]
        verb, path, query, headers, body = write.request
        change = Change(derive_object_key(write), _strip(write.new), write.actor, **moment)
        change.request = verb, path, dict(query), {"content-type": headers.get("content-type", "")}, body.decode("latin-1")
        change.has_former_leader_written = rules.has_former_leader_written
        self._changes[id(arguments["recorded"])] = change
        self._events.append(change)


def _is_kept(key):
    is_of_controller = (key.resource, key.namespace) == ("serviceaccounts", "kube-system") and key.name != "default"
    return not (is_of_controller or key.resource.endswith(OMITTED_GROUPS))


def _strip(value):
    """Return an object without its managed fields and the cluster's certificate."""
    if value is None:
        return None
    if value["metadata"]["name"] == "kube-root-ca.crt":
        value = value | {"data": {"ca.crt": "omitted"}}
    return value | {"metadata": {field: part for field, part in value["metadata"].items() if field != "managedFields"}}
