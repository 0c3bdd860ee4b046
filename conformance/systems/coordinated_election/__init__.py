"""Coordinated leader election: the reference's electors and election controller, explored together in time.

state        the Lease, the candidates and the controller, with times relative to the present
steps        the calls into impl/election, and the faults
properties   guarantees and hazards
narration    steps and states as sentences
model        the settings of a search
refinement   the mapping to models/coordinated_election.py
"""
