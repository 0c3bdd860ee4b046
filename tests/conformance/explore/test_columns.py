"""Functions on columns give what they give row by row, and run once for each distinct row."""

from collections import Counter
from random import Random
from typing import NamedTuple

import numpy as np
import pytest

from kubeproof.conformance.explore import rows as of_rows
from kubeproof.conformance.explore.columns import NONE, Columns, insert_after, merge
from kubeproof.conformance.explore.rows import Column


@pytest.mark.parametrize("seed", range(3))
def test_results_are_those_of_plain_calls_also_while_the_tables_grow(seed):
    random = Random(seed)
    columns = Columns()
    calls = Counter()

    def divide(number, divisor, text):
        calls[number, divisor, text] += 1
        return number // divisor, text * (number % divisor)

    def repeat(number, _divisor, text):
        return [text] * (number % 3)

    def decode(*results):
        return [*columns.decode(*results)]

    seen = set()
    for size in (0, 1, 9000, 9000):
        rows = [(random.randrange(900), random.randrange(1, 5), random.choice("abc")) for _ in range(size)]
        seen.update(rows)
        arguments = [columns.encode([row[at] for row in rows]) for at in range(3)]
        quotients = columns.unpack(divide, *arguments, width=2)
        positions, texts = columns.expand(repeat, *arguments)
        larger = columns.apply(max, *arguments[:2])
        is_true = columns.test(bool, arguments[0])
        assert decode(*quotients) == [(number // divisor, text * (number % divisor)) for number, divisor, text in rows]
        repeated = [(position, (text,)) for position, row in enumerate(rows) for text in repeat(*row)]
        assert [*zip(positions.tolist(), decode(texts), strict=True)] == repeated
        assert decode(larger) == [(max(row[:2]),) for row in rows]
        assert is_true.tolist() == [bool(row[0]) for row in rows]
    assert calls == Counter(seen)


def test_rows_with_the_same_hash_stay_apart(monkeypatch):
    monkeypatch.setattr(of_rows, "_hash", lambda columns: np.full(len(columns[0]), -1, np.int64))
    table = of_rows.Rows(2)
    numbers, new = table.number([np.array([1, 1, 2, 1]), np.array([3, 4, 3, 3])])
    assert numbers.tolist() == [0, 1, 2, 0]
    assert new.tolist() == [0, 1, 2]


def test_the_next_search_can_use_a_memo_whose_function_was_interrupted():
    columns = Columns()
    interruptions = [KeyboardInterrupt]

    def double(number):
        if number == 2 and interruptions:
            raise interruptions.pop()
        return 2 * number

    with pytest.raises(KeyboardInterrupt):
        columns.apply(double, columns.encode([1, 2]))
    assert [*columns.decode(columns.apply(double, columns.encode([3, 2, 1])))] == [(6,), (4,), (2,)]


def test_equal_values_of_different_types_stay_apart():
    columns = Columns()
    values = [None, 0, False, 1, True, 1]
    column = columns.encode(values)
    assert column[0] == NONE
    assert len({*column.tolist()}) == 5
    assert [type(value) for (value,) in columns.decode(column)] == [*map(type, values)]


def test_a_merge_keeps_the_order_of_rows_with_the_same_key():
    class Table(NamedTuple):
        key: Column
        value: Column

    merged = merge(Table(np.array([0, 2, 2]), np.array([1, 4, 5])), Table(np.array([0, 1, 2]), np.array([2, 3, 6])))
    assert merged.value.tolist() == [1, 2, 3, 4, 5, 6]


def test_scattered_integers_are_numbered_in_the_order_of_their_appearance():
    random = Random(0)
    table = of_rows.Singles()
    expected = {}
    for limit in (100, 10**6, 10**3, 10**7):
        column = [random.randrange(limit) for _ in range(500)]
        numbers, _ = table.number([np.array(column)])
        assert numbers.tolist() == [expected.setdefault(each, len(expected)) for each in column]


def test_inserted_rows_follow_their_positions():
    class Letters(NamedTuple):
        code: Column

    table = insert_after(Letters(np.array([10, 20, 30])), np.array([0, 2, 2]), Letters(np.array([11, 31, 32])))
    assert table.code.tolist() == [10, 11, 20, 30, 31, 32]
