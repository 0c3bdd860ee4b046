"""Reads the keys and values in a line of a structured log, for reconcile_errors.py and handler_runs.py.

The operator chooses the format. zap's console and JSON encoders, klog, slog, logrus, zerolog, tracing and python-json-logger
differ only in how they quote a key and its value. No JSON parser is used, since a long line is cut.
"""

import json
import re
from collections import deque

COLOUR = re.compile(r"\x1b\[[\d;]*m")
FIELD = re.compile(r'"?([\w.]+)"?(?:(?<="):\s?|=)(?:"((?:[^"\\]|\\.)*)"?|([^\s,{}"]+))')
"""A key with its quoted or bare value. The closing quote is missing if a long line was cut."""
ERROR_KEYS = "error", "err", "error.message", "message", "msg"
"""The keys that may have the error, the best first."""
BLOCK_LINES_MAX = 100
"""Of a value with more lines, only the last ones are kept."""


def read_fields(line: str) -> dict[str, str]:
    """Return the values of a line by their keys, at whatever depth."""
    pairs = [(key, re.sub(r'\\(["\\])', r"\1", quoted or bare)) for key, quoted, bare in FIELD.findall(line)]
    # The whole error comes first. zap then repeats the key for each part of it, in `errorCauses`.
    return dict(pairs) | {key: value for key, value in reversed(pairs) if key in ERROR_KEYS}


class KlogJoiner:
    """Joins the lines of one entry of klog, which prints a value with several lines between `=<` and ` >`, with tabs."""

    def __init__(self) -> None:
        self._head = ""
        self._block = deque[str](maxlen=BLOCK_LINES_MAX)

    def join(self, line: str) -> str:
        """Return the entry that ends with this line, or "" if a later line continues it."""
        if self._head and line.startswith("\t"):
            self._block.append(line.strip())
            return ""
        if self._head and line.startswith(" >"):
            line = self._head + json.dumps("; ".join(self._block), ensure_ascii=False) + line.removeprefix(" >")
        self._block.clear()
        self._head = line.removesuffix("<") if line.endswith("=<") else ""
        return "" if self._head else line
