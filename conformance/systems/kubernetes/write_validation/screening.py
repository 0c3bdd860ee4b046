"""Takes the invalid objects out of a recording, so that the reference can run on the rest.

engine.py does that only after an exception (objects/validity.py says why), and then starts the segment again. An invalid body
counts as not recorded. If the exception was a bug of kubeproof, nothing is invalid, or it is raised again.
"""

from collections.abc import Callable
from dataclasses import replace

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at
from kubeproof.conformance.systems.kubernetes.objects.validity import (
    find_body_problem,
    find_form_problem,
    find_stored_problem,
    find_type,
)
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.effects import PARTS
from kubeproof.conformance.systems.kubernetes.write_validation.versions import NO_BODY, Version, find_revision


class Screen:
    """Validates calls and the versions that follow from them. `problems` has what is invalid, by the place of its call."""

    def __init__(self, check: Callable[[], None]) -> None:
        self._check = check
        self.problems: dict[int, str] = {}

    def clean_call(self, call: Call) -> Call:
        """Return a call without its invalid bodies."""
        self._check()
        if call.response and (problem := _find_response_problem(call, call.response)):
            self._note(call, "response", problem)
            call = replace(call, response=None)
        # Of an object that another client creates, only the response is read.
        is_unread = call.method == "POST" and not call.sender and not call.subresource and find_revision(call)
        if call.body is None or is_unread:
            return call
        if problem := find_body_problem(call.method, call.resource.plural, call.subresource, call.body):
            self._note(call, "body", problem)
            # The later writes of its sync cannot be explained without it. An unknown object makes them undecided.
            return replace(call, body=None, response=None if call.sender else call.response)
        return call

    def clean_version(self, version: Version) -> Version:
        """Return a version without an invalid value, which a patch or an earlier segment may have left."""
        self._check()
        value = version.value
        if value and (problem := find_stored_problem(value, *find_type(version.call.resource.plural, value))):
            self._note(version.call, "result", problem)
            return replace(version, value=None, lack=NO_BODY)
        return version

    def _note(self, call: Call, part: str, problem: str) -> None:
        self.problems.setdefault(call.place, f"the {part} of {call.method} {call.path} is invalid: {problem}")


def _find_response_problem(call: Call, response: Object) -> str:
    kind = response.get("kind")
    if kind == "Status" or not call.is_accepted:
        return find_form_problem(response, "v1", "Status")
    if call.method == "DELETE" and not call.key.name:
        listed = response.get("items") or []
        are_named = isinstance(listed, list) and all(isinstance(at(item, "metadata", "name"), str) for item in listed)
        return "" if are_named else "items: expected objects with names"
    if kind in PARTS or call.subresource == "token":
        return find_form_problem(response, str(response.get("apiVersion")), str(kind))
    if not call.key.name:
        return ""  # Reviews of tokens and of access are not stored.
    return find_stored_problem(response, *find_type(call.resource.plural, response))
