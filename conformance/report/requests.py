"""Puts the events in a trace of `kubeproof serve` into words, for `kubeproof show`.

Their bodies fill screens, so only the kind and the name of an object are told. A trace is shown even if its checker would reject
it, so any argument may be missing or of another type.
"""

from typing import Any

from kubeproof.conformance.run.run import Event


def describe_api_event(event: Event) -> str | None:
    """Return who has sent what to whom, or None for an unknown action."""
    args = event.args or {}
    request = f"request {args.get('number')}"
    match event.action:
        case "request":
            return f"{event.actor} sends {request}: {args.get('method')} {args.get('path')}"
        case "response":
            return f"{event.actor} responds to {request} with {args.get('code')}{_name_body(args.get('body'))}"
        case "event":
            return f"the watch of {request} delivers {args.get('type')}{_name_body(args.get('object'))}"
        case "webhook-request":
            return f"the webhook {args.get('webhook')} is called for {request}"
        case "webhook-response":
            result = f"the response {args['code']}" if args.get("code") else f"no response: {args.get('text')}"
            return f"the call of a webhook for {request} gets {result}"
        case "compact":
            return f"{event.actor} discards the versions before resourceVersion {args.get('revision')}"
    return None


def _name_body(body: Any) -> str:
    match body:
        case {"kind": "Status", "message": str(message)}:
            return f": {message}"
        case {"kind": str(kind), "metadata": {"name": str(name)}}:
            return f": {kind} {name}"
        case {"kind": str(kind)}:
            return f": {kind}"
    return ""
