"""`kubeproof doctor`: shows which optional dependencies are installed, what each is for, and how to get it.

These are Python extras, external programs such as etcd and kubectl, and third-party Raft libraries. It is where a user looks
when a command has skipped something. Missing parts are no error.
"""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from importlib.util import find_spec

import click

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.options import json_option, print_listing
from kubeproof.conformance.run.extras import format_install_command

HEADS = {"part": "PART", "purpose": "USED FOR", "state": "STATE"}
EXTRAS = {
    "server": (("cryptography", "httptools", "hypothesis", "psutil", "uvicorn"), "kubeproof serve and operator"),
    "report": (("jinja2",), "HTML pages"),
    "scale": (("ray",), "--ray, for work on several machines"),
    "second-opinion": (("cvc5",), "kubeproof prove --second-opinion"),
}
"""The modules of each extra, and what they are for."""
PROGRAMS = {
    "etcd": ("kubeproof record etcd", "https://etcd.io/docs/latest/install"),
    "kubectl": ("talking to kubeproof serve", "https://kubernetes.io/docs/tasks/tools"),
    "kube-apiserver": ("kubeproof conform apiserver, replay --real", "https://kubernetes.io/releases/download"),
    "kube-scheduler": ("kubeproof conform scheduler, replay --real", "https://kubernetes.io/releases/download"),
    "go": ("building the adapters of Raft libraries in Go", "https://go.dev/dl"),
}


@click.command(cls=Command, manual="install.md")
@json_option
def doctor(as_json: bool) -> int:
    """List the optional parts of kubeproof that are installed, and say how to get the others.

    Everything else works without them.
    """
    rows = [{"part": part, "purpose": purpose, "state": state} for part, purpose, state in _list_parts()]
    print_listing(rows if as_json else [HEADS, *rows], as_json=as_json)
    return 0


def _list_parts() -> Iterator[tuple[str, str, str]]:
    """Yield the name of each part, what it is for, and its state."""
    from kubeproof.conformance.cli.adapters import list_installers
    from kubeproof.conformance.nodes.catalogue import explain_not_installed
    from kubeproof.conformance.run.cache import locate_cache_folder
    from kubeproof.conformance.run.limits import available_processors

    yield "cache", "compiled search, results of earlier searches", str(locate_cache_folder())
    yield "processors", "searches and proofs", str(available_processors())
    for extra, (modules, purpose) in EXTRAS.items():
        missing = [each for each in modules if find_spec(each) is None]
        yield f"[{extra}]", purpose, f"missing: {format_install_command(extra)}" if missing else "installed"
    for program, (purpose, source) in PROGRAMS.items():
        yield program, purpose, shutil.which(program) or f"missing: see {source}"
    for name in list_installers():
        state = f"missing: kubeproof adapters {name}" if explain_not_installed(name) else "installed"
        yield name, "testing this Raft library with explore --node", state
