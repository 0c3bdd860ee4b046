"""Reads a Run of the system `kubernetes`, that is a control plane's logs in kubeproof's own NDJSON trace format.

Such a file, as `kubeproof simulate` writes it, interleaves the logs of several actors. Each event wraps one line of an audit
log, a watch or a client's log in its `args`. This reader unwraps it, and passes it to a
separate reader for each actor and kind of log.

The action `audit` has an audit event, `watch` a line of a watch recording, and `request` a line of a client log. If `source`
starts with `kubeproof conform apiserver`, all times come from one clock, and the Run has every write to its objects.
"""

from collections.abc import Sequence
from typing import Any

import msgspec
from msgspec import Raw, Struct

from kubeproof.conformance.run.run import RUN_SIGNATURE
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Fact
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import Context
from kubeproof.conformance.systems.kubernetes.logs.readers.audit import AuditReader
from kubeproof.conformance.systems.kubernetes.logs.readers.clients import ClientReader
from kubeproof.conformance.systems.kubernetes.logs.readers.lines import lacks_marks
from kubeproof.conformance.systems.kubernetes.logs.readers.servers import SingleClock
from kubeproof.conformance.systems.kubernetes.logs.readers.trials import TrialReader
from kubeproof.conformance.systems.kubernetes.logs.readers.watches import WatchReader

SYSTEM = "kubernetes"
TEST_SOURCE = "kubeproof conform apiserver"
"""How the `source` of a Run starts that the clients of a test have written."""
ACTIONS: dict[str, type[Any]] = {"audit": AuditReader, "watch": WatchReader, "request": ClientReader}


class _Header(Struct):
    kubeproof: str
    system: str


def is_header(line: bytes) -> bool:
    """Whether this is the header of a control plane's Run."""
    try:
        return b'"kubeproof"' in line and msgspec.json.decode(line, type=_Header).system == SYSTEM
    except ValueError, RecursionError:
        return False


class RunLine(Struct):
    """An event, or the header."""

    action: str = ""
    actor: str = ""
    source: str = ""
    args: Raw = Raw(b"{}")


_decode_line = msgspec.json.Decoder(RunLine).decode


def _decode_unless_logged(text: bytes) -> RunLine | None:
    line = _decode_line(text)
    return None if not line.action and lacks_marks(text, RUN_SIGNATURE) else line


class RunReader:
    """Reads the events of each actor as its log."""

    type = RunLine
    signature = RUN_SIGNATURE
    decode = staticmethod(_decode_unless_logged)

    def __init__(self, context: Context) -> None:
        self._context = context
        self._readers: dict[tuple[str, str], Any] = {}
        self._of_test: dict[str, Any] = {}
        """By action, the reader that all clients of a test share."""
        self._trials: TrialReader | None = None

    def read_facts(self, place: int, line: RunLine) -> Sequence[Fact]:
        """Return the facts in one line. Actions without a reader describe what has happened to machines, and have none."""
        if self._trials:
            self._trials.read(place, line.action, line.args)
        reader_class = ACTIONS.get(line.action)
        if reader_class is None:
            self._context.audited.is_simulated |= line.source.startswith("kubeproof simulate")
            if line.source.startswith(TEST_SOURCE):
                self._start_test()
            return ()
        reader = self._of_test.get(line.action) or self._readers.get((line.action, line.actor))
        if reader is None:
            reader = self._readers[line.action, line.actor] = reader_class(self._context)
        found: Sequence[Fact] = reader.read_facts(place, reader.decode(line.args))
        return found

    def _start_test(self) -> None:
        context = self._context
        context.audited.is_test = True
        self._trials = TrialReader(context.audited.trials)
        clock = SingleClock(context.clocks, context.processes)
        self._of_test = {"audit": AuditReader(context, clock), "watch": WatchReader(context, clock.number)}
