"""Kubernetes: its model, refinement mappings and simulation, and the checkers of its logs and recorded responses."""
