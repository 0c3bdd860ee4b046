"""Completion indexes as the status of a Job has them: `0,2-4`."""

from collections.abc import Collection, Iterator


def parse_indexes(text: str, completions: int) -> frozenset[int]:
    """The indexes of a text that are below `completions`, which may have become smaller."""
    found: set[int] = set()
    for part in filter(None, text.split(",")):
        first, _, last = part.partition("-")
        found.update(range(int(first), min(int(last or first) + 1, completions)))
    return frozenset(found)


def shown_indexes(indexes: Collection[int]) -> str:
    """The text for some indexes. Three neighbours become a range, two do not."""
    return ",".join(_parts(sorted(indexes)))


def _parts(indexes: list[int]) -> Iterator[str]:
    begin = 0
    for end in range(1, len(indexes) + 1):
        if end == len(indexes) or indexes[end] != indexes[end - 1] + 1:
            run = indexes[begin:end]
            yield f"{run[0]}-{run[-1]}" if len(run) > 2 else ",".join(map(str, run))
            begin = end
