"""An explicit-state model checker: it visits every reachable state of a small distributed system and checks properties in each.

This is the engine of `kubeproof explore`. It knows no particular system. A *model* (system.py) consists of components that
exchange messages. A *local state* is the state of one component, and a *local step* is its reaction to one event or message. A
*global state* has all local states, the messages in flight, and the remaining *budgets*, such as "at most two crashes". Local
steps are pure, so Python computes each one once, and compiled loops combine the cached results into millions of global states.

- Semantics: system.py is the interface for authors of models, and plain.py defines what a model means. Read these first.
- Breadth-first search: explorer.py drives the threads of worker.py, which run the loops of compiled/. A global state is a *row*
  of integer ids. frontier.py is the queue, seen.py the set of visited states, and judge.py checks the invariants.
- Cache of local steps: local_steps.py has the tables, numbering.py and budgets.py assign the ids, and learner.py and asking.py
  compute missing entries.
- Results: counterexample.py and graph.py reconstruct paths. liveness.py, fairness.py and fair_graph.py check liveness.
- Other searches: walks.py (random), whole.py (a single component), and distributed/ (several machines).
  A large search of whole.py continues on integers, in column_expansion.py, columns.py and rows.py.
- Persistence: checkpoint.py and known_steps.py, both through saving.py.
"""
