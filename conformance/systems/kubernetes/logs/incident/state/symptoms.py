"""Tells how a process fails, in words that stay the same from run to run, so that a key of `--accepted` can name that."""

import re
from collections.abc import Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import classify_error, rate_error, shorten_error
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import FAILURES, REPORTS

RECENT_S = 20.0
"""A cause that lasts is logged again within this time."""
_FIELDS = re.compile(r" [\w@.-]{1,64}=")
_VARYING = re.compile(r"(?<![\w.-])[\w.-]*\d[\w.-]*")
"""A number, or a word with one, such as an address or the name of a pod."""
_SAYS_NOTHING = re.compile(r"(?:runtime error: .*|\S+ Main process exited, code=exited, status=\S+|command failed)?")
"""Any bug may cause these crashes."""


class Symptom(NamedTuple):
    """The error of a crash, or of a request that has failed."""

    error: str
    is_crash: bool = False

    def describe(self) -> str:
        """Return a verb phrase, or "" if the error does not tell its cause from others."""
        if self.is_crash:
            return "" if _SAYS_NOTHING.fullmatch(self.error) else f"crashes with {hide_varying(self.error)}"
        if known := classify_error(self.error):
            return known.meaning
        innermost = self.error.rpartition(": ")[2]  # The rest names the request.
        return innermost and f"fails with {hide_varying(innermost)}"


def read_symptom(line: Entry) -> Symptom:
    """Return that of a line. The error of a crash may be only a timeout, so its message belongs to it."""
    if line.kind not in FAILURES:
        return Symptom(line.error)
    whole = line.other.strip()
    message = shorten_error(whole if line.hint == REPORTS else _FIELDS.split(whole, maxsplit=1)[0]).strip('"')
    error = shorten_error(line.error)
    if line.error == whole or error in message:
        return Symptom(message, is_crash=True)
    return Symptom(error if message in error else f"{message}: {error}", is_crash=True)


def find_last_symptom(lines: Sequence[Entry]) -> Symptom:
    """Return the recent error that explains most. An earlier cause may have been repaired."""
    last = max(line.last_time for line in lines)
    return Symptom(max((line.error for line in reversed(lines) if last - line.last_time <= RECENT_S), key=rate_error))


def hide_varying(text: str) -> str:
    """Return a text with `*` for what may differ in another run."""
    return _VARYING.sub("*", text)
