"""The process in which kubeproof runs.

interruption.py, children.py and orphans.py end it together with all that it has started, such as the user's fault_commands.py.
collector.py throttles the garbage collector. platforms.py and extras.py say what an installation lacks, and internal_errors.py
reports our own bugs.
"""
