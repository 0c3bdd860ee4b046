"""Updates the table, and lists the functions that leave the default tier."""

from __future__ import annotations

from pathlib import Path

import click

from tools.tiers.choosing import group_by_function, update_table
from tools.tiers.measuring import read_measurements
from tools.tiers.table import read_table, write_table

ROOT = Path(__file__).parents[2]


@click.command()
@click.argument("folder", type=click.Path(exists=True, file_okay=False, path_type=Path))
def main(folder: Path) -> None:
    """Update tests/long.tsv from a run of pytest with KUBEPROOF_TEST_COSTS=FOLDER."""
    measurements = list(read_measurements(folder))
    if not measurements:
        raise click.ClickException(f"{folder} has no measurements")
    old = read_table(ROOT)
    new = update_table(ROOT, old, measurements)
    write_table(ROOT, new)

    default_s = 0.0
    for function, cases in sorted(group_by_function(measurements).items()):
        unmarked = [case.seconds for case in cases if "long" not in case.markers]
        if function not in new:
            default_s += sum(unmarked)
        elif unmarked and function not in old:
            click.echo(f"now long: {function} ({sum(unmarked):.1f} s)")
    click.echo(f"The measured tests of the default tier take {default_s:.0f} processor-seconds.")


if __name__ == "__main__":
    main()
