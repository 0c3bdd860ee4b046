"""Runs a script again up to one of its steps, and tells where each step ends (`Retaking` of explore/system.py)."""

from collections.abc import Collection, Sequence
from contextlib import suppress
from typing import Any

from kubeproof.conformance.explore.system import EndStep
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.scripted.execution import CALL, ERROR, Execution, Fault
from kubeproof.conformance.systems.kubernetes.scripted.script import Script


class _Arrived(Exception):
    """All wanted steps are taken."""


def retake_script(
    script: Script, count: int, end_step: EndStep, kinds: Collection[str] = (), faults: Sequence[Fault] = ()
) -> None:
    """Take so many steps, which include those of the setup."""
    left = count

    class Observed(Execution):
        def _record_step(self, name: str, what: Write | str, *more: Any, **named: Any) -> None:
            nonlocal left
            end_step(what.actor != "user" if isinstance(what, Write) else name in (CALL, ERROR))
            left -= 1
            if left <= 0:
                raise _Arrived
            super()._record_step(name, what, *more, **named)

    with suppress(_Arrived):
        Observed(script, Observed(script), kinds, faults)
        end_step(False)  # The last step is that the processes never become idle.
