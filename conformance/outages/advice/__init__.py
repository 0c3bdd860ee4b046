"""Tells users what to change, and what else a failure can do.

    fixes  changes  locating    a small change after which a limit holds, and the line to edit
    worsening                   whether such a change makes another outage too long, or adds a lasting hazard
    serving                     how soon a server that does not serve has to be stopped
    walkthrough                 the losses that are permanent after each step of a procedure, and what avoids them
    severity  accepted          which outages are only hazards, and which rows an entry of `accept` covers
    effects                     the lasting effects that have no column, such as nodes without the API
    caveats                     the other effects of a failure, and the assumptions
    concerns  overlaps          what is wrong before any failure, and the timers that allow two leaders
    hazards  election_hazards   the hazards below the table

A fix is reported only if the bounds of the changed cluster prove it.
"""
