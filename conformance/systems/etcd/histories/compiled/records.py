"""The field offsets with which compiled code reads a parsed history of etcd.

numba cannot use the Python objects of ../operations.py and ../watching.py. So ../records stores each as a *record*: consecutive
integers in one large array, `slots`. A reference to a record is its index, and 0 means None. Strings are interned as numbers.

    operation.request.txn    is    slots[slots[operation + OPERATION.request] + REQUEST.txn]

Lists are linked, and `slots[operation]` is the next operation. This module also sets up the compiler for this folder.
"""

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

OPERATION = slots(operations.Operation)
REQUEST = slots(operations.Request)
TXN = slots(operations.Txn)
CONDITION = slots(operations.Condition)
STEP = slots(operations.Step)
RANGE = slots(operations.Range)
PUT = slots(operations.Put)
DELETE = slots(operations.Delete)
LEASE = slots(operations.Lease)
COMPACT = slots(operations.Compact)

ANSWER = slots(operations.Answer)
TXN_ANSWER = slots(operations.TxnAnswer)
RESULT = slots(operations.Result)
PAIR = slots(operations.Pair)
VALUE = slots(operations.Value)

WATCH = slots(watching.Watch)
WATCH_REQUEST = slots(watching.WatchRequest)
RESPONSE = slots(watching.Response)
EVENT = slots(watching.Event)
PREVIOUS = slots(watching.Previous)


class Words(NamedTuple):
    """The numbers of the interned strings that compiled code compares with, such as the types of operations."""

    put: int
    delete: int
    range: int
    defragment: int
    end: int
    """The end of a range with all keys from its first one on."""
