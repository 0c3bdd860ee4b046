"""Makes recordings small enough to commit, in place: `python -m tools.incidents.thin RECORDING...`.

During an outage, an API server repeats one line up to a thousand times a second. As a rate limiter would, this drops a line
that differs only in its numbers from one that was just kept. Lines about different members do not count as repeats.
Stack traces lose the folders of the machine that built the program. The inventories that a component logs at its start are
dropped, and so is what follows the end of the record. Of a probe's equal results in a row, only the first and the last stay.
"""

import re
import sys
from collections.abc import Iterable, Iterator
from itertools import groupby
from pathlib import Path

from tools.incidents.lines import read_lines
from tools.incidents.truth import Fact, read_facts, write_facts

INTERVAL_S = 4
_MEMBER_ID = re.compile(r"\b(?=\d*[a-f])[0-9a-f]{15,16}\b")
_NUMBER = re.compile(r"0x[0-9a-f]+|[0-9a-f]{8}-[0-9a-f-]{27}|\d+(?:[mµn]s)?")
_SOURCE_FOLDER = re.compile(r"(?<=\\t)/[\w./@-]+/")
_INVENTORY = re.compile(r"Skipping API |Adding GroupVersion |controller is disabled|\] created (cluster)?role")
_SLOW_REQUEST = re.compile(r'"msg":"(?:trace\[|apply request took too long)')
"""etcd logs these two lines for each request that waits. They are repeats, whatever its key is."""
_ALWAYS_KEPT = re.compile(r' [IN] \| |"level":"info"|leaderelection\.go')
"""etcd reports its changes of state below the level of a warning."""


def drop_repeats(lines: Iterable[tuple[float, str]]) -> Iterator[str]:
    """Yield the lines that are kept."""
    kept_at: dict[tuple[str, ...], float] = {}
    for time, line in lines:
        slow = _SLOW_REQUEST.search(line)
        key = (slow[0],) if slow else (_NUMBER.sub("", line), *_MEMBER_ID.findall(line))
        if (_ALWAYS_KEPT.search(line) and not slow) or time >= kept_at.get(key, 0) + INTERVAL_S:
            kept_at[key] = time
            yield line


def drop_equal_facts(facts: Iterable[Fact]) -> Iterator[Fact]:
    """Yield the first and the last of each run of equal facts."""
    for _, (first, *others) in groupby(facts, lambda fact: (fact.process, fact.kind, fact.value)):
        yield first
        yield from others[-1:]


def thin(folder: Path) -> None:
    """Rewrite the files of a recording."""
    facts = read_facts(folder)
    end = max(fact.end for fact in facts if fact.kind == "plan")
    write_facts(folder, drop_equal_facts(facts))
    for log in folder.glob("logs/*"):
        lines = [(time, line) for time, line in read_lines(log, end) if time <= end and not _INVENTORY.search(line)]
        log.write_text(_SOURCE_FOLDER.sub("", "".join(drop_repeats(lines))))


if __name__ == "__main__":
    for argument in sys.argv[1:]:
        thin(Path(argument))
