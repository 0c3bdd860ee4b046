"""Sorted keys against a sorted list, with chunks so short that they split."""

import random

import pytest

from kubeproof.impl.store import sorted_keys
from kubeproof.impl.store.sorted_keys import SortedKeys

KEYS = [bytes([byte]) for byte in range(24)]


@pytest.fixture(autouse=True, scope="module")
def short_chunks() -> object:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sorted_keys, "CHUNK_KEYS", 2)
        yield


@pytest.fixture(params=[0, sorted_keys.MANY], ids=["one by one", "all at once"])
def added(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sorted_keys, "MANY", request.param)


@pytest.mark.essential
@pytest.mark.usefixtures("added")
@pytest.mark.parametrize("first_count", [0, 1, 9, len(KEYS)])
def test_same_as_a_sorted_list(first_count: int) -> None:
    source = random.Random(first_count)
    for _ in range(25):
        plain = set(source.sample(KEYS, first_count))
        keys = SortedKeys(plain)
        for key in source.choices(KEYS, k=source.randrange(80)):
            if source.random() < 0.3:
                assert (key in keys) == (key in plain)
            (keys.remove if key in plain else keys.add)(key)
            plain ^= {key}
            if source.random() < 0.2:
                start, end = source.choice(KEYS), source.choice([b"", source.choice(KEYS)])
                assert keys.between(start, end) == [each for each in sorted(plain) if each >= start and (not end or each < end)]
        assert list(keys) == sorted(plain)
