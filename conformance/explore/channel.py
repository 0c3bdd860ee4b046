"""A pipe between two processes that pickles a recurring object only once.

The process pool of asking.py exchanges the same large local states again and again. So the sender replaces each by an integer
handle (`make_handle`), and the receiver looks the handle up (`value`). The object itself travels along with the first message
that uses its handle.
"""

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

    def make_handle(self, value: object) -> int:
        """Return the handle of an object for use in outgoing messages. It is negative if the object came from the other end."""
        handle = self._names.get(id(value))
        if handle is None:
            handle = self._names[id(value)] = len(self._named)
            self._named.append(value)
            self._unsent.append(value)
        return handle

    def resolve_handle(self, handle: int) -> Any:
        """Return the object that a received handle stands for."""
        return self._received[handle] if handle >= 0 else self._named[~handle]

    def send(self, content: object) -> None:
        """Send a message with the objects whose handles are new. Raises BrokenPipeError if the other end is closed."""
        unsent = self._unsent
        self._unsent = []
        self._connection.send_bytes(pickle.dumps((unsent, content), pickle.HIGHEST_PROTOCOL))

    def receive(self) -> Any:
        """Wait for the next message and return it. Raises EOFError if the other end is closed."""
        new, content = pickle.loads(self._connection.recv_bytes())
        for value in new:
            self._names.setdefault(id(value), ~len(self._received))
            self._received.append(value)
        return content

    def poll(self) -> bool:
        """Return whether a message has arrived."""
        return bool(self._arrivals.poll(0))

    def close(self) -> None:
        """Close this end."""
        self._connection.close()
