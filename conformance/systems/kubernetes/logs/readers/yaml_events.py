"""Converts audit events in YAML to JSON for exports.py: one in each document, a sequence of them, or an EventList.

No API server writes this form, but `yq -P` does, and people paste it into bug reports. Each event is converted by itself and
stays on the line where it starts, so the file may have any size.
"""

import re
from collections.abc import Iterable, Iterator

from kubeproof.conformance.run.reading.ndjson import MAX_LINE_BYTES, count_newlines
from kubeproof.conformance.run.results.result import InvalidInput

_FIRST_KEY = re.compile(rb"(?:(?:---|#[^\r\n]*)?\r?\n)*(?:- )?\w+:\s")
_ID = re.compile(rb"^[ -]{0,4}auditID: ", re.MULTILINE)


def has_yaml_events(start: bytes) -> bool:
    """Return whether a file that starts like this has audit events in YAML."""
    return bool(_FIRST_KEY.match(start) and _ID.search(start))


def convert_yaml_events(path: str, blocks: Iterable[bytes]) -> Iterator[bytes]:
    """Yield the JSON of a file whose blocks end with a line. Raises InvalidInput."""
    from kubeproof.conformance.systems.kubernetes.inputs.parsing.yaml_bodies import NotYaml, convert_to_json  # It loads slowly.

    line = 1
    for text in _split_events(path, blocks):
        converted = b""
        if b"auditID" in text:
            if len(_ID.findall(text)) != 1:
                raise InvalidInput(path, line, "expected one audit event in each YAML document or item: export them as JSON")
            try:
                converted = convert_to_json(text)
            except NotYaml as error:
                raise InvalidInput(path, line + (error.line or 1) - 1, f"expected YAML: {error.problem}") from error
        yield converted + b"\n" * count_newlines(text)
        line += count_newlines(text)


def _split_events(path: str, blocks: Iterable[bytes]) -> Iterator[bytes]:
    """Yield the text in pieces: documents, the items of a sequence of events, and what stands around these."""
    piece = bytearray()
    may_open_sequence = True
    dash = b""
    for line in (line for block in blocks for line in block.splitlines(keepends=True)):
        content = line.strip()
        if content and not content.startswith(b"#"):
            if may_open_sequence and content.startswith(b"- "):
                dash = line[: line.index(b"- ") + 2]
            is_item = bool(dash) and line.startswith(dash)
            ends_sequence = bool(dash) and not is_item and not line.startswith(b" ")
            if is_item or ends_sequence or line.startswith(b"---"):
                yield bytes(piece)
                piece.clear()
            if ends_sequence:
                dash = b""
            may_open_sequence = line.rstrip() in (b"---", b"items:")
        piece += line
        if len(piece) > MAX_LINE_BYTES:
            raise InvalidInput(path, None, f"expected audit events of at most {MAX_LINE_BYTES} bytes")
    yield bytes(piece)
