"""The heap against a dictionary that is sorted each time."""

import random

from kubeproof.impl.scheduler.heap import Heap


def test_the_head_is_the_least_item():
    source, heap, plain = random.Random(0), Heap(lambda item: item), {}
    for _ in range(20):
        for key in source.choices("abcdef", k=40):
            if source.random() < 0.2:
                assert heap.take(key) == plain.pop(key, None)
            else:
                plain[key] = source.random()
                heap.put(key, plain[key])
            assert heap.get(key) == plain.get(key)
        assert (len(heap), list(heap), heap.head()) == (len(plain), sorted(plain.values()), min(plain.values(), default=None))
