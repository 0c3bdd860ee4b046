"""Recognizes a dump of objects by its first bytes. Every input of `check` passes here, so this imports no parser."""

from __future__ import annotations

import re

START_BYTES = 1 << 18
_YAML = re.compile(rb"(?:\s|---|[#$].*+)*+(?:- )?(?:apiVersion|items|kind|metadata):\s")
_JSON = re.compile(rb'\s*+(?:\[\s*+)?\{\s*+"(?:apiVersion|kind"\s*:\s*"\w*List)"')
_LIST = re.compile(rb'\s*+(?:\[|\{(?:[^{}]|\{[^{}]*+\})*?"items"\s*:)')
_SPEC = re.compile(rb'\bspec"?:')


def is_snapshot(start: bytes) -> bool:
    """Whether a file starts like the output of `kubectl get`. In JSON, objects outside of a list are those of a watch."""
    start = start[:START_BYTES]
    has_form = is_yaml(start) or (_JSON.match(start) and _LIST.match(start))
    if not has_form or b"resourceVersion" not in start or b"auditID" in start:
        return False
    return not _has_only_events(start)


def _has_only_events(start: bytes) -> bool:
    """Whether a dump is one of Events, which are a log of their own."""
    return b"involvedObject" in start and not _SPEC.search(start)


def is_yaml(start: bytes) -> bool:
    """Whether a file starts with an object in YAML."""
    return bool(_YAML.match(start))
