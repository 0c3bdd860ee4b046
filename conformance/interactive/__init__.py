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
documented   the hazards of the manual, each with a path to it
"""
