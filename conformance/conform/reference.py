"""The reference's controllers or scheduler in the place of a real component, so that both can be given the same faults."""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence

from kubeproof.conformance.operators.harness.in_process import AWAITS_OWN_WRITES, REFERENCE, STALE_LISTS
from kubeproof.conformance.operators.harness.replacement import find_node_flags


def reference_command(
    replaces: Sequence[str], stale_lists: Collection[str] = (), command: Sequence[str] = (), version: str | None = None
) -> tuple[str, ...]:
    """Return the command that runs what a plan `replaces`, with the timers that the real `command` gives its node controller.

    Like all components since 1.35 it starts each informer with a consistent watch. The scheduler of 1.34 lists with
    resourceVersion=0 instead. With the `stale_lists` of its record the reference does so, too, and can get a stale restart.
    From `version` 1.36 on, controllers wait until their caches have their own writes (StaleControllerConsistency).
    """
    flags = [f"{flag}={value}" for flag, value in find_node_flags(command).items()]
    if stale_lists:
        flags.append(STALE_LISTS + ",".join(sorted(stale_lists)))
    minor = re.match(r"v1\.(\d+)", version or "")
    if minor and int(minor[1]) >= 36:
        flags.append(AWAITS_OWN_WRITES)
    return REFERENCE, *replaces, *flags
