"""A general linearizability checker for client histories, in the manner of Knossos and porcupine.

A history (history.py) is *linearizable* if its concurrent operations can be put in one order that respects real time, and in
which a sequential model of the shared object (model.py) gives the recorded responses. `kubeproof check` uses this for the
histories of Jepsen tests (systems/jepsen).

judge.py is the entry point. frontier.py searches for an order, witness.py confirms it independently, and explain.py minimizes a
violation. contradictable.py detects a vacuous pass. known.py lists the built-in models.
"""

from kubeproof.conformance.histories.history import NEVER, UNKNOWN, History, Operation
from kubeproof.conformance.histories.judge import Linearizability, judge
from kubeproof.conformance.histories.model import REJECTED, Model

__all__ = ["NEVER", "REJECTED", "UNKNOWN", "History", "Linearizability", "Model", "Operation", "judge"]
