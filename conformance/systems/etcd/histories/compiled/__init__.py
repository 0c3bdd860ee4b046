"""A fast filter for very long histories of etcd: loops over arrays (../records), compiled by numba.

They repeat the checks of the Python modules one folder up, but only to confirm what is correct. All that they cannot confirm is
a *doubt*, which those modules then decide and explain (../excerpt).

confirm.py is the entry point. It sorts the operations (order.py), replays them (replay.py, transactions.py) on a store of
arrays (store.py), and checks the watches (watches.py, causality.py). selection.py finds the records for an excerpt. Read
records.py first: it explains how these loops access the data.
"""
