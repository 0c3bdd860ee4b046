"""Describes a path of the failover model.

names.py keeps the names stable along the path. narration.py gives its steps as sentences, and transcript.py as data. labels.py
has a line for each next step, for stepping by hand.
"""
