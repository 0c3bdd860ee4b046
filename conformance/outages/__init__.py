"""The table of outages of `kubeproof failover`: what each failure does to a user's own control plane, and for how long.

    inputs/          the user's files, as records of processes and schedules of faults
    simulation/      those faults on impl/control_plane, for typical times and to witness an excess
    bounds/          the longest time of each outage
    advice/          what to change, and what else can happen
    drafts/          a description to complete, if the files leave too much open
    observing        what a simulation has to wait for, and the outages that follow from it
    skew  upgrades   the version skew policy, before and during an upgrade
    leadership       two leaders at once, and rollouts that are stuck
    describing       `--describe`
    objections       why a limit may not hold
    demands          what the user has named, and which rows test it
    result           the entry point

Only bounds can make a limit hold. The simulation is their oracle, so each of the two imports only the inputs. The advice imports
the inputs and the bounds. The packages failover_search and sweep_inputs read the same files for other engines.
"""
