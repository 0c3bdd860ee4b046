"""Compares the options, variables and configuration files that a container gets in two versions, wherever they are written.

A setting is withdrawn if the same image no longer gets it. Another value is taken to work, unless stored data depends on the old
one: a database keeps the password with which it was created, whatever its Secret says later. Nor may the settings
change how the program serves while its probes stay as they are.
"""

from __future__ import annotations

import re
from base64 import b64decode, b64encode
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.inputs.files import Manifest, get_mapping
from kubeproof.conformance.systems.kubernetes.inputs.references import SOURCES
from kubeproof.conformance.systems.kubernetes.manifests.app_version import AppVersion, read_template
from kubeproof.conformance.systems.kubernetes.manifests.fields.containers import has_data, list_words, resolve_port
from kubeproof.conformance.systems.kubernetes.manifests.fields.rows import Edit
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref

UNLISTED = "the keys of"
"""Starts the name that stands for all keys of a ConfigMap or Secret, if the input does not list them."""
STORED = re.compile(
    r"(?i)(?:pass(?:word)?|cookie|salt|(?:encryption|secret|master|fernet|app)[._-]?key|cluster.id|pgdata|data.?dir)$"
)
"""The names of settings with which programs protect, identify or locate their data."""
SERVING = {
    "turns on TLS": re.compile(
        r"(?i)(?:tls|ssl|https)[\W_]*(?:enabled?\W+)?(?:true|on|yes)\b|(?:tls|ssl)[\W_]*cert|listen \d+ ssl"
    ),
    "turns on authentication": re.compile(
        r"(?i)auth(?:entication)?[\W_]*(?:enabled?\W+)?(?:true|on|yes)\b|auth_basic|basic.auth"
    ),
    "sets a prefix for its paths": re.compile(r"(?i)(?:(?:context|base|root|relative).?path|(?:route|url|path).?prefix)\W+/\w"),
    "makes it listen on loopback": re.compile(r"(?i)(?:listen|bind)[\w.-]{0,20}\W+(?:127\.0\.0\.1|localhost)"),
}
"""The settings after which a plain HTTP request may no longer succeed."""
OF_CLIENTS = re.compile(r"(?im)^.*(?:db|database|sql|redis|kafka|smtp|mail|ldap|s3|client|oauth|verify|SSL_CERT_(?:FILE|DIR)).*$")
"""The lines that configure a connection to another server."""
PROBES = ("startupProbe", "livenessProbe", "readinessProbe")


class Setting(NamedTuple):
    """The value of a setting in base64, as in a Secret, or None if it is not known; and the object that has it."""

    value: str | None = None
    source: Ref | None = None


def compare_settings(edit: Edit, before: Mapping[str, Setting], after: Mapping[str, Setting]) -> Iterator[str]:
    """Yield what a change does to the settings of a container. No value is quoted."""
    container = f"the container {edit.new_container['name']}"
    lost = before.keys() - after.keys()
    may_have_moved = any(name.startswith(UNLISTED) for name in after.keys() - before.keys())
    if lost and edit.keeps_image and not may_have_moved:
        yield f"takes {min(lost)} from {container}"
    for name, new in after.items():
        old = before.get(name, new)
        if old.value and new.value and old.value != new.value and STORED.search(name) and has_data(edit.old_container):
            source = f" ({new.source})" if new.source else ""
            yield f"replaces {name}{source}, with which {container} has stored its data"
    if action := _find_serving_change(edit, _join(edit.old_container, before), _join(edit.new_container, after)):
        yield f"keeps a probe of {container}, but {action}"


