"""The adapter through which `kubeproof explore` checks raftos, a Raft library for asyncio, as released on PyPI.

The library's own code takes every step. `release` pins its version, `process` runs one node on a fake event loop and disk, and
`node` offers that to the explorer. `scratch` confirms each finding by a replay in which no state is loaded.
"""

from kubeproof.conformance.nodes.raftos.node import Raftos

__all__ = ["Raftos"]
