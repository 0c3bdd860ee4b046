"""Says why a trace is rejected: obstacles.py for one step in one state, and rejection.py for the furthest runs of a search.

wording.py says the same in the words of a real system.
"""
