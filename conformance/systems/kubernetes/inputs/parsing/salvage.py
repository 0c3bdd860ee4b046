"""Reads what it can of a file with broken documents, and tells those apart by something that outlasts an edit."""

import re
from collections import Counter
from collections.abc import Hashable
from typing import NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import read_text
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import TEMPLATE, Printed, read_documents
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest, unpack_objects

SEPARATOR = re.compile(rb"^(?=---(?:\s|$))", re.MULTILINE)
VARIABLE = re.compile(rb"\{\{ *\.?(?!end\b|else\b)([\w.]{1,90}) *\}\}|\$\{(\w{1,90})\}")


class Salvage(NamedTuple):
    """The objects of a file, and the errors of its other documents by their causes."""

    manifests: list[Manifest]
    errors: dict[Hashable, InvalidInput]
    templates: list[Manifest]
    """The objects of those documents that lack only the values of variables. They have placeholders instead."""
    is_whole: bool
    """Whether no document is lost."""


def salvage_file(name: str, limits: Limits) -> Salvage:
    """Read each document of a file by itself. Raises LimitReached."""
    try:
        text = read_text(name, limits)
    except InvalidInput as error:
        return Salvage([], {None: error}, [], is_whole=False)

    def read(part: bytes) -> list[Manifest]:
        documents = read_documents(Printed(name, part), limits, merges_override=True)
        return [each for document in documents for each in unpack_objects(document)]

    salvage = Salvage([], {}, [], is_whole=True)
    counts: Counter[bytes | None] = Counter()
    line = 0
    for written in SEPARATOR.split(text):
        part = b"\n" * line + written
        line += written.count(b"\n")
        try:
            salvage.manifests.extend(read(part))
        except InvalidInput as error:
            key = _identify_line(part.split(b"\n"), error.line or 1)
            counts[key] += key is not None  # A file of templates may get more of them.
            salvage.errors[key, counts[key]] = error
            try:
                salvage.templates.extend(
                    read(VARIABLE.sub(lambda found: b"__%b__" % (found[1] or found[2]).replace(b".", b"_"), part))
                )
            except InvalidInput:
                salvage = salvage._replace(is_whole=False)
    return salvage


def _identify_line(lines: list[bytes], number: int) -> bytes | None:
    """Return the key of the line with an error, or None for any action of a template."""
    line = b"".join(lines[number - 1 : number])
    return None if TEMPLATE.match(line) else line.partition(b":")[0].strip()
