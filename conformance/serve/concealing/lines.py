"""Filters that redact each line of a trace of `kubeproof serve` on its way to the file.

`ConcealedRun` is for the trace of an API server or a cluster. It knows where each kind of event has a body or an object, and
passes those to messages.py and values.py. `ConcealedHistory` is for the trace of etcd, where each stored Kubernetes object
becomes a single placeholder. Both mark the header, so that `kubeproof check` knows of the redaction.
"""

from hashlib import sha256

import msgspec

from kubeproof.conformance.run.run import LineSink
from kubeproof.conformance.serve.concealing.messages import conceal_request, conceal_response, conceal_review, find_kind
from kubeproof.conformance.serve.concealing.values import Values
from kubeproof.conformance.systems.etcd.stored_objects import replace_stored_objects
from kubeproof.conformance.systems.kubernetes.objects.confidential import HIDES_VALUES, Placeholders
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.bodies import decode_trace_body, encode_trace_body
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.webhook_calls import SUCCESS

SCHEMAS = "/openapi"
"""These documents have the defaults of custom kinds, and `check` does not compare them."""


class ConcealedRun:
    """Takes the lines of the Run of an API server or of a cluster (docs/run-format.md)."""

    def __init__(self, file: LineSink) -> None:
        self.values = Values()
        self._file = file
        self._paths: dict[int, str] = {}
        """The paths of watches and of requests without a response yet, by the request's number."""

    def write(self, line: bytearray, /) -> None:
        """Append a line without its confidential values."""
        event = msgspec.json.decode(line)
        if "action" not in event:
            event["options"][HIDES_VALUES] = True
        elif "args" in event:
            self._conceal(event["action"], event["args"])
        self._file.write(_encode_line(event))

    def _conceal(self, action: str, args: Json) -> None:
        path = self._paths.get(args.get("number", -1), "")
        match action:
            case "request":
                self._paths[args["number"]] = self._conceal_sent(args).path
            case "call":
                self._conceal_sent(args)
            case "response":
                self._conceal_response(args, path)
            case "event":
                args["object"] = conceal_response(self.values, path, args["object"])
            case "webhook-request" if "body" in args:
                args["body"] = self.values.conceal(args["body"], is_sent=False)
            case "webhook-response" if args.get("code") in SUCCESS:
                args["text"] = conceal_review(self.values, args["text"], is_secret=find_kind(path) == "Secret")
            case "webhook-response":
                args["text"] = self.values.conceal_prose(args["text"])
            case "audit":
                self._conceal_audit_event(args)
            case "watch":
                args |= self.values.conceal(args)

    def _conceal_sent(self, args: Json) -> Request:
        request = Request.to(args["method"], args["path"], args.get("headers"), decode_trace_body(args.get("body", "")))
        concealed = conceal_request(self.values, request)
        if concealed.query != request.query:
            args["path"] = concealed.url
        if concealed.body != request.body:
            args["headers"] = concealed.headers
            args["body"] = encode_trace_body(concealed.body)
        return concealed

    def _conceal_response(self, args: Json, path: str) -> None:
        if "body" not in args:
            return
        del self._paths[args["number"]]
        if path.startswith(SCHEMAS):
            del args["body"]
        else:
            args["body"] = conceal_response(self.values, path, args["body"])

    def _conceal_audit_event(self, event: Json) -> None:
        """Redact an audit event. All of it counts as sent, since a watch may deliver a component's write before this event."""
        request = conceal_request(self.values, Request.to("GET", event["requestURI"]))
        event["requestURI"] = request.url
        if "requestObject" in event:
            event["requestObject"] = self.values.conceal(event["requestObject"], is_secret=find_kind(request.path) == "Secret")
        if request.path.startswith(SCHEMAS):
            event.pop("responseObject", None)
        elif "responseObject" in event:
            event["responseObject"] = conceal_response(self.values, request.path, event["responseObject"], is_sent=True)


class ConcealedHistory:
    """Takes the lines of a Run of etcd. The store does not read values, so an object of Kubernetes is hidden as a whole."""

    def __init__(self, file: LineSink) -> None:
        self._file = file
        self._placeholders = Placeholders()

    def write(self, line: bytearray, /) -> None:
        """Append a line without its objects."""
        event = msgspec.json.decode(line)
        if "action" not in event:
            event["options"][HIDES_VALUES] = True
        self._file.write(_encode_line(replace_stored_objects(event, self._replace)))

    def _replace(self, value: str) -> str:
        return self._placeholders.replace(sha256(value.encode()).digest())  # It takes less memory than the object.


def _encode_line(event: Json) -> bytearray:
    return bytearray(msgspec.json.encode(event) + b"\n")
