"""Monitored elections: electors with any options (electors.py), and the candidates of the control plane (candidates.py)."""
