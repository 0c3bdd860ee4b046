"""The command of `make test-changed` and `make test-record`."""

import sys
from pathlib import Path

import click

from tools.selection.nearby import find_nearby_tests, list_edited_files
from tools.selection.reach import CannotJudge, apply_changes, list_changes
from tools.selection.record import Files, Record, locate_record, read_files, read_record, start_record, write_record
from tools.selection.running import run_due_tests

INVALID_INPUT = 3


@click.command(context_settings={"ignore_unknown_options": True})
@click.option("--all", "runs_all", is_flag=True, help="Run all tests outside `slow`, and replace the record.")
@click.argument("options", nargs=-1, type=click.UNPROCESSED)
def main(runs_all: bool, options: tuple[str, ...]) -> None:
    """Run the tests that the changes since their last run can reach, in the checkout that is the working directory.

    The OPTIONS are passed to pytest.
    """
    root = Path.cwd()
    path = locate_record()
    files = read_files(root)
    record = start_record(files) if runs_all else _select(path, files)
    code = 0
    # Collecting all files takes half a minute, so the tests that are most likely to fail get a run of their own before that.
    nearby = [] if runs_all else find_nearby_tests(list_edited_files(root), record)
    if nearby:
        click.echo(f"The tests that import the edited files or are near them run first. Files: {len(nearby)}.")
        code, record = run_due_tests(root, record, nearby, options)
    if record.due and code == 0:
        code, record = run_due_tests(root, record, sorted(record.due), options)
    write_record(path, record)
    if record.due:
        click.echo(f"Files with cases that have failed or not run: {len(record.due)}. The next run includes these cases.")
    sys.exit(code)


def _select(path: Path, files: Files) -> Record:
    """Return the record in which the reached cases are due, and say what will run."""
    earlier = read_record(path)
    try:
        if earlier is None:
            raise CannotJudge(f"There is no record in {path}")
        record = apply_changes(earlier, files)
    except CannotJudge as reason:
        click.echo(f"{reason}, so all tests outside `slow` run and leave a new record. After Ctrl-C, the next run goes on.")
        return start_record(files)
    except SyntaxError as error:
        click.echo(f"{error.filename}:{error.lineno}: expected valid Python: {error.msg}", err=True)
        sys.exit(INVALID_INPUT)
    changes = len(list_changes(earlier.files, files))
    reached = len(earlier.cases) - len(record.cases)
    click.echo(f"Changed files: {changes}. They reach {reached:,} of the {len(earlier.cases):,} cases that had passed.")
    if record.due:
        click.echo(f"Files of tests to run: {len(record.due)}, in about {sum(record.due.values()):.0f} s of processor time.")
    return record


if __name__ == "__main__":
    main()
