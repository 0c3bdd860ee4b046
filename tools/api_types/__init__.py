"""Generates what the reference knows about the types of the Kubernetes API, from their Go sources."""
