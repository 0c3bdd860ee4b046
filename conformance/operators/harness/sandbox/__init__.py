"""Runs the process of an operator in an imitation of its pod.

- process.py starts and ends it, and last_error.py reads why it has failed. activity.py and load.py measure whether it is idle.
- pod.py and namespaces.py give it private files and a private network. environment.py and variables.py give it its variables.
- container.py, volumes.py and certificates.py give it what the operator's own manifests specify.
- network.py connects it to the user's stubs.py, with the DNS of names.py and the table of routes.py.
"""
