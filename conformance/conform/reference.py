"""Configures the reference as the twin of a real controller manager or scheduler, for `kubeproof conform`.

tester.py repeats each test on the reference, under the same faults, and compares the two. For a fair comparison, the twin runs
the same controllers, with the same timers, the same kind of initial list and the nearest release. The result is a
pseudo-command, which the harness runs in its own process (operators/harness/control_plane/in_process.py).
"""

from collections.abc import Collection, Sequence

from kubeproof.conformance.operators.harness.control_plane.in_process import RELEASE, STALE_LISTS
from kubeproof.conformance.operators.harness.control_plane.replacement import find_timer_flags, read_flags
from kubeproof.conformance.operators.harness.inputs import REFERENCE
from kubeproof.impl.release import DEFAULT_RELEASE, Release


def make_reference_command(
    replaces: Sequence[str], stale_lists: Collection[str] = (), command: Sequence[str] = (), release: Release = DEFAULT_RELEASE
) -> tuple[str, ...]:
    """Return the command that runs what a plan `replaces`, with the timers that the real `command` gives its controllers.

    It starts each informer with a consistent watch, except for the `stale_lists`: the resources that the real component has
    listed with resourceVersion=0. That depends on its feature gates as well as on its release, so its record decides.
    """
    flags = [f"{flag}={value}" for flag, value in find_timer_flags(command).items()]
    if stale_lists:
        flags.append(STALE_LISTS + ",".join(sorted(stale_lists)))
    return REFERENCE, *replaces, *flags, RELEASE + release


def is_modelled(release: Release, version: str | None, command: Sequence[str]) -> bool:
    """Whether a component has logged the version of a release, and emulates no other. For its other flags, see flags.py."""
    return (version or "").startswith(f"v{release}.") and "--emulated-version" not in read_flags(command)
