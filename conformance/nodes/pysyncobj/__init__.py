"""The adapter through which `kubeproof explore` checks PySyncObj, a Raft library for Python, as released on PyPI.

The library's own code takes every step, and several `versions` can be installed side by side. `node` is the adapter, `process`
controls one object of the library and reads and writes its state, and `renaming` supports symmetry reduction.

Since that writes private attributes, `scratch` confirms each finding on untouched objects in a fresh process
(`scratch_process`). These are connected in memory (`scratch_members`) or by real sockets (`over_tcp_members`).
"""

from kubeproof.conformance.nodes.pysyncobj.node import PySyncObj

__all__ = ["PySyncObj"]
