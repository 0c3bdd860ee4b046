"""Recognises that an operator has given out the values of its fault-free runs in another order.

An allocator of ports, addresses or VLANs serves objects in the order in which it observes them, and a fault can change that
order. `permute` then exchanges these values in the expected states, from that step on. The oracles compare as usual, so a
duplicate, a lost value, a copy that disagrees, and a later change of an assignment are all still differences.

An operator that mixes up two objects also exchanges their values, and these may be computed from a size or a name in any way.
So the first test with an exchange fails, and a control run takes the plan without one of the objects. A field counts as
allocated only if another object then gets a value that it does not get otherwise. No such run can tell the children of one
object apart: an operator that mixes up their settings sends the same writes as an allocator that serves them in another order.
So these must keep their order, even if their object gets other values, and the finding says how to accept another one.

Nor have objects merely been served in another order if:

- one of them has had another such value, which a user may have read;
- the values are constants such as `Ready` and `True`, or are not distinct.
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.operators.harness.inputs import Step
from kubeproof.conformance.operators.harness.record import Record, RecordedWrite
from kubeproof.conformance.operators.masks import Difference, Expected, Place, get_value
from kubeproof.conformance.operators.observation import Observation, Observer
from kubeproof.conformance.operators.reference import Column, Reference
from kubeproof.conformance.operators.states import OF_SETUP, ORDER, ROLLOUT, Fields, Path, State, Value

CONSTANT = re.compile(r"[A-Z][A-Za-z]+|true|false|")
NAME = ("metadata", "name")
ADVICE_ON_CHILDREN = (
    "children of one object have exchanged their values: if each must get a certain one, correct the operator; if any order is "
    "right, accept this effect, which allows any values in these fields, and require distinct ones under `invariants` in the plan"
)


class Cell(NamedTuple):
    """The expected value of one object's field."""

    object: str
    path: Path
    text: str


class Child(NamedTuple):
    """A cell with the names of the plan's objects to which it belongs. Its `role` is its place without those names."""

    cell: Cell
    parents: frozenset[str]
    role: str


def permute(
    reference: Reference, steps: Sequence[Step], step: int, state: State, seen: State, writes: Sequence[RecordedWrite]
) -> Reference:
    """Return the reference with the order in which a test has allocated its values, up to the `state` after a step.

    `seen` is the last converged state before that one.
    """
    if not reference.allocated:
        return reference
    table = _Table(steps)
    # An earlier exchange may have reordered the values that new children take over from deleted objects.
    for column, copies in reference.permuted.items():
        if reordering := table.find_reordering(reference, step, column, seen):
            reference = _Exchange(reordering, copies, table).apply(reference, step)
    return _follow_exchanges(reference, table, step, state, seen, writes)


def _follow_exchanges(
    reference: Reference, table: _Table, step: int, state: State, seen: State, writes: Sequence[RecordedWrite]
) -> Reference:
    """Apply one exchange after the other, for as long as that leaves fewer differences."""
    differences = reference.expected[step].find_differences(state)
    for column, moved in table.group(differences).items():
        exchange = table.find_exchange(reference, step, column, moved) if column in reference.allocated else {}
        if not exchange or table.find_reordering(reference, step, column, seen, moved):
            continue
        if not _was_reassigned(reference, step, moved, exchange, seen, writes):
            columns = reference.permuted.get(column) or frozenset(table.find_copies(reference, step, exchange, differences))
            permuted = _Exchange(exchange, columns | {column}, table).apply(reference, step)
            permuted = permuted._replace(permuted={**reference.permuted, column: columns | {column}})
            if len(permuted.expected[step].find_differences(state)) < len(differences):
                return _follow_exchanges(permuted, table, step, state, seen, writes)
    return reference


def may_be_order_of_children(
    reference: Reference,
    steps: Sequence[Step],
    step: int,
    differences: Sequence[Difference],
    seen: State,
    writes: Sequence[RecordedWrite],
) -> bool:
    """Whether the differences may stem from an allocator that has served the children of one object in another order."""
    table = _Table(steps)
    for column, moved in table.group(differences).items():
        exchange = table.find_exchange(reference, step, column, moved)
        is_reordered = exchange and table.find_reordering(reference, step, column, seen, moved)
        if is_reordered and not _was_reassigned(reference, step, moved, exchange, seen, writes):
            return True
    return False


