"""Admission that users configure with objects: webhooks and policies. `plugins.py` has the order in which they are called."""
