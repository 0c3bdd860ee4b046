"""The command of `make tiers`."""

import click

from tools.tiers.seconds import read_seconds
from tools.tiers.table import ROOT, is_defined, read_table, update_table, write_table

FOLDER = ROOT / "build/seconds"
"""The Makefile has a file here for the last run of each target."""


@click.command()
def main() -> None:
    """Update tests/long.tsv from the last runs of `make ci`, `make test` and `make test-long`, and list its new rows."""
    files = sorted(FOLDER.glob("*.tsv"))
    if not files:
        raise click.ClickException(f"{FOLDER} has no times: run `make ci` or `make test` first")
    old = read_table()
    new = update_table(old, map(read_seconds, files), is_defined)
    write_table(new)
    for file in files:
        file.unlink()  # Otherwise a test that is made cheaper would keep the time of an old run.
    for function in sorted(new.keys() - old.keys()):
        click.echo(f"new row: {function} ({new[function].seconds:.2f} s)")


if __name__ == "__main__":
    main()
