"""Runs one test: an operator's real process against the reference cluster, with a fault at an exact point.

The two run in *lock step*. The harness holds back all requests and watch events, and releases them only when the process is
idle. That makes a run nearly repeatable, and lets a fault hit one particular write. A *replica* is one start of the operator.
An elected operator has several at a time, of which one is the leader and the others are *standbys*.

runner.py has the entry point, `Harness`, and play.py takes the steps of one test. inputs.py and surroundings.py define what it
takes, and record.py what it returns.

    control_plane/  the reference cluster that the operator talks to
    sandbox/        the process of the operator, with the files and the network of a pod
    replicas/       which replicas run, and which of them is the leader
    timing/         the lock step: who acts next, and how long the harness waits
    faults/         the faults and everyday events that apply, and how each is played
    timeline/       what has happened in the test, and what the operator has logged
"""
