"""Holds the one state in which a trace is checked. Steps change it in place, and a trail undoes them.

A step costs time for what it changes, however large the sorts are: a relation stores only its true tuples, and a function only
the values that differ from its initial definition. A value that nothing determines is open. Reading it raises Undecided, so a
search branches only on those open values that matter.
"""

from bisect import bisect_left, insort
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from itertools import product
from operator import itemgetter
from random import Random
from typing import Any, NamedTuple

from kubeproof.models.logic.formulas import Sort, Symbol

Place = tuple[Any, ...]
"""The arguments of a symbol."""
Cell = tuple[Symbol, Place]
Rows = dict[Place, None]
"""A set of tuples. Unlike a Python set, it has the same order in every process."""
Universes = Mapping[Sort, Sequence[Any]]

OPEN: Any = object()
"""Stands for a value that is not decided yet."""
FINGERPRINT_BITS = 128


class Undecided(Exception):
    """An open value was read."""

    def __init__(self, symbol: Symbol, place: Place) -> None:
        self.symbol = symbol
        self.place = place


class _SortedIndex(NamedTuple):
    select: Callable[[Place], Any]
    order: Callable[[Place], Any]
    lists: dict[Any, list[Place]]

    def put(self, place: Place, value: bool) -> None:
        rows = self.lists.setdefault(self.select(place), [])
        if value:
            insort(rows, place, key=self.order)
        else:
            del rows[rows.index(place, bisect_left(rows, self.order(place), key=self.order))]


class SetTable:
    """The true tuples of a relation without open values, with an index for each way in which they are looked up."""

    def __init__(self, symbol: Symbol, rows: Iterable[Place]) -> None:
        self.symbol = symbol
        self.rows: Rows = dict.fromkeys(rows)
        self._indexes: dict[tuple[int, ...], tuple[Callable[[Place], Any], dict[Any, Rows]]] = {}
        self._sorted: dict[tuple[int, ...], _SortedIndex] = {}

    def __getitem__(self, place: Place) -> bool:
        return place in self.rows

    peek = __getitem__

    def put(self, place: Place, value: bool) -> None:
        """Add a tuple that is absent, or remove one that is present."""
        if value:
            self.rows[place] = None
            for select, index in self._indexes.values():
                index.setdefault(select(place), {})[place] = None
        else:
            del self.rows[place]
            for select, index in self._indexes.values():
                del index[select(place)][place]
        if self._sorted:
            for sorted_index in self._sorted.values():
                sorted_index.put(place, value)

    def index_by(self, positions: tuple[int, ...]) -> dict[Any, Rows]:
        """Return the tuples by their elements at these positions. The key for a single position is the element itself."""
        if positions not in self._indexes:
            select = itemgetter(*positions)
            index: dict[Any, Rows] = {}
            for place in self.rows:
                index.setdefault(select(place), {})[place] = None
            self._indexes[positions] = (select, index)
        return self._indexes[positions][1]

    def sort_by(self, positions: tuple[int, ...], order: int) -> dict[Any, list[Place]]:
        """Return an index like `index_by`, whose tuples are sorted by their element at the position `order`."""
        key = (*positions, order)
        if key not in self._sorted:
            index = self._sorted[key] = _SortedIndex(itemgetter(*positions) if positions else lambda _: (), itemgetter(order), {})
            for place in sorted(self.rows, key=index.order):
                index.put(place, True)
        return self._sorted[key].lists

    def list_cells(self) -> Iterable[tuple[Place, Any]]:
        """Return the stored places with their values."""
        return [(place, True) for place in self.rows]


