"""The result of every engine.

- findings.py, gaps.py and demands.py define what engines report, and place.py where it is in the input.
- decision.py derives the verdict (verdict.py) from these, and makes the result (result.py). details/ has its other fields.
- machine.py tells the faults of the machine from errors of the input.
- features.py has what a result says about a partial implementation.
"""
