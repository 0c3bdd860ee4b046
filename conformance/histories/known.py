"""The models that ship."""

from __future__ import annotations

from kubeproof.conformance.histories.append_log import AppendLog
from kubeproof.conformance.histories.history import History
from kubeproof.conformance.histories.model import CasRegister, KeyValue, Model, Register
from kubeproof.conformance.histories.mutex import Mutex
from kubeproof.conformance.histories.transactions import Transactions
from kubeproof.conformance.histories.versioned_register import VersionedRegister

MODELS: dict[str, Model] = {
    "register": Register(),
    "cas-register": CasRegister(),
    "key-value": KeyValue(),
    "append-log": AppendLog(),
    "transactions": Transactions(),
    "mutex": Mutex(),
    "versioned-register": VersionedRegister(),
}


def model_for(history: History) -> Model | None:
    """The first model that takes all these operations."""
    return next((each for each in MODELS.values() if all(each.takes(one.request, one.answer) for one in history)), None)
