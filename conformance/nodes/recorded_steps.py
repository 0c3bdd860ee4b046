"""Replays recorded steps of go.etcd.io/raft on impl/raft, so that `kubeproof verify` compares the two without a Go compiler.

tools/raft_steps.py records what happened to single members of the real library. A file has a `Header`, and then one `Step` on
each line: an event or message, and a digest of the state and messages that resulted. The reference must produce the same
digests. They keep the files small, but do not say what differs; `kubeproof compare` does.
"""

from __future__ import annotations

import gzip
import re
import time
from pathlib import Path
from typing import Any
from zlib import crc32

from msgspec import Raw, Struct, json

from kubeproof.conformance.explore import system
from kubeproof.conformance.nodes.encoding import convert_event, decode_message, encode_message
from kubeproof.conformance.nodes.outcome import Cause, Outcome, Reached, encode_reference_outcome
from kubeproof.conformance.run.decision import Account, decide
from kubeproof.conformance.run.details.check import CheckDetails
from kubeproof.conformance.run.findings import Finding
from kubeproof.conformance.run.gaps import Gap, GapKind
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.verdict import Result, Verdict
from kubeproof.conformance.systems.raft.model.client import READ, Ask
from kubeproof.conformance.systems.raft.model.member import Members
from kubeproof.conformance.systems.raft.model.setup import Setup
from kubeproof.impl.raft.types import Message

SAME_STEPS = "same_steps"
INIT = "init"
KNOWN_DIFFERENCE = re.compile(rb'"applying_size":\d+,')
"""The entry of a rejected membership change has another size in the library (docs/comparing.md)."""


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


def digest(outcome: Outcome) -> int:
    """Hash a member's whole state and its messages to 16 bits, which miss one in 65,536 differences."""
    if not isinstance(outcome, Reached):
        return 0
    return crc32(KNOWN_DIFFERENCE.sub(b"", outcome.told) + json.encode(outcome.sends)) & 0xFFFF


def replay_steps(path: Path, limits: Limits) -> Result:
    """Check that the reference reaches the recorded state in each step, and sends the recorded messages."""
    started = time.perf_counter()
    first, *lines = gzip.decompress(path.read_bytes()).splitlines()
    header = json.decode(first, type=Header)
    if not lines:
        return Result(str(path), "check", Verdict.INVALID, message="expected at least one step, got only the header")
    account = Account([SAME_STEPS])
    try:
        if difference := _find_first_difference(Members(Setup(**header.setup)), lines, limits):
            message = f"{difference} than in {header.library}; `kubeproof compare` names the fields"
            account.findings.append(Finding(SAME_STEPS, message))
    except LimitReached as limit:
        account.gaps.append(Gap(GapKind.LIMIT, str(limit)))
    decision = decide(account)
    message = decision.explain() or f"the reference takes {len(lines):,} steps as {header.library} does"
    details = CheckDetails(events=len(lines))
    return decision.make_result(str(path), "check", details, message=message, seconds=time.perf_counter() - started)


def _find_first_difference(members: Members, lines: list[bytes], limits: Limits) -> str:
    initial = members.initial()
    number = 0
    state = None
    for line, text in enumerate(lines, 2):
        recorded = json.decode(text, type=Step)
        if recorded.event == INIT:
            limits.check()
            number = int(recorded.argument or 0)
            step: system.Step | None = system.Step(initial[number - 1])
        else:
            step = _take(members, number - 1, state, recorded)
        if step is None or digest(encode_reference_outcome(members, number, step)) != recorded.digest:
            cause = recorded.event or decode_message(bytes(recorded.message).decode()).type.name
            return f"line {line}: {cause} has another effect on member {number} in the reference"
        state = step.state
    return ""


def _take(members: Members, component: int, state: system.Local, recorded: Step) -> system.Step | None:
    if not recorded.event:
        return members.receive(component, state, system.Message(component, decode_message(bytes(recorded.message).decode())))
    if recorded.event == READ:
        return members.receive(component, state, system.Message(component, Ask(int(recorded.argument or 0), again=True)))
    offered = (candidate for candidate in members.events(component, state) if candidate.name == recorded.event)
    event = next((candidate for candidate in offered if convert_event(candidate).argument == recorded.argument), None)
    return event and members.step(component, state, event)
