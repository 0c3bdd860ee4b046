"""Installs the pinned release of the Raft library raftos into kubeproof's cache, so that it can be explored.

Usage: `python -m kubeproof.conformance.nodes.raftos`.
"""

from kubeproof.conformance.nodes.raftos.release import RELEASE

RELEASE.require()
