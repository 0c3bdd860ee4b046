"""Collects what one command of an etcd-io/raft interaction test prints, for comparison with the expected output.

The text of the harness and the log lines of the nodes go into the same buffer. It is filtered by the test's log level, and
nested sections are indented.
"""

from collections.abc import Iterator
from contextlib import contextmanager

from kubeproof.conformance.run.limits import LimitReached

MAX_OUTPUT = 2**25
"""The maximum number of characters printed by a directive. No file expects more, so more is a sign of an endless loop."""

LEVELS = ("DEBUG", "INFO", "WARN", "ERROR", "FATAL", "NONE")
DEBUG, INFO, WARN, ERROR, FATAL, NONE = range(len(LEVELS))


class Output:
    """Collects text, and serves as the nodes' logger.

    Log lines below `level` are dropped; at NONE all text is.
    """

    def __init__(self) -> None:
        self.level = DEBUG
        self._parts: list[str] = []
        self._size = 0

    def write(self, text: str) -> None:
        """Add text. Raises LimitReached if the directive prints too much."""
        if self.level != NONE:
            self._parts.append(text)
            self._size += len(text)
            if self._size > MAX_OUTPUT:
                raise LimitReached(f"a directive prints more than {MAX_OUTPUT} characters")

    def take(self) -> str:
        """Return and clear the text since the last call."""
        text = "".join(self._parts)
        self._parts = []
        self._size = 0
        return text

    @contextmanager
    def indented(self) -> Iterator[None]:
        """Indent every line printed inside by two spaces, and end the last one."""
        outer = self._parts
        self._parts = []
        try:
            yield
        finally:
            inner = "".join(self._parts)
            self._parts = outer
            lines = inner.removesuffix("\n").split("\n") if inner else []
            self._parts += [f"  {line}\n" for line in lines]

    def debug(self, text: str) -> None:
        self._log(DEBUG, text)

    def info(self, text: str) -> None:
        self._log(INFO, text)

    def warning(self, text: str) -> None:
        self._log(WARN, text)

    def error(self, text: str) -> None:
        self._log(ERROR, text)

    def _log(self, level: int, text: str) -> None:
        if level >= self.level:
            self.write(f"{LEVELS[level]} {text}\n")
