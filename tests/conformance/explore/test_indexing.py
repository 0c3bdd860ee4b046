"""Machine code spends no time on negative indices. If numba ignored the pass, nothing else would show it."""

from typing import Any

import numpy as np

from kubeproof.conformance.explore.compiled.compiling import compiled, loop


@loop()
@compiled
def copy_element(source: Any, target: Any, index: int) -> None:
    target[0, index] = source[index]


def test_an_index_is_not_counted_from_the_end() -> None:
    """Both arrays are views, so the element before each exists."""
    source, target = np.array([1, 2, 3]), np.zeros((2, 2), np.int64)
    copy_element(source[1:], target[1:], -1)
    assert target.tolist() == [[0, 1], [0, 0]]
