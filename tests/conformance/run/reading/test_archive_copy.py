"""The copy of an archive has the same bytes, but its padding takes no space on the disk."""

import os

import pytest

from kubeproof.conformance.run.reading.archives import _Copy

ZEROS = bytes(1 << 18)


@pytest.mark.parametrize("block", [ZEROS, b"a" + ZEROS, ZEROS + b"a\0b" + ZEROS], ids=["empty", "start", "middle"])
def test_padding_takes_no_space(block):
    copy = _Copy(iter([block] * 100))
    assert all(copy.read(len(block)) == block for _ in range(100))
    assert not copy.read(1)
    assert os.fstat(copy.file.fileno()).st_blocks * 512 < copy.size / 4
