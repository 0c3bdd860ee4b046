"""Checks that the explored implementation refines a specification: each of its steps is one that the specification allows.

The specifications in models/ are proven for any size, but are not the code that runs. A *refinement mapping* translates the
states and steps of an explored model into their terms. Each step must then be a sequence of the specification's actions, or a
*stutter*, which changes nothing that it mentions. So the proven invariants apply to the code, within the explored bounds.

- maps.py defines mappings, which each system supplies. conformance/scenarios applies them to explorations.
- judge.py checks one step of one component. scope.py and once.py serve its caches.
- guards.py finds the guards that the checked steps have put to the test.
- whole.py handles mappings of whole global states.
- goals.py and mapped_graph.py check the liveness theorems, which refinement does not carry over.
"""