def _find_serving_change(edit: Edit, before: str, after: str) -> str:
    """Return how new settings may break a probe whose request is unchanged, or ""."""
    for name in PROBES:
        for kind in "httpGet", "tcpSocket", "grpc":
            request = get_mapping(edit.new_container, name, kind)
            if not request or request != get_mapping(edit.old_container, name, kind):
                continue
            port = str(resolve_port(edit.new_container, request["port"]))
            old_numbers, new_numbers = [{*re.findall(r"\b\d+\b", text)} for text in (before, after)]
            if port in old_numbers - new_numbers and new_numbers - old_numbers:
                return f"replaces the port {port} in its settings"
            # With several ports, the probe may have one of its own.
            if request.get("scheme") == "HTTP" and len(edit.new_container.get("ports", ())) < 2:
                for action, pattern in SERVING.items():
                    if pattern.search(OF_CLIENTS.sub("", after)) and not pattern.search(before):
                        return action
    return ""


def _join(container: Json, settings: Mapping[str, Setting]) -> str:
    """Return the command line and the known settings of a container as one text."""
    lines = [*list_words(container)]
    for name, setting in settings.items():
        with suppress(ValueError):  # A Secret may be malformed.
            lines.append(f"{name}={b64decode(setting.value or '').decode(errors='replace')}")
    return "\n".join(lines)


def list_settings(container: Json, version: AppVersion, namespace: str) -> Iterator[tuple[str, Setting]]:
    """Yield the settings of a container with their names. Of two with one name, the later one counts."""
    for word in list_words(container):
        if option := re.match(r"(--[\w.-]+)=?(.*)", word):
            yield f"the option {option[1]}", Setting(_encode(option[2]))
    for source in container.get("envFrom", ()):
        for ref, _ in _find_sources(source, "Ref", namespace):
            yield from _list_keys(version, ref, f"the variable {source.get('prefix', '')}")
    for variable in container.get("env", ()):
        name = f"the variable {variable['name']}"
        if variable.keys() != {"name"}:
            yield name, Setting(_encode(variable.get("value", "")))
        for ref, selector in _find_sources(variable.get("valueFrom", {}), "KeyRef", namespace):
            yield name, _read_source(version, ref).get(selector["key"], Setting())
    for mount in container["volumeMounts"]:
        for ref, source in _find_sources(mount["volume"], "", namespace):
            file = f"the file {mount['mountPath']}"
            settings = _read_source(version, ref)
            if "subPath" in mount:
                yield file, settings.get(mount["subPath"], Setting())
            elif "items" in source:
                yield from ((f"{file}/{item['path']}", settings.get(item["key"], Setting())) for item in source["items"])
            else:
                yield from _list_keys(version, ref, f"{file}/")


def _find_sources(part: Json, suffix: str, namespace: str) -> Iterator[tuple[Ref, Json]]:
    for kind, word in SOURCES.items():
        if source := part.get(word + suffix):
            yield Ref(kind, namespace, source.get("name") or source.get("secretName", "")), source


def _list_keys(version: AppVersion, ref: Ref, prefix: str) -> list[tuple[str, Setting]]:
    return [(prefix + key, setting) for key, setting in _read_source(version, ref).items()] or [(f"{UNLISTED} {ref}", Setting())]


def _read_source(version: AppVersion, ref: Ref) -> dict[str, Setting]:
    if not (manifest := version.unread.get(ref)):
        return {}
    encoded, plain = ("data", "stringData") if ref.kind == "Secret" else ("binaryData", "data")
    values = {key: str(text) for key, text in get_mapping(manifest.value, encoded).items()}
    values |= {key: _encode(str(text)) for key, text in get_mapping(manifest.value, plain).items()}
    if ref.kind == "Secret" and not _has_final_values(manifest):
        return dict.fromkeys(values, Setting())
    return {key: Setting(value, ref) for key, value in values.items()}


def _has_final_values(secret: Manifest) -> bool:
    """Whether an upgrade writes these values. They may be encrypted, or a chart may look up those of the cluster instead."""
    if "sops" in secret.value or get_mapping(secret.metadata, "annotations").get("helm.sh/hook") == "pre-install":
        return False
    if not secret.origin.source:
        return True
    template = read_template(secret.origin)
    return bool(template) and not re.search(r"\blookup\b|common\.secrets|Release\.Is(?:Install|Upgrade)", template)


def _encode(text: str) -> str:
    return b64encode(text.encode(errors="replace")).decode()
