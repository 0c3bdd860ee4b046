"""Finds a fix for each hazard that the search of a user's files has reached, and confirms it by further searches.

remedy          a change of the user's files
workloads       the changes of a manifest that may remove a hazard
control_plane   the same for the control plane
trials          the searches with a change, within a budget of states
table           whether a change makes the table of outages worse
advice          the entry point: what is tried for which workload, and what remains
"""
