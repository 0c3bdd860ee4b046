"""Connects a command's limits of time and memory to the provers and searches of models/, which import nothing of ours."""

from contextlib import AbstractContextManager
from typing import NoReturn

from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.gaps import Limit
from kubeproof.models.logic.deadline import BACKSTOP_S, limit_time


def apply_limits(limits: Limits) -> AbstractContextManager[None]:
    """Let the inner loops and the solver's queries within the block raise LimitReached."""

    def count_down() -> float:
        limits.check()
        return limits.check_time()

    return limit_time(count_down, _report_stall)


def _report_stall() -> NoReturn:
    raise LimitReached(f"the solver has not finished a query within {BACKSTOP_S:g} s", Limit.TIME)
