"""Randomized tests of the reference etcd, with rules that are checked after every step.

There are four drivers: cluster.py runs whole members with Raft, server.py one server behind a scripted consensus, store.py the
key-value store alone, and transactions.py its compares. The first two share the generators (requests.py, settings.py) and the
oracles: history.py computes the state that each committed entry must produce, and clients.py checks the responses.
maintenance.py checks hashes and backups, and rules.py names all rules. extremes.py runs server.py at the ends of its ranges.
"""
