"""The client side of the node protocol, by which kubeproof drives a third-party Raft program (docs/node-protocol.md).

A `Conversation` starts the program, checks its version and options, encodes calls and decodes responses. The program is the
user's code, so every response is validated, and a mistake becomes a one-line error that names the call and the field. `process`
does the I/O underneath, and `child` decides which calls to make.
"""

from __future__ import annotations

import shlex
from collections.abc import Mapping, Sequence
from typing import TypeVar

import msgspec

from kubeproof.conformance.nodes import protocol
from kubeproof.conformance.nodes.process import Process, shown
from kubeproof.conformance.run.ndjson import depth_of, explained
from kubeproof.conformance.run.verdict import InvalidInput

OBSERVE = protocol.encoded(protocol.Observe())

DEPTH_MAX = 100
TOO_DEEP = f"expected at most {DEPTH_MAX} objects and arrays inside each other"

Decoded = TypeVar("Decoded")


class _Version(msgspec.Struct):
    """The field that the response to `hello` has in every version of the protocol."""

    version: int


class Conversation:
    """A conversation with a node, which begins with `hello`. Every error is InvalidInput. The caller must call `end`."""

    def __init__(self, command: str, members: int, options: Mapping[str, protocol.Option], answer_s: float) -> None:
        self._members = members
        self._options = dict(options)
        self._process = Process(_words(command), command, answer_s)
        try:
            self.greeting = self._greeted()
        except BaseException:
            self.end()
            raise

    @property
    def restores(self) -> bool:
        """Whether the node can restore states."""
        return self.greeting.restores

    def end(self) -> None:
        """End the process."""
        self._process.stop()

    def ask(self, calls: Sequence[bytes]) -> list[bytes]:
        """Send calls without waiting in between, and return the response to each."""
        return self._process.exchange(calls)

    def failed(self, problem: str) -> InvalidInput:
        """Make the error for an invalid response."""
        return self._process.failed(problem)

    # ---- calls

    def init(self, number: int) -> bytes:
        """Make the call that starts this node for the first time."""
        return protocol.encoded(protocol.Init(number, self._members, self._options))

    def restore(self, number: int, state: object) -> bytes:
        """Make the call that restores a state, as returned by `observe`."""
        return protocol.encoded(protocol.Restore(number, self._members, self._options, state))

    # ---- responses

    def begun(self, line: bytes) -> None:
        """Check the response to `init`."""
        self._decoded(line, protocol.Begun, "init")

    def restored(self, line: bytes) -> bool:
        """Decode the response to `restore`: whether the node has restored the state."""
        return self._decoded(line, protocol.Restored, "restore").restored

    def stepped(self, line: bytes) -> protocol.Stepped:
        """Decode the response to `step`."""
        stepped = self._decoded(line, protocol.Stepped, "step")
        for message in stepped.sends:
            self._require_members("step", "sends.to", message.to)
        for observation in stepped.between:
            self._check(observation, "step")
        return stepped

    def told(self, line: bytes) -> bytes:
        """Decode the response to `observe`. Returns it in canonical JSON."""
        situation = self._decoded(line, protocol.Situation, "observe")
        self._check(situation, "observe")
        known = (*protocol.STANDARD_EVENTS, *self.greeting.events)
        for event in situation.events:
            if event.name not in known:
                raise self._expected("observe", "events.name", f"{', '.join(known)} (hello declares other names)", event.name)
        return protocol.encoded(situation)

    def _greeted(self) -> protocol.Greeting:
        line = self.ask([protocol.encoded(protocol.Hello())])[0]
        version = self._decoded(line, _Version, "hello").version
        if version != protocol.VERSION:
            raise self._expected("hello", "version", str(protocol.VERSION), str(version))
        greeting = self._decoded(line, protocol.Greeting, "hello")
        self._process.called = shown(greeting.name.encode())
        for name in self._options:
            if name not in greeting.options:
                raise self.failed(f"has the options {', '.join(greeting.options) or '(none)'}: expected one of them, got {name}")
        return greeting

    def _decoded(self, line: bytes, type_: type[Decoded], call: str) -> Decoded:
        try:
            if _depth(line) <= DEPTH_MAX:
                return msgspec.json.decode(line, type=type_)
            problem = TOO_DEEP
        except msgspec.ValidationError as error:
            problem = explained(str(error), type_)
        except (msgspec.DecodeError, UnicodeDecodeError):
            problem = f"expected one JSON object, got {shown(line) or 'an empty line'}"
        except RecursionError:
            problem = TOO_DEEP
        raise self.failed(f"sent an invalid response to `{call}`: {problem}")

    def _check(self, observation: protocol.Observation, call: str) -> None:
        """Check the rules that types do not express."""
        self._require_members(call, "voted_for", observation.voted_for)
        self._require_members(call, "leader", observation.leader)
        for peer in observation.progress:
            self._require_members(call, "progress.node", peer.node)
        first = observation.log[0].index
        for at, entry in enumerate(observation.log, first):
            if entry.index != at:
                raise self._expected(call, f"log[{at - first}].index", str(at), str(entry.index))

    def _require_members(self, call: str, field: str, number: int) -> None:
        if number > self._members:
            raise self._expected(call, field, f"at most {self._members}", str(number))

    def _expected(self, call: str, field: str, expected: str, got: str) -> InvalidInput:
        return self.failed(f"sent an invalid response to `{call}`: {field}: expected {expected}, got {shown(got.encode())}")


def _words(command: str) -> list[str]:
    try:
        words = shlex.split(command)
    except ValueError as problem:
        raise InvalidInput("node", None, f"expected a command line, got {command}: {problem}") from problem
    if not words:
        raise InvalidInput("node", None, "expected a command line, got nothing")
    return words


def _depth(line: bytes) -> int:
    """Return the nesting depth of a line of JSON, or 0 if it has too few brackets to be nested too deeply."""
    if line.count(b"{") + line.count(b"[") <= DEPTH_MAX:
        return 0
    return depth_of(msgspec.json.decode(line))
