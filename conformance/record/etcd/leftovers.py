"""Tells the user how to delete the keys that a run has left in a store. Presenters use it, so it must not import gRPC."""

import shlex


def describe_removal(url: str, prefix: str) -> str:
    """Return the command that deletes all keys of a run."""
    return shlex.join(["etcdctl", "--endpoints", url, "del", "--prefix", prefix])


def describe_leftover(url: str, prefix: str, reason: str) -> str:
    """Say that keys may remain, and how to delete them."""
    return f"keys may be left under {prefix}, because {reason}; to delete them, run: {describe_removal(url, prefix)}"
