"""Keeps the output of Helm and kustomize in the cache (run/disk/kept.py), so that only what a change reaches is rendered again.

The output may have Secrets, and CI may share its cache. So an entry is masked with a stream of bytes that derives from all its
inputs: only someone who could render it can read it.
"""

import os
import zlib
from collections.abc import Callable
from hashlib import shake_256

from kubeproof.conformance.run.disk.kept import Entry, is_on

PARTS = ("conformance/systems/kubernetes/inputs",)
SALT_BYTES = 16


def render_once(describe: Callable[[], object], render: Callable[[], bytes]) -> bytes:
    """Return the output of `render`. `describe` returns all that this depends on, or None if that is not known."""
    inputs = describe() if is_on() else None
    if inputs is None:
        return render()
    entry = Entry[tuple[bytes, bytes]](("rendering", inputs), tuple[bytes, bytes], PARTS)
    if kept := entry.recall():
        salt, masked = kept.value
        return zlib.decompress(_mask(masked, salt, inputs))
    output = render()
    salt = os.urandom(SALT_BYTES)
    entry.keep((salt, _mask(zlib.compress(output), salt, inputs)))
    return output


def _mask(data: bytes, salt: bytes, inputs: object) -> bytes:
    """Mask some bytes, or unmask them."""
    stream = shake_256(salt + repr(inputs).encode()).digest(len(data))
    return (int.from_bytes(data) ^ int.from_bytes(stream)).to_bytes(len(data))
