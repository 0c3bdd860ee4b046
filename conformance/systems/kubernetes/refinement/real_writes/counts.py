"""Makes the excerpt of a large workload small.

The specifications have an element for each replica or task, and a step takes time for all of them. But their guards only compare
counts. So a write is right for a thousand replicas if it is right for a few, as long as all counts keep their order.
"""

from collections.abc import Iterable, Sequence
from itertools import accumulate, pairwise

from kubeproof.conformance.systems.kubernetes.objects.fields import Object

GAP = 3
"""Greater differences between neighbouring counts shrink to this."""


def shorten(parts: Sequence[int], limits: Iterable[int]) -> tuple[list[int], list[int]]:
    """Return smaller parts and limits, such that the sum of the first few parts compares with each limit as before."""
    sums = [*accumulate((max(0, part) for part in parts), initial=0)]
    limits = [max(0, limit) for limit in limits]
    points = sorted({*sums, *limits})
    gaps = (min(high - low, GAP) for low, high in pairwise(points))
    short = dict(zip(points, accumulate(gaps, initial=0), strict=True))
    return [short[high] - short[low] for low, high in pairwise(sums)], [short[limit] for limit in limits]


def set_spec(value: Object, **fields: object) -> Object:
    """Return an object with other fields in its spec."""
    return value | {"spec": value["spec"] | fields}
