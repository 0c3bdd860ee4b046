"""Steps through a model by hand: `--interactive`, and `kubeproof.step` in Python.

stepper      a position in a model, with all that one can do from it
address      its path as a short text
runs         opens a stored Run as a position
screen       what a position shows, as data
views        the picture of a state, as data
presenter    steps and states in words and views; `failover` has those of that model
choices      the next steps, told apart and in groups
goals        hazards and properties; `conditions` evaluates CEL
search       the shortest path to a goal, through the states of `spaces`
absence      a faster search that shows that a failover has no such path
documented   the hazards of the manual, each with a path to it

If users step through a system by hand and save the path, they get a Run like a counterexample of that system, except for two
options:

- `way`: A string such as `24.13.1.8`. Each number is the index of a move among those that the model has without the bounds of a
  search; for a failover, these include all kinds of fault. A number with the prefix `s` is the index of a move in the
  scenario's own, bounded model.
- `forbid`: The hazard or invariant that is violated at the end of the path. `replay` then requires that violation. Without this
  option, the path need not violate anything.

The sizes and options in the header are those of the scenario, although the path may exceed them. Later versions of kubeproof
keep the order of the moves, so a saved path stays valid.
"""
