"""Tells from the requests of a script what it can change outside its own namespace, and confines a shipped script.

An object is the script's if its namespace, its name or its API group contains the script's namespace, which is random.
"""

import re
from collections.abc import Mapping
from typing import Any

from kubeproof.conformance.record.kubernetes.cleanup import NAMESPACES
from kubeproof.conformance.record.kubernetes.story import Line, RequestScript
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items

FIXED_PORT = re.compile(r'"(?:nodePort|healthCheckNodePort)": (3\d{4})\b')
FIXED_IP = re.compile(r'"(?:clusterIPs?|externalIPs)": \[?"(\d[^"]*)')
CLUSTER_DEFAULT = re.compile(r'"globalDefault": true|is-default-class": "true"|authorization\.k8s\.io/aggregate-to-')
OF_WHOLE_CLUSTER = re.compile(r"/metrics|/api/v1/\w+")
SUBJECT_FIELDS = ("user", "groups", "resourceNames", "Impersonate-User", "Impersonate-Group")
NAMESPACE_LABEL = "kubernetes.io/metadata.name"


def list_fixed_addresses(line: Line) -> list[str]:
    """Return the node ports and IP addresses that a request takes for a Service. No update can change a cluster IP."""
    if not line.is_write or "/services" not in line.step.path:
        return []
    return FIXED_PORT.findall(line.text) + (FIXED_IP.findall(line.text) if line.step.method == "POST" else [])


def requests_fixed_address(script: RequestScript) -> bool:
    """Return whether a script takes a cluster IP, an external IP or a node port, which all namespaces share."""
    return any(map(list_fixed_addresses, script.lines))


def needs_whole_cluster(script: RequestScript) -> bool:
    """Return whether a script writes a cluster-wide object other than its namespaces, or takes a shared address.

    A dry run counts, since a faulty server may carry it out.
    """
    return requests_fixed_address(script) or any(_is_cluster_wide(line) for line in script.lines if _is_change(line))


def is_dry_run(line: Line, script: RequestScript) -> bool:
    """Return whether a request is a change that the server must not store. The runner adds that unless it names the namespace."""
    return _is_change(line) and ("dryRun=All" in line.step.path or script.namespace not in line.text)


def may_break_policies(line: Line, script: RequestScript) -> bool:
    """Return whether a request stores a policy whose parameters are of a built-in kind.

    When the last such policy is deleted, kube-apiserver 1.34 stops the shared informer of that kind. Later policies, also those
    of others, then find no new parameters until the server restarts.
    """
    kind = at(line.step.body, "spec", "paramKind")
    return bool(kind) and script.namespace not in str(kind) and _may_store(line, script)


def confine(script: RequestScript) -> RequestScript:
    """Return a script without the requests that concern others. A dry run would not do, since a faulty server may ignore that.

    The users and groups to which it binds roles get names of its own, so that no real user gains a right.
    """
    reason = "it could read or change objects of others"
    subjects = [subject for line in script.lines for subject in items(line.step.body, "subjects") if _is_person(subject)]
    names = {each["name"]: f"{script.namespace}-{each['name']}" for each in subjects if script.namespace not in each["name"]}
    lines = [_rename_subjects(line, names) for line in script.lines] if names else script.lines
    return script._replace(lines=[line.omit(reason) if _concerns_others(line, script) else line for line in lines])


def _is_person(subject: Any) -> bool:
    return at(subject, "kind") in ("User", "Group") and bool(at(subject, "name"))


def _rename_subjects(line: Line, names: Mapping[str, str]) -> Line:
    def rename(value: Any, *, is_name: bool = False) -> Any:
        if isinstance(value, list):
            return [rename(item, is_name=is_name) for item in value]
        if isinstance(value, dict):
            fields = ("name",) if _is_person(value) else SUBJECT_FIELDS
            return {field: rename(child, is_name=field in fields) for field, child in value.items()}
        return names.get(value, value) if is_name else value

    return line.change(**{part: rename(line.shown[part]) for part in ("headers", "body") if part in line.shown})


def _is_change(line: Line) -> bool:
    return line.is_write and not line.step.path.partition("?")[0].endswith("reviews") and "skipped" not in line.shown


def _may_store(line: Line, script: RequestScript) -> bool:
    return _is_change(line) and not is_dry_run(line, script)


def _is_cluster_wide(line: Line) -> bool:
    return not (line.step.path.startswith(NAMESPACES) or "/namespaces/" in line.step.path)


def _concerns_others(line: Line, script: RequestScript) -> bool:
    step = line.step
    if not line.is_write:  # A script expects that it is forbidden, but a server may allow everything.
        return bool(OF_WHOLE_CLUSTER.fullmatch(step.path))
    if _may_store(line, script) and (CLUSTER_DEFAULT.search(line.text) or _admits_for_others(line, script.namespace)):
        return True
    if script.namespace in step.path.partition("?")[0]:
        return False
    if step.method != "POST":
        return True
    name = at(step.body, "metadata", "name") or at(step.body, "metadata", "generateName")
    return _may_store(line, script) and script.namespace not in str(name)


def _admits_for_others(line: Line, namespace: str) -> bool:
    """Return whether a request registers a webhook or binds a policy for more than the script's namespace."""
    parts: list[Any] = []
    if "webhookconfigurations" in line.step.path:
        parts = at(line.step.body, "webhooks") or []
    elif "admissionpolicybindings" in line.step.path and line.step.method in ("POST", "PUT"):
        parts = [at(line.step.body, "spec", "matchResources")]
    return any(at(part, "namespaceSelector", "matchLabels", NAMESPACE_LABEL) != namespace for part in parts)
