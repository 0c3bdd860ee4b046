"""Confirms the hazards of coordinated leader election on a real API server and real candidates.

The timers of the election controller cannot be held back, so a counterexample is not taken step by step. Each hazard has a recipe
with the faults that cause it (recipes.py). election.py runs the candidates, and faults.py disturbs their requests.
"""
