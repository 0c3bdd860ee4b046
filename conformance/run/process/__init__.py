"""The process in which kubeproof runs.

- interruption.py, children.py and orphans.py end it together with all that it has started.
- fault_commands.py runs the commands with which a user causes faults.
- collector.py throttles the garbage collector.
- platforms.py and extras.py say what an installation lacks, and internal_errors.py reports our own bugs.
"""
