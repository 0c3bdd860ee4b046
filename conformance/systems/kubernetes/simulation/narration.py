"""Turns the events in the trace of a simulated cluster into English sentences, for reports.

The trace consists of audit events, watch events and faults, whose JSON is too long to follow. A report prints one line for each
instead, such as "... observes the deletion of ..." or "the fault partition hits the cluster for 12 s".
"""

import json
from collections.abc import Mapping
from typing import Any

from kubeproof.conformance.run.run import Event
from kubeproof.conformance.run.settings.failures import SIMULATION, name_failure
from kubeproof.conformance.systems.kubernetes.objects import sentences
from kubeproof.impl.apiserver.messages import Request, Response

METHODS = {"create": "POST", "update": "PUT", "patch": "PATCH", "delete": "DELETE", "deletecollection": "DELETE"}
_CHANGES = {"ADDED": "the creation", "MODIFIED": "a change", "DELETED": "the deletion"}


def get_event_actor(event: Event) -> str:
    """Return who acts in an event. For a request that is its sender, not the API server that has logged it."""
    return str(event.args["user"]["username"]) if event.action == "audit" and event.args else event.actor


def describe_cluster_event(event: Event) -> str | None:
    """Return who does what to which object, or None for an event that the simulator does not write in this form."""
    args = event.args or {}
    try:
        match event.action:
            case "audit":
                return _describe_request(get_event_actor(event), args)
            case "watch":
                return f"{event.actor} {_describe_watch_line(args)}"
            case "fault":
                name = name_failure(SIMULATION, args["name"])
                return f"the fault {name} hits {args['where'] or 'the cluster'} for {args['seconds']} s"
            case "heal":
                return "all faults end"
    except LookupError, TypeError, AttributeError, ValueError:  # the file has been edited
        pass
    return None


def _describe_request(sender: str, audit: Mapping[str, Any]) -> str:
    code = audit["responseStatus"]["code"]
    target = audit.get("objectRef")
    if target and audit["verb"] in METHODS:
        body = json.dumps(audit.get("requestObject")).encode()
        request = Request.to(METHODS[audit["verb"]], audit["requestURI"], body=body)
        return sentences.compose_sentence(
            sender, filter(None, [sentences.describe_write_request(request, Response(code, audit.get("responseObject")))])
        )
    what = sentences.format_object_name(target["resource"], target.get("name", ""), "").strip() if target else audit["requestURI"]
    where = f" in {target['namespace']}" if target and "namespace" in target else ""
    verb = "lists" if audit["verb"] == "list" else "reads"
    failure = f", and gets {code}" if code >= 400 else ""
    return f"{sender} {verb} {what}{where}{failure}"


def _describe_watch_line(line: Mapping[str, Any]) -> str:
    server, resource, _ = line["stream"].split("/", 2)
    if line["kind"] == "LIST":
        return f"lists {resource} at {server}: {len(line['items'])} at version {line['resourceVersion']}"
    if line["kind"] == "WATCH":
        return f"starts to watch {resource} at {server} from version {line['resourceVersion']}"
    if line["type"] in _CHANGES:
        return f"observes {_CHANGES[line['type']]} of {sentences.format_kind_and_name(line['object'])}"
    return f"observes {'a bookmark' if line['type'] == 'BOOKMARK' else 'an error'} in its watch of {resource}"
