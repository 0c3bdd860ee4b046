"""The faults of an operator test.

- faults.py and races.py list the applicable faults, and events.py and children.py the everyday events.
- overlap.py resumes a former leader, partition.py cuts a leader off from its Lease, and shutdown.py ends one with SIGTERM.
- other_party.py changes objects behind the operator's back.
"""
