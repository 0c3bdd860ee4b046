"""Gives a built-in model an initial value, and finds the one with which a rejected history would be linearizable.

A history does not say what its registers held before the first write. Jepsen's models assume nil, but a test may start at 0.
"""

from copy import copy
from typing import Any

from kubeproof.conformance.histories.history import History, Operation
from kubeproof.conformance.histories.judge import judge
from kubeproof.conformance.histories.model import CasRegister, KeyValue, Model, Register
from kubeproof.conformance.histories.origins import list_observed
from kubeproof.conformance.histories.transactions import Transactions
from kubeproof.conformance.run.limits import Limits


def start_at(model: Model, history: History, value: Any) -> Model | None:
    """Return the model with this value under each key, or None if it has no such values, or cannot append to this one."""
    started = copy(model)
    if type(started) in (Register, CasRegister, KeyValue):
        started.initial = value
    elif type(started) is Transactions and (value is None or isinstance(value, tuple) or not _has_appends(history)):
        started.unwritten = value
    else:
        return None
    return started


def _has_appends(history: History) -> bool:
    return any(step[0] == "append" for operation in history for step in operation.request[1:])


def find_initial_value(model: Model, history: History, stuck: Operation, limits: Limits) -> Any:
    """Return a value that the rejected operation has observed, if the history is linearizable from it. Otherwise None."""
    if start_at(model, history, None) is None:
        return None
    for value in dict.fromkeys(item.value for item in list_observed(model, stuck) if item.value is not None):
        if (started := start_at(model, history, value)) and judge(started, history, limits).make_account().checked:
            return value
    return None
