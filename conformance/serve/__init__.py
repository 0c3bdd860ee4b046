"""Serves the reference to real clients: HTTPS, credentials, clocks and files."""

NODES_MAX = 250
"""Each node has a number, which is a part of the addresses of its pods."""
