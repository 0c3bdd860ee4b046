"""Levels: packed rows are read as they were written, whatever numbers they hold."""

import numpy as np
import pytest

from kubeproof.conformance.explore.frontier import CHUNK, PACKED_MAX, Chunks


@pytest.mark.parametrize(("largest", "size"), [(PACKED_MAX, 2), (PACKED_MAX + 1, 4)])
def test_rows_are_packed_where_their_numbers_have_room(largest: int, size: int) -> None:
    width = 3
    frontier = Chunks(width, workers=1)
    rows = np.random.default_rng(1).integers(-1, 100, (2 * CHUNK + 7, width)).astype(np.int32)
    rows[::CHUNK, 1] = largest
    for start in range(0, len(rows), 1000):
        some = rows[start : start + 1000]
        room = frontier.reserve(0, 1000)
        room.rows[: len(some)], room.reached[: len(some)] = some, some[:, 0] % 7
        frontier.keep(0, len(some))
    frontier.advance_level()
    restored = Chunks(width, workers=1)
    restored.restore(frontier.export())
    restored.advance_level()
    for level in (frontier, restored):
        pieces = list(level.split_level())
        assert (np.concatenate([piece.unpack_rows() for piece in pieces]) == rows).all()
        reached = np.concatenate([piece.reached for piece in pieces])
        assert (reached == (rows[:, 0] % 7 if level is frontier else 0)).all()
        assert {piece.contents.itemsize for piece in pieces} == {size}
