"""A compressed file of several streams is read whole, or refused."""

import bz2
import gzip
import io
import lzma
from compression import zstd
from random import Random

import pytest

from kubeproof.conformance.run.reading.packed import Damaged, decompress_blocks

pytestmark = pytest.mark.parametrize("library", [gzip, lzma, bz2, zstd], ids=lambda library: library.__name__)
FIRST = Random(1).randbytes(40_000) + b"a" * 100_000
SECOND = b"second\n" * 1000


def read(data):
    return b"".join(decompress_blocks(io.BufferedReader(io.BytesIO(data)), 4096))


@pytest.mark.parametrize("padding", [0, 4, 70_000])
def test_all_streams_are_read(library, padding):
    assert read(bytes(padding).join([*map(library.compress, (FIRST, b"", SECOND)), b""])) == FIRST + SECOND


def test_damage_at_the_start_of_a_later_stream_drops_nothing_in_silence(library):
    first = library.compress(FIRST)
    second = library.compress(SECOND)
    with pytest.raises(Damaged):
        read(first + b"?" + second[1:])
    for end in 1, len(second) // 2, len(second) - 1:
        with pytest.raises(Damaged):
            read(first + second[:end])
