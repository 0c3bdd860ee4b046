"""Strips the text that Helm prints around manifests, so that its output can be piped straight into kubeproof.

`helm install --dry-run` and `helm get all` add a release header and the chart's NOTES, and other commands add progress lines
and warnings. None of that is valid YAML. `documents` calls `strip_helm_output` on every input. It blanks these lines instead of
deleting them, so that line numbers in error messages stay correct.
"""

import json
import re
from itertools import pairwise

from kubeproof.conformance.systems.kubernetes.inputs.parsing.yaml_bodies import NotYaml, convert_documents

REMARK = re.compile(
    rb"^(?:Pulled: |Digest: |WARNING: |Warning: |level=(?:DEBUG|INFO|WARN) |\w+\.go:\d+: |[IW]\d{4} \d\d:\d\d:"
    rb'|\d{4}/\d\d/\d\d \d\d:\d\d:\d\d |Release "[^"\n]+" (?:does not exist|has been upgraded)'
    rb"|Hang tight while |Getting updates for |\.\.\.Successfully got |Update Complete\. |Saving \d+ charts"
    rb"|Downloading \S+ from repo |Deleting outdated charts).*",
    re.MULTILINE,
)
"""Progress, warnings and debug lines. An error is not among them: the manifests before it may be incomplete."""
RELEASE = re.compile(rb"^NAME: .*\n(?:LAST DEPLOYED|NAMESPACE): ", re.MULTILINE)
"""`helm install --dry-run` and `helm get all` describe a release before its hooks and manifests."""
HEADING = re.compile(rb"^(?:HOOKS|MANIFEST):\r?$", re.MULTILINE)
NOTES = re.compile(rb"^NOTES:", re.MULTILINE)
SEPARATOR = re.compile(rb"^---\r?$", re.MULTILINE)


def strip_helm_output(text: bytes) -> bytes:
    """Return a text without Helm's remarks, and of each release only the hooks and manifests."""
    text = REMARK.sub(b"", text)
    if b"\nMANIFEST:" not in text:
        return text
    starts = [release.start() for release in RELEASE.finditer(text)]
    before, *releases = [text[start:end] for start, end in pairwise([0, *starts, len(text)])]
    if releases and b"apiVersion" not in before:
        before = _blank(before)
    return b"".join([before, *map(_strip_release, releases)])


def _strip_release(text: bytes) -> bytes:
    heading = HEADING.search(text)
    if heading is None:
        return text
    notes = NOTES.search(text, heading.end())
    end = notes.start() if notes else len(text)
    return _blank(text[: heading.start()]) + HEADING.sub(b"---", text[heading.start() : end]) + _strip_notes(text[end:])


def _strip_notes(text: bytes) -> bytes:
    """Keep only the objects at the end. Nothing marks where notes end, and the output of another command may follow them."""
    end = len(text)
    for start in reversed([0, *[separator.start() for separator in SEPARATOR.finditer(text)]]):
        if start == 0 or not _has_only_objects(text[start:end]):
            first = text.rfind(b"\napiVersion:", start, end)
            if first >= 0 and _has_only_objects(text[first:end]):
                end = first
            break
        end = start
    if end == len(text):
        return _blank(text)
    return b"---" + _blank(text[:end]) + text[end:]


def _has_only_objects(text: bytes) -> bool:
    try:
        values = [json.loads(document) for document in convert_documents(text)]
    except NotYaml, RecursionError:
        return False
    return all(value is None or (isinstance(value, dict) and "kind" in value) for value in values)


def _blank(text: bytes) -> bytes:
    return b"\n" * text.count(b"\n")
