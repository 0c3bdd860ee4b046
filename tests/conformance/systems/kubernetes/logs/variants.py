"""Turns the events of a complete audit log into logs as people have them: at lower levels, cut, or with busy neighbours."""

import gzip
import json
import re
from datetime import datetime, timedelta

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Recording
from tests.conformance.systems.kubernetes.logs.decided import decide_recordings


def read_events(path):
    """Return the events of a compressed audit log, or of those in a folder, in the order of their ends."""
    files = sorted(path.glob("audit*.log.gz")) if path.is_dir() else [path]
    lines = [line for file in files for line in gzip.decompress(file.read_bytes()).splitlines() if line.endswith(b"}")]
    return sorted(map(json.loads, lines), key=lambda event: event["stageTimestamp"])


def check_events(events, **options):
    text = "".join(json.dumps(event) + "\n" for event in events)
    return decide_recordings([Recording("audit.log", iter([text.encode()]))], Limits(), **options)


def is_lowered_by_eks(event):
    is_of_kubelet = event["user"].get("username", "").startswith("system:node:")
    is_status = event.get("objectRef", {}).get("subresource") == "status"
    return (is_of_kubelet and is_status) or event["verb"] in ("get", "list", "deletecollection")


def is_change(event):
    return event["verb"] in ("update", "patch")


def lower(events, is_lowered=is_lowered_by_eks, omitted=("responseObject",)):
    """Return the events with some at the level Request, or without further bodies."""
    return [{key: part for key, part in event.items() if key not in omitted} if is_lowered(event) else event for event in events]


def pad(events):
    """Add an unrelated write before and after some events, so that neither end of the log is at one of them."""

    def make_line(event, offset_s):
        time = f"{datetime.fromisoformat(event['stageTimestamp']) + timedelta(seconds=offset_s):%Y-%m-%dT%H:%M:%S.%fZ}"
        return {
            "auditID": f"padding{offset_s}",
            "stage": "ResponseComplete",
            "verb": "patch",
            "user": {"username": "neighbour"},
            "objectRef": {"resource": "configmaps", "namespace": "neighbour", "name": "padding"},
            "responseStatus": {"code": 200},
            "requestReceivedTimestamp": time,
            "stageTimestamp": time,
        }

    return [make_line(events[0], -2), *events, make_line(events[-1], 6)]


def add_neighbours(events):
    """Add a namespace in which a deletion is always in flight, bodies are omitted, requests time out, and a line is lost."""
    first = datetime.fromisoformat(events[0]["stageTimestamp"])
    seconds = int((datetime.fromisoformat(events[-1]["stageTimestamp"]) - first).total_seconds())
    # The neighbours get the lowest resourceVersions.
    events = json.loads(re.sub(r'(?<="resourceVersion": ")\d+', lambda found: str(int(found[0]) + 1000), json.dumps(events)))
    added = []

    def add(second, verb, name, code=200, version=0, duration_s=0, **bodies):
        metadata = {"namespace": "neighbour", "name": name, "uid": name, "resourceVersion": str(version)}
        if version:
            bodies["responseObject"] = {"kind": "Pod", "metadata": metadata, "spec": {}}
        began, ended = (f"{first + timedelta(seconds=time):%Y-%m-%dT%H:%M:%S.%fZ}" for time in (second, second + duration_s))
        added.append(
            {
                "auditID": f"neighbour-{len(added)}",
                "stage": "ResponseComplete",
                "verb": verb,
                "user": {"username": "neighbour"},
                "objectRef": {"resource": "pods", "namespace": "neighbour", "name": name},
                "responseStatus": {"code": code},
                "requestReceivedTimestamp": began,
                "stageTimestamp": ended,
                **bodies,
            }
        )

    pods = ["lost", "bare", "timed-out", *map(str, range(0, seconds + 1, 6))]
    for version, pod in enumerate(pods, 1):
        add(-30, "create", pod, 201, version)
    add(-20, "update", "lost", version=len(pods) + 2, requestObject={"metadata": {"resourceVersion": str(len(pods) + 1)}})
    add(0, "patch", "bare")
    add(0, "patch", "timed-out", 504)
    add(0, "create", "", 201)
    for pod in pods[3:]:
        add(int(pod), "delete", pod, duration_s=7, responseObject={"kind": "Status", "details": {"uid": pod}})
    add(seconds + 7, "patch", "bare")  # The last seconds of a log prove nothing.
    return sorted(events + added, key=lambda event: event["stageTimestamp"])


def export_like_gke(events):
    """Return the accepted writes as entries of Google Cloud, in which no request has a start."""
    entries = []
    for event in lower(events):
        reference = event.get("objectRef")
        if not reference or event["verb"] in ("get", "list", "watch") or event.get("responseStatus", {}).get("code", 500) >= 300:
            continue
        is_namespaced = reference.get("namespace") and reference["resource"] != "namespaces"
        path = [reference.get("apiGroup") or "core", "v1", is_namespaced and f"namespaces/{reference['namespace']}"]
        path += [reference.get(part) for part in ("resource", "name", "subresource")]
        payload = {
            "serviceName": "k8s.io",
            "methodName": f"io.k8s.{event['verb']}",
            "resourceName": "/".join(filter(None, path)),
            "authenticationInfo": {"principalEmail": event["user"]["username"]},
            "requestMetadata": {"callerSuppliedUserAgent": event.get("userAgent", "")},
            "request": event.get("requestObject"),
            "response": event.get("responseObject"),
        }
        entries.append({"protoPayload": payload, "timestamp": event["stageTimestamp"], "labels": event.get("annotations")})
    return entries
