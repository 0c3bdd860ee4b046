"""The result of every engine.

Engines report findings.py, gaps.py and demands.py, each with its place.py. From these, decision.py derives the verdict.py of a
result.py, whose other fields are its details/. machine.py tells the faults of the machine from errors of the input, and
features.py has what a result says about a partial implementation.
"""
