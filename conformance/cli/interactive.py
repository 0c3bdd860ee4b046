"""`--interactive` of `failover`, `explore` and `replay`: serves the page for stepping by hand, until Ctrl-C."""

from __future__ import annotations

import os
import sys
import threading
from collections.abc import Sequence
from contextlib import nullcontext, suppress
from functools import partial
from typing import TYPE_CHECKING, TextIO

import click
from click.core import ParameterSource

from kubeproof.conformance.cli.scenario_help import explain_settings
from kubeproof.conformance.cli.table import print_text

if TYPE_CHECKING:
    from kubeproof.conformance.commands.explore.stepping import Origin
    from kubeproof.conformance.interactive.stepper import Stepper
    from kubeproof.conformance.scenarios.scenario import Scenario

interactive_option = click.option("--interactive", is_flag=True, help="Step through it by hand, on a page in your browser.")


def list_given_options() -> list[str]:
    """Return the options that are on the command line."""
    context = click.get_current_context()
    options = [parameter for parameter in context.command.params if isinstance(parameter, click.Option)]
    return [
        option.opts[0] for option in options if context.get_parameter_source(option.name or "") is ParameterSource.COMMANDLINE
    ]


def reject_other_options(*accepted: str) -> None:
    """Raise a UsageError for any option on the command line that has no meaning on the page."""
    for flag in list_given_options():
        if flag not in ("--interactive", *accepted):
            raise click.UsageError(f"{flag} cannot be combined with --interactive; remove one of them")


def serve_run(runs: Sequence[str], node: str | None, model: str | None) -> int:
    """Serve the page at the end of a stored path."""
    from kubeproof.conformance.interactive.runs import open_run
    from kubeproof.conformance.scenarios.own_model import import_model

    if len(runs) != 1:
        raise click.UsageError("--interactive opens one saved run; give exactly one file")
    output = sys.stdout  # While a custom model is imported, that name stands for standard error.
    with import_model(model) if model else nullcontext() as own:
        position = open_run(runs[0], own=own, node=node)
        return _serve(position.stepper, position.address, output)


def serve_scenario(scenario: Scenario, origin: Origin | None = None) -> int:
    """Serve the page for a scenario."""
    from kubeproof.conformance.interactive.stepper import Stepper

    names, budgets = origin.read_own_names() if origin else ({}, [])
    return _serve(Stepper(scenario, names=names), None, sys.stdout, origin, budgets)


def serve_model(model: str, settings: Sequence[str], samples: str | None) -> int:
    """Serve the page for a custom model, or for a design with its samples."""
    from kubeproof.conformance.interactive.stepper import Stepper
    from kubeproof.conformance.scenarios.own_model import import_model

    output = sys.stdout
    with import_model(model, samples) as own:
        return _serve(Stepper(own.make_scenario(settings=settings)), None, output)


def _serve(stepper: Stepper, path: str | None, output: TextIO, origin: Origin | None = None, budgets: Sequence[str] = ()) -> int:
    """Serve until interrupted. Without a `path`, the page opens with the documented hazards, or else in the initial state."""
    from kubeproof.conformance.commands.explore.stepping import answer_hazard
    from kubeproof.conformance.interactive.page.server import PageServer
    from kubeproof.conformance.interactive.page.site import Place, Site
    from kubeproof.conformance.run.process.interruption import interrupt_on_signals

    site = Site(stepper, explain_settings(stepper.scenario.system), partial(answer_hazard, origin), budgets)
    site.show(Place())  # A mistake in the model is reported here, like by any other command.
    with suppress(KeyboardInterrupt), interrupt_on_signals(), PageServer(site) as server:
        url = server.url
        if path is not None or not site.has_hazards:
            url += f"#path={path or ''}"
        print(url, file=output, flush=True)  # It is not fitted into the terminal, which would break it.
        print_text(["Open this address in a browser. Ctrl-C stops the server."], sys.stderr)
        if output.isatty():
            _open_browser(url)
        server.serve_forever()
    return 0


def _open_browser(url: str) -> None:
    """Open a graphical browser. Without a display, `webbrowser` would give the terminal to one that has no JavaScript."""
    import webbrowser

    if sys.platform == "darwin" or any(os.environ.get(name) for name in ("DISPLAY", "WAYLAND_DISPLAY", "BROWSER")):
        threading.Thread(target=webbrowser.open, args=[url], daemon=True).start()  # Some browsers block until they exit.
