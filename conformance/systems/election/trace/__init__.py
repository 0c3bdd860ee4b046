"""Checks the Run of one test of `kubeproof conform elector` against the specification `election`.

events.py      what a Run has, and how it is read and written
steps.py       translates it into steps of the specification, whose guards say what is wrong
progress.py    whether a candidate leads after the faults, and the times with two leaders or none
hazards.py     what client-go allows, too
causes.py      which mistake of an elector has led to a finding, and how to fix it
timeline.py    the events before a finding, in words
checking.py    the entry point, which joins these into an account
"""
