"""The client side of the node protocol, by which kubeproof drives a third-party Raft program (docs/exploring-nodes.md).

A `Conversation` starts the program, checks its version and options, encodes calls and decodes responses. The program is the
user's code, so every response is validated, and a mistake becomes a one-line error that names the call and the field. `process`
does the I/O underneath, and `child` decides which calls to make.
"""

import shlex
from collections.abc import Mapping, Sequence

import msgspec

from kubeproof.conformance.nodes import protocol
from kubeproof.conformance.nodes.process import Process, format_line
from kubeproof.conformance.run.reading.ndjson import explain_validation_error, measure_nesting
from kubeproof.conformance.run.results.result import InvalidInput

OBSERVE = protocol.encode_canonically(protocol.Observe())

DEPTH_MAX = 100
TOO_DEEP = f"expected at most {DEPTH_MAX} objects and arrays inside each other"


class _Version(msgspec.Struct):
    """The field that the response to `hello` has in every version of the protocol."""

    version: int


class Conversation:
    """A conversation with a node, which begins with `hello`. Every error is InvalidInput. The caller must call `end`."""

    def __init__(self, command: str, members: int, options: Mapping[str, protocol.Option], answer_s: float) -> None:
        self._members = members
        self._options = dict(options)
        self._process = Process(_split_command(command), command, answer_s)
        try:
            self.greeting = self._greet()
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

    def exchange(self, calls: Sequence[bytes]) -> list[bytes]:
        """Send calls without waiting in between, and return the response to each."""
        return self._process.exchange(calls)

    def build_error(self, problem: str) -> InvalidInput:
        """Make the error for an invalid response."""
        return self._process.build_error(problem)

    # ---- calls

    def encode_init(self, number: int) -> bytes:
        """Make the call that starts this node for the first time."""
        return protocol.encode_canonically(protocol.Init(number, self._members, self._options))

    def encode_restore(self, number: int, state: object) -> bytes:
        """Make the call that restores a state, as returned by `observe`."""
        return protocol.encode_canonically(protocol.Restore(number, self._members, self._options, state))

    # ---- responses

    def check_init_response(self, line: bytes) -> None:
        """Check the response to `encode_init`."""
        self.decode(line, protocol.Begun, "init")

    def decode_restore_response(self, line: bytes) -> bool:
        """Decode the response to `encode_restore`: whether the node has restored the state."""
        return self.decode(line, protocol.Restored, "restore").restored

    def decode_step_response(self, line: bytes) -> protocol.Stepped:
        """Decode the response to `step`."""
        stepped = self.decode(line, protocol.Stepped, "step")
        for message in stepped.sends:
            self._require_members("step", "sends.to", message.to)
        for observation in stepped.between:
            self.check_observation(observation, "step")
        return stepped

    def decode_observation(self, line: bytes) -> bytes:
        """Decode the response to `observe`. Returns it in canonical JSON."""
        situation = self.decode(line, protocol.Situation, "observe")
        self.check_observation(situation, "observe")
        known = (*protocol.STANDARD_EVENTS, *self.greeting.events)
        for event in situation.events:
            if event.name not in known:
                raise self._explain_wrong_field(
                    "observe", "events.name", f"{', '.join(known)} (hello declares other names)", event.name
                )
        return protocol.encode_canonically(situation)

    def _greet(self) -> protocol.Greeting:
        line = self.exchange([protocol.encode_canonically(protocol.Hello())])[0]
        version = self.decode(line, _Version, "hello").version
        if version != protocol.VERSION:
            raise self._explain_wrong_field("hello", "version", str(protocol.VERSION), str(version))
        greeting = self.decode(line, protocol.Greeting, "hello")
        self._process.called = format_line(greeting.name.encode())
        for name in self._options:
            if name not in greeting.options:
                raise self.build_error(
                    f"has the options {', '.join(greeting.options) or '(none)'}: expected one of them, got {name}"
                )
        return greeting

    def decode[Decoded](self, line: bytes, type_: type[Decoded], call: str) -> Decoded:
        """Decode the response to a call."""
        try:
            if _measure_depth(line) <= DEPTH_MAX:
                return msgspec.json.decode(line, type=type_)
            problem = TOO_DEEP
        except msgspec.ValidationError as error:
            problem = explain_validation_error(str(error), type_)
        except msgspec.DecodeError, UnicodeDecodeError:
            problem = f"expected one JSON object, got {format_line(line) or 'an empty line'}"
        except RecursionError:
            problem = TOO_DEEP
        raise self.build_error(f"sent an invalid response to `{call}`: {problem}")

    def check_observation(self, observation: protocol.Observation, call: str) -> None:
        """Check the rules that types do not express."""
        self._require_members(call, "voted_for", observation.voted_for)
        self._require_members(call, "leader", observation.leader)
        for peer in observation.progress:
            self._require_members(call, "progress.node", peer.node)
        first = observation.log[0].index
        for at, entry in enumerate(observation.log, first):
            if entry.index != at:
                raise self._explain_wrong_field(call, f"log[{at - first}].index", str(at), str(entry.index))

    def _require_members(self, call: str, field: str, number: int) -> None:
        if number > self._members:
            raise self._explain_wrong_field(call, field, f"at most {self._members}", str(number))

    def _explain_wrong_field(self, call: str, field: str, expected: str, got: str) -> InvalidInput:
        return self.build_error(
            f"sent an invalid response to `{call}`: {field}: expected {expected}, got {format_line(got.encode())}"
        )


def _split_command(command: str) -> list[str]:
    try:
        words = shlex.split(command)
    except ValueError as problem:
        raise InvalidInput("node", None, f"expected a command line, got {command}: {problem}") from problem
    if not words:
        raise InvalidInput("node", None, "expected a command line, got nothing")
    return words


def _measure_depth(line: bytes) -> int:
    """Return the nesting depth of a line of JSON, or 0 if it has too few brackets to be nested too deeply."""
    if line.count(b"{") + line.count(b"[") <= DEPTH_MAX:
        return 0
    return measure_nesting(msgspec.json.decode(line))
