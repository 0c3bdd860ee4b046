"""Reads what people attach to a bug report: folders, archives, `kubectl cluster-info dump` and `minikube logs`.

A bundle has the logs that matter among much else, and nobody has chosen its parts for this check. parts.py splits it, with
sections.py for a text that has many logs. check.py then checks the parts as one history, and accounts for those that cannot be
read. unrelated.py also checks alone those that share no object with the rest. Every part is recognised by its content, so the
folders of kind, must-gather and support bundles need no reader each.
"""
