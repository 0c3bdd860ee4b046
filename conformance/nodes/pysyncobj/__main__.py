"""Installs pinned releases of the Raft library PySyncObj into kubeproof's cache, so that they can be explored.

Usage: `python -m kubeproof.conformance.nodes.pysyncobj [VERSION...]`. Without arguments it installs all supported versions.
"""

import sys

from kubeproof.conformance.nodes.pysyncobj import versions

for version in sys.argv[1:] or versions.SHA256:
    if version not in versions.SHA256:
        sys.exit(f"expected some of {', '.join(versions.SHA256)}, got {version}")
    versions.get_release(version).require()
