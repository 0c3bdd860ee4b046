"""Registers the file formats of API server traces with `kubeproof check`.

There are three: the Run of `kubeproof serve` (run.py), recorded calls of the storage layer (storage.py), and recorded HTTP
requests (api.py). The last two share the format name `kubernetes-answers` with the recordings of other components, and the
header's field `of` tells them apart. A checker is imported only when a file needs it, which keeps startup fast.
"""

from collections.abc import Callable, Iterator
from functools import partial
from itertools import chain
from typing import Any

import msgspec

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Checker, Format, Reader
from kubeproof.conformance.run.reading.signatures import Signature
from kubeproof.conformance.run.run import make_run_format
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.run.text.english import shortened
from kubeproof.impl.release import Release

NAME = "kubernetes-answers"
BEGINS = '"format":"kubernetes-answers" (recorded answers of Kubernetes)'
_MARKS = (NAME.encode(),)
_SIGNATURE = Signature(
    *[("i", key) for key in ("method", "path", "answer")],
    *[("step", key) for key in ("request", "do", "write", "answer", "at_rest", "by")],
    ("case", "pod"),
    ("format", "of"),
)


class _Header(msgspec.Struct):
    format: Any = None
    of: Any = None
    kubernetes: Any = None


def _parse_header(line: bytes) -> _Header:
    try:
        return msgspec.json.decode(line, type=_Header)
    except ValueError, RecursionError:
        return _Header()


def make_header_matcher(component: str) -> Callable[[bytes], bool]:
    """Return a predicate that recognises the first line of a component's recordings."""
    return lambda line: (header := _parse_header(line)).format == NAME and header.of == component


def _find_release(line: bytes) -> Release:
    """Return the release that is nearest to the one in a header."""
    return choose_release(None, [_parse_header(line).kubernetes]).model


def describe_version_mismatch(line: bytes, release: Release | None = None) -> str:
    """Return a note if the recording is of another Kubernetes version, whose fields and defaults may differ legitimately."""
    recorded = str(_parse_header(line).kubernetes or "")
    minor = f"v{release or _find_release(line)}"
    if not recorded or f"{recorded}.".startswith(f"{minor}."):
        return ""
    return f"the responses are those of Kubernetes {shortened(recorded)}, the reference gives those of {minor}"


def make_answers_format(
    part: str, open_: Callable[[str, Iterator[bytes], Limits, Release], tuple[Reader, Checker]], release: Release | None = None
) -> Format:
    """Return the format of a component's recorded responses, which are compared with a release: by default, their own."""

    def open_recording(path: str, blocks: Iterator[bytes], limits: Limits) -> tuple[Reader, Checker]:
        first = next(blocks, b"")
        header = first.lstrip().partition(b"\n")[0]
        return open_(path, chain([first], blocks), limits, release or _find_release(header))

    return Format(
        NAME,
        make_header_matcher(part),
        open_recording,
        BEGINS,
        _SIGNATURE,
        remark=partial(describe_version_mismatch, release=release),
        with_release=partial(make_answers_format, part, open_),
        marks=_MARKS,
    )


def _open_storage(path: str, blocks: Iterator[bytes], _limits: Limits) -> tuple[Reader, Checker]:
    from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.lines import Header, LineReader
    from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.storage import Step, StorageChecker

    return LineReader(path, blocks, Step, Header), StorageChecker()


def _open_api(path: str, blocks: Iterator[bytes], _limits: Limits, release: Release) -> tuple[Reader, Checker]:
    from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.api import ApiHeader, Exchange
    from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.lines import LineReader
    from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.themes import ThemesChecker

    reader = LineReader(path, blocks, Exchange, ApiHeader)
    return reader, ThemesChecker(reader.header, release)


def _open_run(path: str, blocks: Iterator[bytes], _limits: Limits, cache_lag_s: float | None = None) -> tuple[Reader, Checker]:
    from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.run import open_run

    return open_run(path, blocks, cache_lag_s)


FORMATS = (
    make_run_format("apiserver", _open_run)._replace(open_with_lag=_open_run),
    Format(NAME, make_header_matcher("storage"), _open_storage, BEGINS, _SIGNATURE, marks=_MARKS),
    make_answers_format("api", _open_api),
)
