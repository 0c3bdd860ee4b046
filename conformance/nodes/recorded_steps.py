"""Replays recorded steps of go.etcd.io/raft on impl/raft, so that `kubeproof verify` compares the two without a Go compiler.

tools/raft_steps.py records what happened to single members of the real library. A file has a `Header`, and then one `Step` on
each line: an event or message, and a digest of the state and messages that resulted. The reference must produce the same
digests. They keep the files small, but do not say what differs; `kubeproof compare` does.
"""

import gzip
import re
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from zlib import crc32

from msgspec import Raw, Struct, json

from kubeproof.conformance.explore import system
from kubeproof.conformance.nodes.encoding import convert_event, decode_message, encode_message
from kubeproof.conformance.nodes.outcome import Cause, Outcome, Reached, encode_reference_outcome
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.raft.model.client import READ, Ask
from kubeproof.conformance.systems.raft.model.member import Members
from kubeproof.conformance.systems.raft.model.setup import Setup
from kubeproof.impl.raft.types import Message

SAME_STEPS = "same_steps"
INIT = "init"
KNOWN_DIFFERENCE = re.compile(rb'"applying_size":\d+,')
"""The entry of a rejected membership change has another size in the library (docs/exploring-nodes.md)."""


class Header(Struct):
    """The library that has taken the steps, and the fields of its Setup."""

    library: str
    setup: dict[str, Any]


class Step(Struct, omit_defaults=True):
    """An event or a message, and the digest of its outcome in the library. The event `init` starts the member in its argument."""

    event: str = ""
    argument: int | str | None = None
    message: Raw = Raw()
    digest: int = 0

    @classmethod
    def of(cls, cause: Cause, outcome: Outcome) -> Step:
        """Return the line for a cause and its outcome."""
        if isinstance(cause, system.Message) and isinstance(cause.body, Message):
            return cls(message=Raw(encode_message(cause.body).encode()), digest=digest(outcome))
        event = convert_event(cause)
        assert event.argument is None or isinstance(event.argument, int | str)
        return cls(event.name, event.argument, digest=digest(outcome))


class StepDiffers(Exception):
    """The reference does not reproduce a recorded step."""


def digest(outcome: Outcome) -> int:
    """Hash a member's whole state and its messages to 16 bits, which miss one in 65,536 differences."""
    if not isinstance(outcome, Reached):
        return 0
    return crc32(KNOWN_DIFFERENCE.sub(b"", outcome.told) + json.encode(outcome.sends)) & 0xFFFF


def replay_steps(path: Path, limits: Limits) -> Result:
    """Check that the reference reaches the recorded state in each step, and sends the recorded messages."""
    started = time.perf_counter()
    header, lines = read_steps(path)
    if not lines:
        return Result(str(path), "check", Verdict.INVALID, message="expected at least one step, got only the header")
    account = Account([SAME_STEPS])
    try:
        for _ in take_steps(header, lines, limits):
            pass
    except StepDiffers as difference:
        account.findings.append(Finding(SAME_STEPS, str(difference)))
    except LimitReached as limit:
        account.gaps.append(limit.make_gap())
    decision = decide(account)
    message = decision.explain() or f"the reference takes {len(lines):,} steps as {header.library} does"
    details = CheckDetails(events=len(lines))
    return decision.make_result(str(path), "check", details, message=message, seconds=time.perf_counter() - started)


def read_steps(path: Path) -> tuple[Header, list[bytes]]:
    """Return the header of a recording, and its other lines."""
    first, *lines = gzip.decompress(path.read_bytes()).splitlines()
    return json.decode(first, type=Header), lines


def take_steps(header: Header, lines: list[bytes], limits: Limits) -> Iterator[tuple[int, system.Transition]]:
    """Yield each step as the reference takes it, with the number of its line. Raises StepDiffers and LimitReached."""
    members = Members(Setup(**header.setup))
    initial = members.initial()
    number = 0
    state = None
    for line, text in enumerate(lines, 2):
        recorded = json.decode(text, type=Step)
        if recorded.event == INIT:
            limits.check()
            number = int(recorded.argument or 0)
            cause = None
            step: system.Step | None = system.Step(initial[number - 1])
        else:
            cause = _find_cause(members, number - 1, state, recorded)
            step = cause and take_step(members, number - 1, state, cause)
        if step is None or digest(encode_reference_outcome(members, number, step)) != recorded.digest:
            name = recorded.event or decode_message(bytes(recorded.message).decode()).type.name
            difference = f"{name} has another effect on member {number} in the reference than in {header.library}"
            raise StepDiffers(f"line {line}: {difference}; `kubeproof compare` names the fields")
        if cause is not None:
            yield line, (number - 1, state, cause, step)
        state = step.state


def take_step(members: Members, component: int, state: system.Local, cause: Cause) -> system.Step | None:
    """Apply an event or a message to a member of the reference."""
    if isinstance(cause, system.Event):
        return members.step(component, state, cause)
    return members.receive(component, state, cause)


def _find_cause(members: Members, component: int, state: system.Local, recorded: Step) -> Cause | None:
    if not recorded.event:
        return system.Message(component, decode_message(bytes(recorded.message).decode()))
    if recorded.event == READ:
        return system.Message(component, Ask(int(recorded.argument or 0), again=True))
    offered = (candidate for candidate in members.events(component, state) if candidate.name == recorded.event)
    return next((candidate for candidate in offered if convert_event(candidate).argument == recorded.argument), None)
