"""Finds a run that explains a trace, or shows that there is none.

deciding.py alternates between the search of depth_first.py and Z3 in solving.py. The rest omits work: symmetry.py equivalent
arguments, reductions.py orders of events, and stubborn.py hidden steps, the last two by the footprints of footprints.py.
projection.py rejects a trace by one of its logs.
"""
