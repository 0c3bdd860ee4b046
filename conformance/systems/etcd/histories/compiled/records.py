"""The slots of requests, answers and watches in their records, and the texts that have a meaning."""

from __future__ import annotations

from pathlib import Path
from typing import Any, NamedTuple

from kubeproof.conformance.run.compiling import Compiler
from kubeproof.conformance.systems.etcd.histories import operations, records, watching
from kubeproof.conformance.systems.etcd.histories.records.fields import slots

_HERE = Path(__file__).parent

compiler = Compiler(
    _HERE,
    *sorted(Path(records.__path__[0]).glob("*.py")),
    _HERE.parent / "operations.py",
    _HERE.parent / "watching.py",
    module=f"{__package__}.replay",
    work="the check of long histories, which takes about 20 s",
)
compiled: Any = compiler(_nrt=False)

OPERATION, REQUEST, ANSWER = (slots(each) for each in (operations.Operation, operations.Request, operations.Answer))
TXN, CONDITION, STEP, RANGE, PUT, DELETE, LEASE, COMPACT = (
    slots(each)
    for each in (
        operations.Txn,
        operations.Condition,
        operations.Step,
        operations.Range,
        operations.Put,
        operations.Delete,
        operations.Lease,
        operations.Compact,
    )
)
TXN_ANSWER, RESULT, PAIR, VALUE = (
    slots(each) for each in (operations.TxnAnswer, operations.Result, operations.Pair, operations.Value)
)
WATCH, WATCH_REQUEST, RESPONSE, EVENT, PREVIOUS = (
    slots(each) for each in (watching.Watch, watching.WatchRequest, watching.Response, watching.Event, watching.Previous)
)


class Words(NamedTuple):
    """The numbers of the texts that have a meaning."""

    put: int
    delete: int
    range: int
    defragment: int
    end: int
    """The end of a range with all keys from its first one on."""
