"""Keeps the tiers of the tests true to their cost: `make tiers`.

`make test` and `make ci` write the seconds of their cases (plugin.py), and say how these differ from tests/long.tsv (review.py).
table.py updates that table from them, and groups.py uses it to divide the tests among the workers.
"""
