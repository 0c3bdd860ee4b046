"""Tells users what to change, and what else a failure can do.

    fixes  changes              a small change after which a limit holds
    walkthrough                 the losses that are permanent after each step of a procedure, and what avoids them
    caveats  overlaps           the sentences around the table, and the timers that allow two leaders
    hazards  election_hazards   the hazards below the table

A fix is reported only if the bounds of the changed cluster prove it.
"""