def list_omissions(reference: Reference, steps: Sequence[Step], step: int, differences: Sequence[Difference]) -> list[str]:
    """Return the names of the plan's objects without which a control run may show that exchanged values are allocated."""
    table = _Table(steps)
    sources: set[str] = set()
    for column, moved in table.group(differences).items():
        if column not in reference.allocated and table.find_exchange(reference, step, column, moved):
            for difference in moved:
                sources |= table.find_sources(reference.expected[step], *difference[:2]) or table.names
    # Nothing comes after the last one, to take its value.
    return [*dict.fromkeys(earlier.target[2] for earlier in steps[:step] if earlier.target[2] in sources)][:-1]


def find_allocated(reference: Reference, steps: Sequence[Step], control: Record) -> Iterator[Column]:
    """Yield the columns in which a control run gives one object the usual value of another, and those that repeat this value."""
    table = _Table(steps)
    run = Observation.of(control, reference.random_names, reference.literal)
    for expected, state in zip(reference.expected, run.states, strict=False):
        columns = table.list_columns(expected)
        groups = table.group([] if state is None else expected.find_differences(state))
        for column, moved in groups.items():
            usual = {cell.text for cell in columns.get(column, ())}
            if moves := {str(difference.expected): str(difference.got) for difference in moved if str(difference.got) in usual}:
                for other, differences in groups.items():
                    if any(_replace_words(str(each.expected), moves) == str(each.got) for each in differences):
                        yield other


def _may_be_allocated(difference: Difference) -> bool:
    if not difference.path or difference.path == ROLLOUT or difference.path[-1] == ORDER or difference.is_harmless:
        return False
    values = difference.expected, difference.got
    return type(values[0]) is type(values[1]) and not any(value is None or CONSTANT.fullmatch(str(value)) for value in values)


def _was_reassigned(
    reference: Reference,
    step: int,
    moved: Sequence[Difference],
    exchange: Mapping[str, str],
    seen: State,
    writes: Sequence[RecordedWrite],
) -> bool:
    """Whether one of these fields had an exchanged value in an earlier state, or has had another one than now since then."""
    places: dict[Place, Value | None] = {(difference.object, difference.path): difference.got for difference in moved}
    if any(str(get_value(seen, place)) in exchange for place in places):
        return True
    observer = Observer(reference.random_names, reference.literal)
    for write in writes:
        observer.follow(write)
    normaliser = observer.normaliser
    versions = [write.new for write in writes if write.new and write.step <= step]
    for (name, path), got in places.items():
        own = [value for value in versions if normaliser.normalise_name(value) == name.removesuffix(OF_SETUP)]
        earlier = {normaliser.flatten(value).get(path) for value in own if value["metadata"]["uid"] == own[-1]["metadata"]["uid"]}
        if any(str(value) in exchange or _is_alike(str(value), str(got)) for value in earlier - {got}):
            return True
    return False


def _arrange(siblings: Sequence[Child], texts: Sequence[str], holders: Mapping[str, Child]) -> list[str]:
    """Return the values of one object's children in the usual order. `holders` has who gets each value without a fault."""
    former = [holders[text] for text in texts if text in holders]
    by_role = {child.role: child.cell.text for child in former}
    # If they have taken over from their counterparts in one object, that shows the order even of values that have none.
    if len({child.parents for child in former}) == 1 and by_role.keys() == {child.role for child in siblings}:
        return [by_role[child.role] for child in siblings]
    ascending = sorted(siblings, key=lambda child: _pad_numbers(child.cell.text))
    by_rank = dict(zip(ascending, sorted(texts, key=_pad_numbers), strict=True))
    return [by_rank[child] for child in siblings]


def _pad_numbers(text: str) -> str:
    """Return a key by which 9 comes before 10."""
    return re.sub(r"\d+", lambda number: number[0].zfill(20), text)


