"""The process in which kubeproof runs.

- interruption.py, children.py and orphans.py end it together with all that it has started.
- program_output.py captures what a foreign program prints.
- fault_commands.py runs the commands with which a user causes faults.
- collector.py throttles the garbage collector.
- platforms.py and extras.py say what an installation lacks, and internal_errors.py reports our own bugs.
"""
