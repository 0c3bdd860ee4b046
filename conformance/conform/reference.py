"""The reference's controllers or scheduler in the place of a real component, so that both can be given the same faults."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from kubeproof.conformance.operators.harness.in_process import REFERENCE, STALE_LISTS
from kubeproof.conformance.operators.harness.replacement import find_node_flags


def reference_command(replaces: Sequence[str], stale_lists: Collection[str] = (), command: Sequence[str] = ()) -> tuple[str, ...]:
    """Return the command that runs what a plan `replaces`, with the timers that the real `command` gives its node controller.

    Like all components since 1.35 it starts each informer with a consistent watch. The scheduler of 1.34 lists with
    resourceVersion=0 instead. With the `stale_lists` of its record the reference does so, too, and can get a stale restart.
    """
    flags = [f"{flag}={value}" for flag, value in find_node_flags(command).items()]
    if stale_lists:
        flags.append(STALE_LISTS + ",".join(sorted(stale_lists)))
    return REFERENCE, *replaces, *flags
