"""The inner loops of the model checker, written so that numba can compile them: arrays only, no Python objects.

They are ordinary Python, and run as such in small searches. compiling.py decides when machine code takes over.

Start with tables.py, which defines the arrays and the terms, and kernel.py, which has the entry points that compute successors.
Its general path is successors.py, rows.py and keeping.py, and its fast path is simple.py. seen.py is the set of visited states,
built on primitives.py and intrinsics.py. judging.py serves invariants, graph.py liveness, and ownership.py the distributed
search.
"""
