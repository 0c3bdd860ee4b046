"""The faults in a Run of etcd, as the reader (run.py) collects them and findings name them (circumstances.py)."""

from bisect import bisect_left
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from kubeproof.conformance.run.text.english import shortened

_NOUNS = {
    "crash": "a kill",
    "stop": "a shutdown",
    "panic": "an unexpected exit",
    "pause": "a pause",
    "move_leader": "a transfer of the leadership",
    "restore": "a restore",
}
_ENDS_PROCESS = ("crash", "stop", "panic")


class Fault(NamedTuple):
    """A fault on a line. Its `member` is empty if the Run does not tell which one it has hit."""

    line: int
    member: str
    noun: str
    """The fault with its article, such as "a kill"."""
    moment: str = ""
    """When it came, such as "at a write"."""
    ends_process: bool = False

    def describe(self, *, about: str = "") -> str:
        """Return a phrase such as "a kill of m2 at a write". It does not repeat the member that a sentence is `about`."""
        of_member = f"of {self.member}" if self.member not in ("", about) else ""
        return " ".join(filter(None, (self.noun, of_member, self.moment)))


class Pause(NamedTuple):
    """A pause from which a member has resumed, with the line of its start."""

    member: str
    line: int
    begin_ms: int
    end_ms: int


class Pauses:
    """Pairs each pause of a member with its resumption."""

    def __init__(self) -> None:
        self.ended: list[Pause] = []
        self._open: dict[str, tuple[int, int]] = {}

    def take_event(self, line: int, action: str, member: str, now_ms: int) -> None:
        """Record an event. A process that ends while it is paused never resumes."""
        if action == "pause":
            self._open.setdefault(member, (line, now_ms))
        elif action in _ENDS_PROCESS:
            self._open.pop(member, None)
        elif action == "resume" and member in self._open:
            self.ended.append(Pause(member, *self._open.pop(member), now_ms))


def convert_fault(line: int, action: str, actor: str, args: Mapping[str, Any]) -> Fault | None:
    """Return the fault that an event reports, if any. In a simulation, its name and its target are arguments."""
    moment = shortened(str(args.get("moment") or ""))
    if action == "fault":
        where = f" ({args['where']})" if args.get("where") else ""
        return Fault(line, "", shortened(f"the fault {args.get('name') or actor}{where}"), moment)
    if action == "move_leader":
        successor = f" to {args['to']}" if args.get("to") else ""
        return Fault(line, "", shortened(f"{_NOUNS[action]} from {actor}{successor}"), moment)
    if action in _NOUNS:
        return Fault(line, actor, _NOUNS[action], moment, action in _ENDS_PROCESS)
    return None


def find_last_fault(faults: Sequence[Fault], line: int) -> Fault | None:
    """Return the last of some faults that comes before a line."""
    earlier = bisect_left(faults, line, key=lambda fault: fault.line)
    return faults[earlier - 1] if earlier else None
