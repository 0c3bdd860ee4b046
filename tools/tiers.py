"""Keeps tests/long.tsv, the test functions that are too costly for `make test`, with the processor seconds of all their cases.

`python -m tools.tiers` updates it from the record of `make test-changed`. A function never returns to the default tier by itself:
it may look cheap only because an earlier test has paid for a fixture or a memo that both need. Delete its row to bring it back.
"""

from collections import defaultdict
from collections.abc import Mapping
from pathlib import Path

import click

from tools.selection.record import Case, Record, locate_record, name_function, read_record

TABLE = Path(__file__).parents[1] / "tests/long.tsv"
HEADER = "function\tseconds\n"
CASE_S = 0.04
FUNCTION_S = 1.0
"""A function is costly if it takes more than `CASE_S` for an average case, or more than this for all."""


def read_table() -> dict[str, float]:
    """Return the seconds by the function's id, such as `tests/test_manual.py::test_links`."""
    rows = (line.split("\t") for line in TABLE.read_text().removeprefix(HEADER).splitlines())
    return {function: float(seconds) for function, seconds in rows}


def update_table(table: Mapping[str, float], record: Record) -> dict[str, float]:
    """Return the table with the recorded seconds, with the functions that have become costly, and without the deleted ones."""
    functions: dict[str, list[Case]] = defaultdict(list)
    for case_id, case in record.cases.items():
        functions[name_function(case_id)].append(case)
    updated = {function: seconds for function, seconds in table.items() if function.partition("::")[0] in record.due}
    for function, cases in functions.items():
        if function in table or _is_costly(cases):
            updated[function] = sum(case.seconds for case in cases)
    return updated


def _is_costly(cases: list[Case]) -> bool:
    """A function whose own markers choose its tier is left alone."""
    if any(case.markers & {"essential", "long"} for case in cases):
        return False
    return sum(case.seconds for case in cases) > min(CASE_S * len(cases), FUNCTION_S)


@click.command()
def main() -> None:
    """Update tests/long.tsv, and list the functions that leave the default tier."""
    record = read_record(locate_record())
    if record is None:
        raise click.ClickException(f"there is no record in {locate_record()}: run `make test-record` first")
    old = read_table()
    new = update_table(old, record)
    TABLE.write_text(HEADER + "".join(f"{function}\t{new[function]:.2f}\n" for function in sorted(new)))
    for function in sorted(new.keys() - old.keys()):
        click.echo(f"now long: {function} ({new[function]:.1f} s)")


if __name__ == "__main__":
    main()
