"""Pins the release of the Raft library raftos that kubeproof explores, which is its last one, of 2017.

It is no dependency of kubeproof. `kubeproof adapters` installs it into a cache folder (../installed.py), from which it is
imported.
"""

import logging
from typing import Any

from kubeproof.conformance.nodes.installed import Distribution, Release

RELEASE = Release(
    Distribution("raftos", "0.2.6", "489449fbd3baa677fea55d8068de2c83a46d63c7db5758d79ccc8229076e3c80"),
    ("raftos", "msgpack"),
    # The release that raftos requires. Newer ones do not accept its arguments. raftos also requires cryptography, to encrypt
    # datagrams, but works without it.
    (Distribution("msgpack-python", "0.4.8", "1a2b19df0f03519ec7f19f826afb935b202d8979b0856c6fb3dc28955799f886"),),
)


def import_raftos() -> Any:
    """Import the module `raftos`. Raises NotInstalled."""
    logging.getLogger("raftos").addHandler(logging.NullHandler())
    logging.getLogger("raftos").propagate = False  # its log reports that cryptography is missing
    return RELEASE.load("raftos")
