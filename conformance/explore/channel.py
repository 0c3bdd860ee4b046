"""Exchanges objects with another process. Those that recur, as local states do, are sent once, and then named by a number."""

from __future__ import annotations

import pickle
import select
from multiprocessing.connection import Connection
from typing import Any


class Channel:
    """One end of a pipe."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._arrivals = select.poll()  # the connection's own `poll` takes nine times as long
        self._arrivals.register(connection, select.POLLIN | select.POLLHUP)
        self._named: list[object] = []
        self._unsent: list[object] = []
        self._received: list[object] = []
        self._names: dict[int, int] = {}  # by the identity of the objects in these lists

    def name(self, value: object) -> int:
        """The number that stands for an object in what is sent from now on: negative if it came from the other end."""
        known = self._names.get(id(value))
        if known is None:
            known = self._names[id(value)] = len(self._named)
            self._named.append(value)
            self._unsent.append(value)
        return known

    def value(self, name: int) -> Any:
        """The object that a received number stands for."""
        return self._received[name] if name >= 0 else self._named[~name]

    def send(self, content: object) -> None:
        """Send something, with the objects that it names. Raises BrokenPipeError if the other end is closed."""
        unsent = self._unsent
        self._unsent = []
        self._connection.send_bytes(pickle.dumps((unsent, content), pickle.HIGHEST_PROTOCOL))

    def receive(self) -> Any:
        """What was sent next. Raises EOFError if the other end is closed."""
        new, content = pickle.loads(self._connection.recv_bytes())
        for value in new:
            self._names.setdefault(id(value), ~len(self._received))
            self._received.append(value)
        return content

    def poll(self) -> bool:
        """Whether there is something to receive."""
        return bool(self._arrivals.poll(0))

    def close(self) -> None:
        """Close this end."""
        self._connection.close()
