"""Words the entries of a shrunk violation as steps between clients and servers, which the presenter draws in lanes.

A request and its response are two steps, because what happens between them is usually the point.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any
from urllib.parse import parse_qsl, urlsplit

from kubeproof.conformance.conform.apiserver.client import list_items
from kubeproof.conformance.conform.apiserver.journal import FAULT, FIRST_LINE, REQUEST, Entry
from kubeproof.conformance.run.results.details.apiserver import LaneStep
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.kubernetes.logs.readers.trials import STORE
from kubeproof.conformance.systems.kubernetes.objects.confidential import conceal
from kubeproof.conformance.systems.kubernetes.objects.fields import at

UNIMPORTANT_OPTIONS = ("watch", "timeoutSeconds", "force")
UID_LENGTH = 8


def list_steps(entries: Sequence[Entry], notes: Mapping[Entry, str]) -> list[LaneStep]:
    """Return the steps of a Run's entries in the order of time. An entry's note goes to its last step."""
    start = min((entry.started for entry in entries), default=0)
    steps = []
    for line, entry in enumerate(entries, FIRST_LINE):
        for time, kind, what in _describe_entry(entry):
            steps.append(LaneStep(round((time - start) * 1000, 3), kind, entry.client, entry.server, shortened(what), line))
        steps[-1].note = notes.get(entry, "")
    return sorted(steps, key=lambda step: step.time_ms)


def _describe_entry(entry: Entry) -> Iterator[tuple[float, str, str]]:
    args = entry.args
    if entry.action == FAULT:
        yield entry.started, "fault", args["sentence"]
        yield entry.ended, "fault", "that fault ends"
    elif entry.action == STORE:
        yield entry.started, "fault", f"it has sent {args['progressRequests']} progress requests to etcd {args['etcdVersion']}"
    elif entry.action == REQUEST:
        name = entry.key.partition("/")[2] or entry.resource
        target = _join(name, at(args, "objectRef", "subresource"), _describe_query(args["requestURI"]))
        yield entry.started, "request", _join(args["verb"], target, _describe_request(args.get("requestObject")))
        yield entry.ended, "response", _join(args["responseStatus"]["code"], _describe_response(args.get("responseObject")))
    elif args["kind"] == "CLOSE":
        yield entry.started, "request", "the watch ends"
    elif args["kind"] == "LIST":
        yield entry.started, "response", _describe_list(args["resourceVersion"], args["items"])
    else:
        if entry.opening is None:
            path = urlsplit(args["requestURI"]).path
            target = path if "/watch/" in path else entry.resource
            yield entry.started, "request", _join("watch", target, _describe_query(args["requestURI"]))
        if "object" in args:
            yield entry.started, "response", _join(args.get("type"), _describe_response(args["object"]))


def _describe_query(uri: str) -> str:
    options = {key: value for key, value in parse_qsl(urlsplit(uri).query) if key not in UNIMPORTANT_OPTIONS}
    return _join(*("(next page)" if key == "continue" else f"{key}={value}" for key, value in options.items()))


def _describe_request(body: Any) -> str:
    if isinstance(body, list):
        return ", ".join(_join(step["op"], step["path"], step.get("value")) for step in body)
    return _describe_metadata(at(body, "preconditions") or at(body, "metadata"))


def _describe_response(body: Any) -> str:
    if at(body, "kind") == "Status":
        return _join(conceal(body.get("message")) or body.get("status"), _describe_metadata(body.get("details")))
    if isinstance(body, dict) and "items" in body:
        return _describe_list(at(body, "metadata", "resourceVersion"), list_items(body))
    return _join(at(body, "metadata", "name"), _describe_metadata(at(body, "metadata")))


def _describe_list(version: object, items: Sequence[Any]) -> str:
    names = [f"{at(item, 'metadata', 'name')}@{at(item, 'metadata', 'resourceVersion')}" for item in items]
    return f"list at version {version}: {', '.join(names) or 'empty'}"


def _describe_metadata(metadata: Any) -> str:
    if not isinstance(metadata, dict):
        return ""
    parts = []
    if uid := metadata.get("uid"):
        parts.append(f"uid {str(uid)[:UID_LENGTH]}")
    if version := metadata.get("resourceVersion"):
        parts.append(f"version {version}")
    if "finalizers" in metadata:
        parts.append("a finalizer" if metadata["finalizers"] else "no finalizers")
    if metadata.get("deletionTimestamp"):
        parts.append("terminating")
    return f"({', '.join(parts)})" if parts else ""


def _join(*parts: object) -> str:
    return " ".join(str(part) for part in parts if part)