def _is_alike(earlier: str, text: str) -> bool:
    """Whether an earlier value differs only in its numbers. Zero is what Go writes for none."""
    return earlier != "0" and re.sub(r"\d+", "0", earlier) == re.sub(r"\d+", "0", text)


def _match_words(words: Iterable[str]) -> re.Pattern[str]:
    """Return a pattern for whole words. The last number of an address is none."""
    choices = "|".join(map(re.escape, sorted(words, key=len, reverse=True)))
    return re.compile(rf"(?<![^\W_])(?<!\d\.)(?:{choices})(?![^\W_]|\.\d)")


def _replace_words(text: str, replacements: Mapping[str, str]) -> str:
    return _match_words(replacements).sub(lambda found: replacements[found[0]], text)


def _convert_like(value: Value, text: str) -> Value:
    return int(text) if isinstance(value, int) and text.isdecimal() else text


def _mentions(text: str, word: str) -> bool:
    return bool(word) and word in text and _match_words([word]).search(text) is not None


class _Table:
    """Arranges the expected values in columns."""

    def __init__(self, steps: Sequence[Step]) -> None:
        self.names = {step.target[2] for step in steps} - {""}

    def name_column(self, name: str, path: Path) -> Column:
        """Return the column of a field. The entries of a map that is keyed by the plan's objects share one."""
        return name.partition(" ")[0], tuple("*" if key.strip("[]") in self.names else key for key in path)

    def group(self, differences: Iterable[Difference]) -> dict[Column, list[Difference]]:
        """Return the differences that may be in allocated values. A text that contains such a value comes after that."""
        found: dict[Column, list[Difference]] = {}
        for difference in sorted(filter(_may_be_allocated, differences), key=lambda difference: len(str(difference.got))):
            found.setdefault(self.name_column(*difference[:2]), []).append(difference)
        return found

    def list_columns(self, expected: Expected) -> dict[Column, list[Cell]]:
        """Return the cells of a state. A name that is not made of one of the plan's has a cell, too."""
        found: dict[Column, list[Cell]] = {}
        for name, shape in expected.shapes.items():
            for fields in shape.objects:
                cells = [Cell(name, path, str(value)) for path, value in fields.items()]
                if not any(_mentions(name.rpartition("/")[2], given) for given in self.names):
                    cells.append(Cell(name, NAME, name))
                for cell in cells:
                    found.setdefault(self.name_column(name, cell.path), []).append(cell)
        return found

    def find_exchange(self, reference: Reference, step: int, column: Column, moved: Sequence[Difference]) -> dict[str, str]:
        """Return what each expected value has become, if that is a permutation of allocated values."""
        cells = self.list_columns(reference.expected[step]).get(column, [])
        exchange = {str(difference.expected): str(difference.got) for difference in moved}
        before = Counter(cell.text for cell in cells)
        after = Counter(exchange.get(cell.text, cell.text) for cell in cells)
        if any(before[old] != 1 or after[new] != 1 for old, new in exchange.items()):
            return {}
        if column not in reference.permuted:
            return exchange if before == after else {}
        # After a permutation, deletions free other values than they do without the fault.
        pool = {cell.text for state in reference.expected[: step + 1] for cell in self.list_columns(state).get(column, ())}
        return exchange | dict(zip(after - before, before - after, strict=True)) if pool >= after.keys() else {}

    def find_copies(
        self, reference: Reference, step: int, exchange: Mapping[str, str], differences: Sequence[Difference]
    ) -> Iterator[Column]:
        """Yield the columns that repeat the allocated values, in the first state that has them."""
        differing = {difference[:2] for difference in differences}
        known: set[Column] = set()
        for number in range(step, len(reference.expected)):
            columns = self.list_columns(reference.expected[number])
            for column in columns.keys() - known:
                holders = [[cell for cell in columns[column] if _mentions(cell.text, text)] for text in exchange]
                if any(len(cells) != 1 for cells in holders):
                    continue
                cells = [*{cell for [cell] in holders}]
                # One text with all values may be a sorted list, which stays as it is. Nor does a size of 1 follow slot 1.
                if len(cells) == 1:
                    if cells[0][:2] in differing:
                        yield column
                elif column in reference.allocated or column[1] == NAME:
                    yield column
            known |= columns.keys()
        # A map from the values to their holders.
        yield from (self.name_column(name, path[:-1]) for name, path in differing if path and path[-1] in exchange)

    def find_sources(self, expected: Expected, name: str, field: Path) -> frozenset[str]:
        """Return the names of the plan's objects to which a field belongs, as far as its place and its owners show that."""
        paths = [path for fields in expected.shapes[name].objects for path in fields]
        owners = [path[2] for path in paths if path[:2] == ("metadata", "ownerReferences")]
        place = " ".join([name, *field, *owners])
        return frozenset(given for given in self.names if _mentions(place, given))

    def find_reordering(
        self, reference: Reference, step: int, column: Column, seen: State, moved: Sequence[Difference] = ()
    ) -> dict[str, str]:
        """Return the exchange that restores the usual order among each object's children that got values since `seen`.

        They have the expected values, apart from the `moved` ones.
        """
        usual = [*self._list_children((reference.unpermuted or reference.expected)[: step + 1], column)]
        got = {difference[:2]: str(difference.got) for difference in moved}
        texts = {cell[:2]: cell.text for cell in self.list_columns(reference.expected[step]).get(column, ())} | got
        fresh = {place: text for place, text in texts.items() if str(get_value(seen, place)) != text}
        families: dict[frozenset[str], list[Child]] = {}
        for place, child in {child.cell[:2]: child for child in usual}.items():
            if place in fresh:
                families.setdefault(child.parents, []).append(child)
        holders = {child.cell.text: child for child in usual}
        exchange: dict[str, str] = {}
        for siblings in families.values():
            values = [fresh[child.cell[:2]] for child in siblings]
            exchange |= {old: new for old, new in zip(values, _arrange(siblings, values, holders), strict=True) if old != new}
        return exchange

    def _list_children(self, states: Sequence[Expected], column: Column) -> Iterator[Child]:
        """Yield the cells of a column in each state. One that names no parent belongs to the step that has created it."""
        creators: dict[str, str] = {}
        for number, expected in enumerate(states):
            for name in expected.shapes:
                creators.setdefault(name, name if name.endswith(OF_SETUP) else f"step {number}")
            for cell in self.list_columns(expected).get(column, ()):
                parents = self.find_sources(expected, *cell[:2]) or frozenset([creators[cell.object]])
                yield Child(cell, parents, _replace_words(" ".join([cell.object, *cell.path]), dict.fromkeys(parents, "*")))


