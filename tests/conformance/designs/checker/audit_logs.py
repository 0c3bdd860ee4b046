"""Writes the audit log of a few requests, in the way that kube-apiserver logs them."""

import json
from datetime import UTC, datetime, timedelta

from kubeproof.conformance.check.specification import check_against
from kubeproof.conformance.run.limits import Limits

OPERATOR = "system:serviceaccount:shop:manager", "manager/v1.0"
USER = "alice", "kubectl/v1.34.0"
COLLECTOR = "system:serviceaccount:kube-system:generic-garbage-collector", "kube-controller-manager/v1.34.0"
GROUP = "shop.example"
START = datetime(2026, 5, 1, tzinfo=UTC)


def merge(value, patch):
    """Apply a JSON merge patch."""
    if not isinstance(patch, dict):
        return patch
    old = value if isinstance(value, dict) else {}
    return {
        key: part for key, part in (old | {key: merge(old.get(key), patch[key]) for key in patch}).items() if part is not None
    }


def own(owner):
    """Return the metadata of a dependent."""
    reference = {"apiVersion": owner["apiVersion"], "kind": owner["kind"], "name": owner["metadata"]["name"]}
    return {"ownerReferences": [reference | {"uid": owner["metadata"]["uid"]}]}


class AuditLog:
    """A log from the start of a cluster on. Each request takes the object as it is stored, and returns the next version."""

    def __init__(self):
        self.events = []
        self._revision = 100
        self.create(USER, "Namespace", "kube-system")

    def create(self, sender, kind, name, metadata=None, *, verb="create", **parts):
        api_version = "v1" if kind in ("Namespace", "Secret", "ConfigMap") else f"{GROUP}/v1"
        where = {"name": name} if kind == "Namespace" else {"name": name, "namespace": "default"}
        sent = {"apiVersion": api_version, "kind": kind, "metadata": where | (metadata or {}), **parts}
        if kind == "Namespace":
            sent |= {"spec": {}, "status": {}}
        new = self._store(merge(sent, {"metadata": {"uid": f"uid-{self._revision}", "creationTimestamp": self._read_clock()}}))
        self._log(sender, verb, new, sent, new, 201)
        return new

    def patch(self, sender, old, patch, *, precondition=None, subresource=""):
        """Send a merge patch with a field of the metadata as its precondition, or with "test" a JSON patch for the UID."""
        sent = dict(patch)
        if precondition == "test":
            sent = [{"op": "test", "path": "/metadata/uid", "value": old["metadata"]["uid"]}]
            sent += [{"op": "add", "path": f"/{part}", "value": value} for part, value in patch.items()]
        elif precondition:
            sent["metadata"] = patch.get("metadata", {}) | {precondition: old["metadata"][precondition]}
        return self._change(sender, "patch", old, sent, merge(old, patch), subresource)

    def update(self, sender, old, patch):
        return self._change(sender, "update", old, merge(old, patch), merge(old, patch), "")

    def delete(self, sender, old, *, precondition=None, policy="Background"):
        preconditions = {precondition: old["metadata"][precondition]} if precondition else {}
        sent = {"kind": "DeleteOptions", "preconditions": preconditions, "propagationPolicy": policy}
        if finalizer := {"Foreground": "foregroundDeletion", "Orphan": "orphan"}.get(policy):
            old = merge(old, {"metadata": {"finalizers": [*old["metadata"].get("finalizers", ()), finalizer]}})
        new = self._store(merge(old, {"metadata": {"deletionTimestamp": self._read_clock(), "deletionGracePeriodSeconds": 0}}))
        status = {"kind": "Status", "apiVersion": "v1", "status": "Success", "details": {"uid": old["metadata"]["uid"]}}
        self._log(sender, "delete", old, sent, new if old["metadata"].get("finalizers") else status)
        return new

    def read(self, sender, kind, name="", query=""):
        """Get an object, or list all without a name."""
        target = {"apiVersion": f"{GROUP}/v1", "kind": kind, "metadata": {"namespace": "default", "name": name}}
        self._log(sender, "get" if name else "list", target, None, None)
        self.events[-1] = drop_bodies(self.events[-1])
        self.events[-1]["requestURI"] += query

    def refuse(self, code, reason):
        """Let the last request fail."""
        status = {"status": "Failure", "code": code, "reason": reason}
        self.events[-1] |= {"responseStatus": status, "responseObject": {"kind": "Status", "apiVersion": "v1", **status}}

    def _change(self, sender, verb, old, sent, changed, subresource):
        new = self._store(changed)
        is_removed = "deletionTimestamp" in new["metadata"] and not new["metadata"].get("finalizers")
        self._log(sender, verb, old, sent, changed if is_removed else new, subresource=subresource)
        return new

    def _store(self, value):
        self._revision += 2  # Leases and Events take revisions that a log does not show.
        return merge(value, {"metadata": {"resourceVersion": str(self._revision)}})

    def _read_clock(self, offset_s=0.0):
        return (START + timedelta(seconds=10 * len(self.events) + offset_s)).strftime("%Y-%m-%dT%H:%M:%S.%fZ")

    def _log(self, sender, verb, target, sent, response, code=200, subresource=""):
        user, agent = sender
        group, _, version = target["apiVersion"].rpartition("/")
        resource = f"{target['kind'].lower()}s"
        namespace = target["metadata"].get("namespace", "")
        reference = {"resource": resource, "namespace": namespace, "name": target["metadata"]["name"], "apiGroup": group}
        event = {
            "kind": "Event",
            "apiVersion": "audit.k8s.io/v1",
            "level": "RequestResponse",
            "auditID": str(len(self.events)),
            "stage": "ResponseComplete",
            "requestURI": f"{f'/apis/{group}' if group else '/api'}/{version}/namespaces/{namespace}/{resource}",
            "verb": verb,
            "user": {"username": user},
            "userAgent": agent,
            "objectRef": reference | {"apiVersion": version, "subresource": subresource},
            "responseStatus": {"code": code},
            "requestObject": sent,
            "responseObject": response,
            "requestReceivedTimestamp": self._read_clock(),
            "stageTimestamp": self._read_clock(0.01),
        }
        self.events.append(event)


def drop_bodies(event):
    """Return an event as at the level Metadata."""
    return {key: value for key, value in event.items() if not key.endswith("Object")} | {"level": "Metadata"}


def write_log(path, events):
    path.write_text("".join(json.dumps(event, separators=(",", ":")) + "\n" for event in events))
    return str(path)


def check_log(design, events):
    """Check some events against the file of a design, next to which the log is written."""
    return check_against(str(design), [write_log(design.with_name("audit.log"), events)], None, Limits())
