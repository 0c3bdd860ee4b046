"""Randomized tests of the reference's leader election, with rules that are checked after every step.

electors.py drives the model of client-go's LeaderElector (impl/election) with random options. candidates.py drives the
candidate that control-plane components use, at the level of HTTP requests. Both share the Lease and the oracle of lease.py, and
the rules of rules.py.
"""
