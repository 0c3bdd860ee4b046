"""The workload and the control plane that the failover model searches.

workloads.py has the objects of each shipped workload. given.py is a user's workload, reduced to what components act on, and
placing.py says which nodes its pods can get. given_plane.py has a user's timers and fatal losses, and gates.py the feature gates.
fidelity.py says which simplifications one search goes without.
"""
