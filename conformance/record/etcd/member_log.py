"""The log of an etcd process that we run: what it shows of a moment, and why the process has exited.

The log goes through a pipe, and not to a file. So it still works when the member's files cannot be written, and a member can be
stopped at its next line (`Member.fail_writes`).
"""

import json
import re

from kubeproof.conformance.run.process.program_output import ProgramLog
from kubeproof.conformance.run.text.credentials import conceal_output

MESSAGE_LENGTH_MAX = 500
_FATAL = re.compile(r'fatal error: |SIG[A-Z]+: |\{"level":"(fatal|panic)"|\S+ \S+ C \| ')
"""The starts of the lines with which Go's runtime, zap and the logger of etcd 3.4 end a process."""


class MemberLog(ProgramLog):
    """The output of all processes of one member, one after the other."""

    def explain_exit(self) -> str:
        """Return the panic or the fatal error of the latest process, or else its last line."""
        return find_last_words(self.read_latest())


def find_last_words(log: str) -> str:
    """Return the line that says why a process has exited. Go prints its stacks and registers after that line."""
    lines = [line for line in log.splitlines() if line.strip()]
    causes = [line for line in lines if line.startswith("panic: ")] or [line for line in lines if _FATAL.match(line)]
    return conceal_output(_extract_message((causes or lines[-1:] or ["its log is empty"])[0]))[:MESSAGE_LENGTH_MAX]


def _extract_message(line: str) -> str:
    """Return the message of a line with its error. Lines are JSON, except those of Go's runtime and of etcd 3.4."""
    try:
        entry = json.loads(line)
        return f"{entry['msg']}: {entry['error']}" if "error" in entry else str(entry["msg"])
    except ValueError, TypeError, KeyError:
        return line