class MapTable(dict[Place, Any]):
    """The values of a function, or of a relation with open values. `default` gives the others, or OPEN."""

    __hash__ = object.__hash__  # type: ignore[assignment]
    __eq__ = object.__eq__

    def __init__(self, symbol: Any, values: Mapping[Place, Any], default: Callable[[Place], Any]) -> None:
        super().__init__(values)
        self.symbol = symbol
        self._default = default

    def __missing__(self, place: Place) -> Any:
        value = self._default(place)
        if value is OPEN:
            raise Undecided(self.symbol, place)
        return value

    def peek(self, place: Place) -> Any:
        """Return a value, or OPEN. Raises Undecided if its definition reads another value that is open."""
        value = self.get(place, OPEN)
        return self._default(place) if value is OPEN else value

    def put(self, place: Place, value: Any) -> None:
        """Set a value. OPEN returns to the default."""
        if value is OPEN:
            del self[place]
        else:
            self[place] = value

    def list_cells(self) -> Iterable[tuple[Place, Any]]:
        """Return the stored places with their values, except those that are back at their default."""
        return [(place, value) for place, value in self.items() if not self._is_default(place, value)]

    def _is_default(self, place: Place, value: Any) -> bool:
        try:
            return bool(self._default(place) == value)
        except Undecided:
            return False


Table = SetTable | MapTable
Write = tuple[Table, Place, Any]
Change = tuple[Table, Place, Any, Any]
"""A table, a place in it, the old value and the new one."""


class State:
    """The tables of all symbols, and the trail of their changes. A length of the trail marks a state to return to."""

    def __init__(self, universes: Universes) -> None:
        self.universes = universes
        self.tables: dict[Symbol, Table] = {}
        self.decisions = MapTable(None, {}, lambda _: OPEN)
        """The initial value of each cell that was open. A later step may have overwritten it in its own table."""
        self.trail: list[Change] = []
        self._replaced_defaults: list[int] = []
        """Positions in the trail. Undoing one must not store the old value, which may rest on a decision that is undone next."""
        self._fingerprints = [0]
        """For each length of the trail, as far as one was asked for."""
        self._keys: dict[Write, int] = defaultdict(partial(Random(0).getrandbits, FINGERPRINT_BITS))

    def write(self, writes: Iterable[Write]) -> None:
        """Set values, and record those that change."""
        trail = self.trail
        for table, place, value in writes:
            old = table.peek(place)
            if old != value:
                if isinstance(table, MapTable) and place not in table:
                    self._replaced_defaults.append(len(trail))
                table.put(place, value)
                trail.append((table, place, old, value))

    def decide(self, symbol: Symbol, place: Place, value: Any) -> None:
        """Give an open cell its initial value."""
        self.write([(self.tables[symbol], place, value), (self.decisions, (symbol, place), value)])

    def undo(self, mark: int) -> None:
        """Return to the state in which the trail had this length."""
        trail = self.trail
        while len(trail) > mark:
            table, place, old, _ = trail.pop()
            if self._replaced_defaults and self._replaced_defaults[-1] == len(trail):
                self._replaced_defaults.pop()
                old = OPEN
            table.put(place, old)
        del self._fingerprints[mark + 1 :]

    def compute_fingerprint(self) -> int:
        """Return a number that is equal for equal states, in time for the changes since the last call (Zobrist hashing)."""
        fingerprints = self._fingerprints
        keys = self._keys
        for table, place, old, new in self.trail[len(fingerprints) - 1 :]:
            fingerprints.append(fingerprints[-1] ^ keys[table, place, old] ^ keys[table, place, new])
        return fingerprints[-1]

    def list_places(self, symbol: Symbol, prefix: Place = ()) -> Iterable[Place]:
        """Return all places of a symbol that start with the prefix."""
        rests = product(*[self.universes[sort] for sort in symbol.sorts[len(prefix) :]])
        return (prefix + rest for rest in rests)

    def list_true(self, symbol: Symbol, prefix: Place = ()) -> Iterable[Place]:
        """Return the tuples of a relation that start with the prefix. Raises Undecided."""
        table = self.tables[symbol]
        if isinstance(table, MapTable):
            return [place for place in self.list_places(symbol, prefix) if table[place]]
        if not prefix:
            return table.rows
        return table.index_by(tuple(range(len(prefix)))).get(prefix if len(prefix) > 1 else prefix[0], ())
