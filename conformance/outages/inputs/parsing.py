"""Turns a file into a `Text`, and that into documents whose errors name the lines of the file."""

from kubeproof.conformance.outages.inputs.readers.texts import Text
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import read_text
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.invisible import find_undecodable
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Document, Printed, read_documents


def open_text(path: str, limits: Limits) -> Text:
    """Read a file or a pipe. Raises InvalidInput."""
    return Text(path, read_text(path, limits).decode(errors="surrogateescape"))


def parse_documents(text: Text, limits: Limits) -> list[Document]:
    """Parse YAML or JSON. Raises InvalidInput."""
    if line := find_undecodable(text.content):
        raise InvalidInput(text.file, text.locate(line).line, "expected text in UTF-8, got other bytes")
    try:
        return [*read_documents(Printed(text.file, text.content.encode(errors="replace")), limits)]
    except InvalidInput as error:
        raise InvalidInput(text.file, error.line and text.locate(error.line).line, error.args[2]) from None
