"""The command of `make tiers`."""

import click

from tools.tiers.review import is_much_slower
from tools.tiers.seconds import read_seconds
from tools.tiers.table import ROOT, is_defined, read_table, update_table, write_table

FOLDER = ROOT / "build/seconds"
"""The Makefile has a file here for the last run of each target."""


@click.command()
def main() -> None:
    """Update tests/long.tsv from the last runs of the tests, and list its new and grown rows."""
    files = sorted(FOLDER.glob("*.tsv"))
    if not files:
        raise click.ClickException(f"{FOLDER} has no times: run `make ci` or `make test` first")
    old = read_table()
    new = update_table(old, map(read_seconds, files), is_defined)
    write_table(new)
    for file in files:
        file.unlink()  # Otherwise a test that is made cheaper would keep the time of an old run.
    for function, row in sorted(new.items()):
        if function not in old:
            click.echo(f"new row: {function} ({row.seconds:.2f} s)")
        elif is_much_slower(row.seconds, old[function].seconds):
            click.echo(f"much slower: {function} ({row.seconds:.2f} s in place of {old[function].seconds:.2f} s)")


if __name__ == "__main__":
    main()
