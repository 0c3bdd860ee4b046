"""`kubeproof recorder`: copies tracing code for a Raft library into the user's project.

To check a program that uses hashicorp/raft, for example, that program has to print a trace. raft_instrumentation/ has a small
wrapper for each supported library, as source code that the user builds in. All target files are checked before any is written, so
a conflict leaves no partial copy.
"""

import shlex
from pathlib import Path

import click

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.table import print_text
from kubeproof.conformance.raft_instrumentation import RECORDERS
from kubeproof.conformance.report.lines import make_printable
from kubeproof.conformance.run.disk.files import write_atomically


@click.command(cls=Command, manual="checking-traces.md")
@click.argument("library", type=click.Choice(list(RECORDERS)))
@click.argument("folder", type=click.Path(file_okay=False, path_type=Path))
def recorder(library: str, folder: Path) -> int:
    """Copy a recorder into your project, so that your Raft library writes a trace for `check`.

    A recorder is a small wrapper around the published library. No file in FOLDER is overwritten.

    \b
    Examples:
      kubeproof recorder hashicorp-raft internal/recorder
      kubeproof recorder openraft crates/recorder
    """
    chosen = RECORDERS[library]
    sources = {folder / name: (chosen.folder / name).read_bytes() for name in chosen.files}
    try:
        for path, source in sources.items():
            if path.exists() and path.read_bytes() != source:
                raise click.ClickException(make_printable(f"{path} exists already: remove it, or name another folder"))
        for path, source in sources.items():
            path.parent.mkdir(parents=True, exist_ok=True)
            if not path.exists():
                with write_atomically(str(path), "FOLDER") as file:
                    file.write(source)
    except OSError as error:
        raise click.ClickException(make_printable(f"cannot write to {error.filename or folder}: {error.strerror}")) from None
    print_text([f"Copied {', '.join(chosen.files)}."])
    click.echo(make_printable(f"Next: {chosen.usage.format(folder=shlex.quote(str(folder)))}."))
    return 0
