"""Turns a hazard of the failover model into an answer: what it takes, how bad it gets, and whether it heals.

paths      a path for each fault that causes it, from the edges of a finished search
durations  how long the fault of a path must last
extents    how large the harm is in a state, and the theorem that bounds it
endings    the state of a search from which the harm is hardest to end
recovery   what becomes of the harm when the components run on
answering  the answer for some paths and states
merging    one answer from those of several searches, and their order
wording    its sentences, for the terminal and both pages
"""
