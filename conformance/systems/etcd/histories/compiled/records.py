"""The field offsets with which compiled code reads a parsed history of etcd.

numba cannot use the Python objects of ../operations.py and ../watching.py. So ../records stores each as a *record*: consecutive
integers in one large array, `assign_slots`. A reference to a record is its index, and 0 means None. Strings are interned as
numbers.

    operation.request.txn    is    slots[slots[operation + OPERATION.request] + REQUEST.txn]

Lists are linked, and `slots[operation]` is the next operation. This module also sets up the compiler for this folder.
"""

from pathlib import Path
from typing import Any, NamedTuple

from kubeproof.conformance.run.disk.compiling import Compiler
from kubeproof.conformance.systems.etcd.histories import operations, records, watching
from kubeproof.conformance.systems.etcd.histories.records.fields import assign_slots

_HERE = Path(__file__).parent

compiler = Compiler(
    _HERE,
    *sorted(Path(records.__path__[0]).glob("*.py")),
    _HERE.parent / "operations.py",
    _HERE.parent / "watching.py",
    module=f"{__package__}.replay",
    work="the check of long histories, which takes about 20 s",
)
compiled: Any = compiler(_nrt=False, no_cfunc_wrapper=True)
subroutine: Any = compiler(_nrt=False, no_cfunc_wrapper=True, no_cpython_wrapper=True)
"""Only compiled code may call such a function. It lacks the wrapper for Python, which takes long to compile."""

OPERATION = assign_slots(operations.Operation)
REQUEST = assign_slots(operations.Request)
TXN = assign_slots(operations.Txn)
CONDITION = assign_slots(operations.Condition)
STEP = assign_slots(operations.Step)
RANGE = assign_slots(operations.Range)
PUT = assign_slots(operations.Put)
DELETE = assign_slots(operations.Delete)
LEASE = assign_slots(operations.Lease)
COMPACT = assign_slots(operations.Compact)

ANSWER = assign_slots(operations.Answer)
TXN_ANSWER = assign_slots(operations.TxnAnswer)
RESULT = assign_slots(operations.Result)
PAIR = assign_slots(operations.Pair)
VALUE = assign_slots(operations.Value)

WATCH = assign_slots(watching.Watch)
WATCH_REQUEST = assign_slots(watching.WatchRequest)
RESPONSE = assign_slots(watching.Response)
EVENT = assign_slots(watching.Event)
PREVIOUS = assign_slots(watching.Previous)


class KnownStrings(NamedTuple):
    """The numbers of the interned strings that compiled code compares with, such as the types of operations."""

    put: int
    delete: int
    range: int
    defragment: int
    end: int
    """The end of a range with all keys from its first one on."""
