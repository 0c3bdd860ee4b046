"""The entry point of `kubeproof check --spec`: loads a specification, and checks the files of one run against it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from itertools import chain

from kubeproof.conformance.check.check import check_input
from kubeproof.conformance.proofs.custom_file import import_specification, is_file_name
from kubeproof.conformance.run.format import CheckedTrace
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.names import explain_unknown_value
from kubeproof.conformance.run.ndjson import align_to_lines, join_chunks, read_chunks
from kubeproof.conformance.run.verdict import InvalidInput, Result
from kubeproof.conformance.validation.checking import check_logs
from kubeproof.conformance.validation.events import Event, Header
from kubeproof.conformance.validation.itf import is_itf, read_itf
from kubeproof.conformance.validation.ndjson import read_ndjson
from kubeproof.models import catalogue
from kubeproof.models.logic.deadline import limit_time
from kubeproof.models.logic.specification import Specification

FORMAT = "specification"
BYTES_TO_RECOGNISE = 256


@contextmanager
def open_specification(name: str) -> Iterator[Specification]:
    """Yield the specification that ships under this name, or that of FILE.py[:NAME]. Raises InvalidInput."""
    if is_file_name(name):
        with import_specification(name) as found:
            yield found.spec
    elif name in catalogue.NAMES:
        yield catalogue.load(name)
    else:
        raise InvalidInput("--spec", None, f"expected FILE.py[:NAME] or a name: {explain_unknown_value(name, catalogue.NAMES)}")


def check_against(name: str, paths: Sequence[str], format_: str | None, limits: Limits) -> Result:
    """Check the logs of one run against the specification of this name."""

    def check() -> CheckedTrace:
        if format_ is not None:
            raise InvalidInput("--format", None, f"expected none with --spec {name}, got {format_}")
        with limit_time(limits.check_time), open_specification(name) as spec:
            properties = [*spec.properties.values()]
            if not is_file_name(name):  # The others only support proofs, and are proven.
                properties = [claim for claim in properties if claim.source]
            return check_logs(spec, [_read_log(spec, path, limits) for path in paths], limits, properties)

    return check_input(" ".join(paths), FORMAT, lambda: (FORMAT, check), limits)


def _read_log(spec: Specification, path: str, limits: Limits) -> Iterator[Header | Event]:
    yield Header(path, None)  # It names the file in messages about an empty one.
    chunks = read_chunks(path, limits)
    start = b""
    for chunk in chunks:
        start += chunk
        if len(start) >= BYTES_TO_RECOGNISE:
            break
    chunks = chain([start], chunks)
    if is_itf(start) or ".itf.json" in path:
        yield from read_itf(spec, path, join_chunks(path, chunks))
    else:
        yield from read_ndjson(path, align_to_lines(chunks, path, limits))
