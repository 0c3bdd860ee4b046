"""Plays a schedule of faults on impl/control_plane, for typical times and as the oracle of the bounds.

    simulation          the entry point: one run, and what it observes
    plane               the processes, and the injection of faults
    serving             requests that hang or fail, and members without peers
    lifecycle           the exit of an API server, and the replicas that lead or are ready
    distributions       what k3s and Talos do when a process ends
    steps  members      maintenance, on the members of the simulated Raft
    addresses  idling   the processes that impl/control_plane lacks, and cheaper ones

It shares no formula with the bounds. Its caller uses them only to choose a `Goal`.
"""
