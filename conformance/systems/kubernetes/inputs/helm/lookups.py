"""Lets the `lookup` of a chart find the objects of its deployed version.

A chart keeps a random password or the size of a claim by looking it up, but under `helm template` that finds nothing. So each
call is rewritten into one of a template that knows these objects. No cluster is asked.
"""

import json
import re
from base64 import b64encode
from collections.abc import Iterable, Iterator
from pathlib import Path, PurePosixPath
from typing import Any

from kubeproof.conformance.systems.kubernetes.inputs.helm.chart_copies import ACTION, rewrite_chart
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest, get_mapping

TOKEN = re.compile(rb'"(?:[^"\\]|\\.)*+"|`[^`]*+`|[\w$.]+|(?:\s-)?\}\}|.', re.DOTALL)
ANSWERED = b' | include "kubeproof.lookup" | fromJson'
DEFINITION = b'{{ define "kubeproof.lookup" }}{{ get (b64dec "%b" | fromJson) (join "/" .) | default dict | toJson }}{{ end }}'


def index_objects(manifests: Iterable[Manifest], namespace: str) -> str:
    """Return in JSON what `lookup` answers, by its arguments. An empty name asks for a list."""
    answers: dict[str, Any] = {}
    for manifest in manifests:
        value = manifest.value
        if value["kind"] == "Secret":
            encoded = {key: b64encode(str(text).encode()).decode() for key, text in get_mapping(value, "stringData").items()}
            value = value | {"data": get_mapping(value, "data") | encoded}
        for scope in manifest.metadata.get("namespace") or namespace, "":
            collection = f"{value['apiVersion']}/{value['kind']}/{scope}/"
            answers.setdefault(collection, {"items": []})["items"].append(value)
            answers.setdefault(collection + manifest.name, value)
    return json.dumps(answers)


def answer_lookups(chart: Path, copy: Path, answers: str) -> Path:
    """Return a copy of a chart and its dependencies, whose calls of `lookup` get these answers."""
    return rewrite_chart(chart, copy, _rewrite_file, {"templates/_kubeproof.tpl": DEFINITION % b64encode(answers.encode())})


def _rewrite_file(path: PurePosixPath, content: bytes) -> bytes:
    if "templates" in path.parts and b"lookup" in content:
        return ACTION.sub(lambda action: b"".join(_rewrite_action(action[0])), content)
    return content


def _rewrite_action(action: bytes) -> Iterator[bytes]:
    """Yield the tokens of an action, with the arguments of each `lookup` piped into the template that answers it."""
    depth = 0
    calls: set[int] = set()
    for token in TOKEN.findall(action):
        if depth in calls and (token in (b")", b"|") or token.endswith(b"}}")):
            calls.remove(depth)
            yield ANSWERED
        depth += (token == b"(") - (token == b")")
        if token == b"lookup":
            calls.add(depth)
            yield b"list"
        else:
            yield token
