"""Notes the unread keys of a history's entries (run/reading/unread.py).

Most histories omit `key`, and loggers add texts and numbers of their own. So a key with another name may stand for it only if it
behaves like one: a completion repeats it, and it differs between the operations of one process.
"""

from typing import Any

from kubeproof.conformance.run.reading.unread import Shape, get_unread_keys
from kubeproof.conformance.systems.jepsen.edn import Map

_FIELDS = {"process": int, "type": str, "f": str, "value": Any, "key": None}
_KNOWN = {*_FIELDS, "index", "time", "error", "exception", "node"}
_ENTRY = Shape("the entry", _FIELDS, _KNOWN, {"v": "value", "result": "value", "output": "value", "k": "key", "register": "key"})
_OPERATION = Shape("the operation", {"key": str | int})


class EntryKeys:
    """Takes the entries of the clients in one file, in their order."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._unread = get_unread_keys()
        self._first: dict[str, Map] = {}
        self._invoked: dict[str, Map] = {}
        self._has_keys = False

    def note(self, line: int, entry: Map) -> None:
        """Note the unread keys of the next entry."""
        self._has_keys = self._has_keys or "key" in entry
        if entry.keys() <= _KNOWN:
            return
        self._unread.note(self._path, line, entry, _ENTRY)
        if "key" in entry:
            return
        process = str(entry.get("process"))
        first = self._first.setdefault(process, entry)
        invoked = self._invoked.pop(process, Map())
        if entry.get("type") == "invoke":
            self._invoked[process] = entry
        for key, value in entry.items():
            if key not in _KNOWN and (self._has_keys or invoked.get(key) == value != first.get(key, value)):
                self._unread.note(self._path, line, {key: value}, _OPERATION)