class _Exchange(NamedTuple):
    """Replaces allocated values in the columns that have them."""

    texts: Mapping[str, str]
    columns: frozenset[Column]
    table: _Table

    def apply(self, reference: Reference, step: int) -> Reference:
        later = [
            expected._replace(
                shapes={
                    self._rename(name): shape._replace(objects=[self._edit(name, fields) for fields in shape.objects])
                    for name, shape in expected.shapes.items()
                }
            )
            for expected in reference.expected[step:]
        ]
        counts = Counter({(verb, self._rename(name)): count for (verb, name), count in reference.counts.items()})
        return reference._replace(
            expected=[*reference.expected[:step], *later],
            unpermuted=reference.unpermuted or reference.expected,
            counts=counts | Counter(reference.counts),
        )

    def _rename(self, name: str) -> str:
        return _replace_words(name, self.texts) if self.table.name_column(name, NAME) in self.columns else name

    def _edit(self, name: str, fields: Fields) -> Fields:
        edited: Fields = {}
        for path, value in fields.items():
            if self.table.name_column(name, path[:-1]) in self.columns:
                edited[*path[:-1], self.texts.get(path[-1], path[-1])] = value
            elif self.table.name_column(name, path) in self.columns:
                text = _replace_words(str(value), self.texts)
                edited[path] = value if text == str(value) else _convert_like(value, text)
            else:
                edited[path] = value
        return edited
