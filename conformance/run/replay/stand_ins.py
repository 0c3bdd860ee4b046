"""Repeats a Run of the former mix (former_mix.py) in the real releases that stand in for it."""

from collections.abc import Callable, Iterator
from itertools import tee

from kubeproof.conformance.run.replay.difference import ReplayMismatch
from kubeproof.conformance.run.replay.former_mix import is_of_mix
from kubeproof.conformance.run.run import Event, Header, RunReader
from kubeproof.conformance.run.text.english import shortened
from kubeproof.impl.release import DEFAULT_RELEASE, Release

STAND_INS = (DEFAULT_RELEASE, Release.V1_34)
"""The mix had the API server and the scheduler of the first, and the controllers of the second."""
type Repeat[Outcome] = Callable[[RunReader[Event], Release | None], Outcome]
"""Repeats a Run in the given stand-in. That is None unless the Run is of the mix."""


def try_stand_ins[Outcome](
    path: str, blocks: Iterator[bytes], repeat: Repeat[Outcome], is_of_kubernetes: Callable[[Header], bool]
) -> Outcome:
    """Repeat a Run. If it is of the mix, the stand-ins try that in turn, until one takes all its steps.

    Otherwise it raises the ReplayMismatch of the one that got furthest, with the step and the reason.
    """
    copies = [*tee(blocks, len(STAND_INS) + 1)]
    stored = RunReader[Event](path, Event, copies.pop())
    if not (is_of_kubernetes(stored.header) and is_of_mix(stored.header.options)):
        copies.clear()  # They would keep all of a long Run in memory.
        return repeat(stored, None)
    mismatches = []
    for copy, release in zip(copies, STAND_INS, strict=True):
        try:
            return repeat(RunReader[Event](path, Event, copy), release)
        except ReplayMismatch as mismatch:
            mismatches.append(mismatch)
    furthest = max(mismatches, key=lambda mismatch: mismatch.line)
    furthest.add_reason(_explain(stored, furthest.line))
    raise furthest


def _explain(run: RunReader[Event], line: int) -> str:
    arguments = next((event.args for number, event in run.numbered() if number == line), None) or {}
    step = f'its step "{shortened(str(arguments["sentence"]))}"' if "sentence" in arguments else "it from here on"
    first, second = STAND_INS
    return f"this Run was saved for a former mix of releases, and neither Kubernetes {first} nor {second} repeats {step}"
