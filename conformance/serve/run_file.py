"""Opens the trace files of `kubeproof serve`: the redacted one of `--out`, and optionally a complete one.

A trace may contain tokens and Secrets of this cluster, so only its owner may read it. Credentials that a client meant for
another server are never recorded. After a failed write the file accepts no more lines, because a trace with a gap would look
like a wrong one.
"""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from io import FileIO
from typing import NamedTuple

from kubeproof.conformance.record.output import is_standard_output, open_output_option
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.run import LineSink
from kubeproof.conformance.serve.concealing.lines import ConcealedRun
from kubeproof.conformance.serve.private_files import make_private
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.controllers.template_hash import Hashed, keep

UNUSED_CREDENTIALS = ("cookie", "proxy-authorization", "sec-websocket-protocol")
"""Headers that the server does not read, and in which clients send credentials."""


class RunFile:
    """Takes the lines of a Run."""

    def __init__(self, path: str, file: FileIO) -> None:
        self._path = path
        self._file = file
        self.failure: InvalidInput | None = None

    def write(self, line: bytearray, /) -> None:
        """Append to the Run. Raises InvalidInput, also for all later lines: a Run with a gap would be checked as a wrong one."""
        if self.failure is None:
            try:
                self._file.write(line)
                return
            except OSError as error:
                self.failure = InvalidInput("--out", None, f"cannot write {self._path}: {error.strerror or error}")
        raise self.failure


class Tee(NamedTuple):
    """Writes each line to two files."""

    one: LineSink
    other: LineSink

    def write(self, line: bytearray, /) -> None:
        """Append to both."""
        self.one.write(line)
        self.other.write(line)


@contextmanager
def open_run(path: str | None) -> Iterator[RunFile | None]:
    """Open the file, if there is a path. Raises InvalidInput, also at the end if a line could not be written."""
    if not path:
        yield None
        return
    mask = os.umask(0o077)  # a later chmod would not close the file for a process that has opened it meanwhile
    try:
        file = open_output_option("--out", path)
    finally:
        os.umask(mask)
    with file:
        if not is_standard_output(path):
            make_private(path, "--out")
        run = RunFile(path, file)
        yield run
    if run.failure:
        raise run.failure


@contextmanager
def open_runs(path: str | None, complete_path: str | None) -> Iterator[tuple[LineSink | None, Hashed]]:
    """Open the files for the Run of a cluster without its confidential values, and with them. Raises InvalidInput.

    It also yields what the controllers are to hash, so that the names of ReplicaSets do not tell the hidden values.
    """
    with open_run(path) as file, open_run(complete_path) as complete:
        if file is None:
            yield complete, keep
        else:
            concealed = ConcealedRun(file)
            yield (Tee(concealed, complete) if complete else concealed), concealed.values.conceal


def redact_rejected_request(request: Request) -> Request:
    """Return a request without its rejected token and its body, which may be meant for another cluster. It still gets 401."""
    return request._replace(headers={**request.headers, "authorization": "rejected"}, body=b"")
