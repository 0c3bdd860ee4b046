"""The built-in sequential models of the linearizability checker, by the names that `kubeproof check --model` accepts.

Without that option, the model is inferred: it is the first one whose forms of requests fit the whole history.
"""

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


def infer_model(history: History) -> Model | None:
    """Return the first model that accepts the form of all these operations, if any."""
    for model in MODELS.values():
        if all(model.takes(operation.request, operation.answer) for operation in history):
            return model
    return None
