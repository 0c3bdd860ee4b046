"""`kubeproof doctor`: shows whether this machine can render and download, and which optional dependencies are installed.

It first tries Helm, kustomize, git and ORAS as `verify` does. Then it lists Python extras, programs such as etcd and kubectl,
and third-party Raft libraries, each with its purpose and how to get it. Missing parts are no error.
"""

import re
import shutil
from collections.abc import Iterator
from importlib.util import find_spec

import click

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.options import json_option, print_listing
from kubeproof.conformance.run.process.extras import format_install_command

HEADS = {"part": "PART", "purpose": "USED FOR", "state": "STATE"}
TRIED = {
    "helm": "rendering and downloading charts",
    "kustomize": "building kustomizations",
    "git": "verify --base, and downloading repositories",
    "oras": "downloading OCI artifacts of Flux",
}
TRIAL_TIMEOUT_S = 60
VERSION = re.compile(rb"\d+\.\d+\.\d+")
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


@click.command(cls=Command, manual="start.md")
@json_option
def doctor(as_json: bool) -> int:
    """Test whether Helm, kustomize, git and ORAS work, and list the optional parts of kubeproof.

    It says how to get each missing part. Everything else works without them.
    """
    parts = [*_try_programs(), *_list_parts()]
    rows = [{"part": part, "purpose": purpose, "state": state} for part, purpose, state in parts]
    print_listing(rows if as_json else [HEADS, *rows], as_json=as_json)
    return 0


def _try_programs() -> Iterator[tuple[str, str, str]]:
    """Yield the name, purpose and state of each program that `verify` runs, and then those of network namespaces."""
    from kubeproof.conformance.run.limits import LimitReached, Limits
    from kubeproof.conformance.systems.kubernetes.inputs.programs.health import find_kustomize, try_program
    from kubeproof.conformance.systems.kubernetes.inputs.programs.isolation import probe_program

    is_isolated = {}
    for name, purpose in TRIED.items():
        program = find_kustomize()[0] if name == "kustomize" else name
        path = shutil.which(program)
        try:
            fault = try_program(name, Limits(TRIAL_TIMEOUT_S))
        except LimitReached:
            yield name, purpose, f"broken: {path} does not finish a trivial input within {TRIAL_TIMEOUT_S} s"
            continue
        if fault:
            yield name, purpose, f"broken: {fault}" if path else f"missing: {fault.fix}"
            continue
        probe = probe_program(program)
        is_isolated[program] = bool(probe.launcher)
        version = VERSION.search(probe.version)
        yield name, purpose, f"works: {path}, version {version[0].decode() if version else 'unknown'}"
    yield "namespaces", "keeping these programs from unlisted hosts", _describe_namespaces(is_isolated)


def _describe_namespaces(is_isolated: dict[str, bool]) -> str:
    if not is_isolated:
        return "not tried, since none of these programs works"
    if exposed := [name for name in is_isolated if not is_isolated[name]]:
        return f"missing: only proxy variables restrict {', '.join(exposed)}; on Linux, install unshare and allow user namespaces"
    return "works: each runs in a network namespace"


def _list_parts() -> Iterator[tuple[str, str, str]]:
    """Yield the name of each part, what it is for, and its state."""
    from kubeproof.conformance.cli.adapters import list_installers
    from kubeproof.conformance.nodes.catalogue import explain_not_installed
    from kubeproof.conformance.run.disk.cache import locate_cache_folder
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
