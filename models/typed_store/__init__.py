"""The typed store: a language in which a user describes a controller, and not its environment.

A design declares kinds of objects, the controller's decisions, and properties. Names, UIDs, conflicts, finalizers, garbage
collection, stale caches, delayed requests and any number of leaders are supplied.

The whole state is the set of versions that were ever stored, and which of them is the latest of its object. A cache that may go
back holds any past version or nothing, so a guard over cached objects stays true once it is true. A decision and the delayed
arrival of its request are therefore one step, and processes, caches and requests need no state. This holds only for controllers
that remember nothing from one reconcile to the next. ../environment is for the others.

- design.py, kinds.py and reconcile.py are what a user calls. terms.py and decisions.py are the plain data that results.
  conformance/proofs/recording refuses Python that this data would not describe.
- concrete.py evaluates that data on concrete objects, and replay.py executes it. Read that for what a design means.
- verification.py decides the properties, with search/ and proof/. story.py tells a counterexample, and remedies.py tests fixes.
  simplification.py looks for a plainer counterexample, such as one that needs no second process (processes.py).
- convergence/ decides the goals, and whether the design stops writing.
- promptness.py takes the faults out of a design, which tells whether a violation is only a hazard.
- vacuity.py finds the properties that could not have failed.
- favours.py repeats a proof without the defaults that are kinder than a cluster. scopes.py knows which owners count.
- overtaking.py repeats a proof with a race of kube-apiserver that the store lacks, and assumptions.py names what remains assumed.

tests/models/typed_store/soundness.py proves that this store has each run of ../api.py and of ../environment.
"""

from kubeproof.models.typed_store.design import Design
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.reconcile import Reconcile
from kubeproof.models.typed_store.terms import Name

__all__ = ["Design", "Kind", "Name", "Reconcile"]
