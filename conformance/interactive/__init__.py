"""Steps through a model by hand: `--interactive`, and `kubeproof.step` in Python.

stepper      a position in a model, with all that one can do from it
screen       what a position shows, as data
views        the picture of a state, as data
choices      the next steps in words
search       the shortest way from a position to a goal
documented   the hazards of the manual, each with a path to it
"""
