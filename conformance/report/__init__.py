"""Presents results and traces to people: as terminal text, as an HTML page, and in the formats of other viewers.

Nothing here decides a verdict, or knows a command: what is special to one is in its folder of commands/.

- diagnosis.py is the record that all writers draw. presenter.py makes it for one result, and together.py for a whole command.
  They build on problems.py, opening.py, fields.py and yaml_lines.py.
- screen.py draws it as text. lines.py wraps that, and tables.py lays out tables.
- history.py reads a Run, kubeproof's trace file, for display. text.py prints it, and exports.py converts it.
- pictures.py chooses the diagram of a Run. sequence.py prepares that of a failover, branch.py that of a sweep, and raft.py
  that of Raft.
- page.py fills the Jinja templates of `--report`.
"""

from collections.abc import Sequence
from importlib.util import find_spec
from typing import BinaryIO

from kubeproof.conformance.report.presenter import AnyPresenter
from kubeproof.conformance.run.process.extras import format_install_command
from kubeproof.conformance.run.results.result import InvalidInput


def require_extra() -> None:
    """Raise InvalidInput if Jinja is missing. Commands call this first, since an error after the work would hide the verdict."""
    if find_spec("jinja2") is None:
        raise InvalidInput("--report", None, f"needs the extra `report`: {format_install_command('report')}")


def write_report(file: BinaryIO, presenters: Sequence[AnyPresenter]) -> None:
    """Write an HTML page. Jinja is optional and slow to import, so it is imported only here."""
    from kubeproof.conformance.report.page import write_page

    write_page(file, presenters)
