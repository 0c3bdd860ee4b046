"""Checks the Run of one test of `kubeproof conform elector` against the specification `election`.

- events.py has what a Run contains, and changes.py what each of its writes does to the lock.
- steps.py translates it into steps of the specification, whose guards say what is wrong.
- progress.py finds out whether a driver becomes leader after the faults.
- hazards.py has what client-go allows too, and causes.py the mistakes behind findings.
- timeline.py puts the events before a finding into words.
- checking.py is the entry point, and joins these into an account.
"""

SYSTEM = "elector"
"""The name in the header of such a Run."""
