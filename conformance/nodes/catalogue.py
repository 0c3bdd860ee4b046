"""Resolves the name of a Raft implementation, as given by `--node` or a scenario, to its adapter.

A name is `reference` (impl/raft), a Python library with its version, or one of the Go and Rust programs that ship with
kubeproof. A folder is a checkout of a library, against which such a program is built. Anything else is taken for the command
line of a custom program that speaks the node protocol. The last two are allowed only in `--node`, since a data file must never
start a program.
"""

import os
import shlex
from collections.abc import Mapping
from hashlib import sha256
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.nodes.checkouts import build_checkout
from kubeproof.conformance.nodes.child import Child
from kubeproof.conformance.nodes.node import Node
from kubeproof.conformance.nodes.options import validate_node_options
from kubeproof.conformance.nodes.programs import PROGRAMS
from kubeproof.conformance.nodes.protocol import Option
from kubeproof.conformance.nodes.pysyncobj import PySyncObj, versions
from kubeproof.conformance.nodes.raftos import Raftos
from kubeproof.conformance.nodes.raftos.release import RELEASE
from kubeproof.conformance.nodes.reference import Reference, list_reference_options
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.raft.model.member import CHANGE, COMPACT, TRANSFER

REFERENCE = "reference"
"""The name of impl/raft."""
PYSYNCOBJ = "pysyncobj-"
PYSYNCOBJ_OPTIONS = ("command_bytes", "batch_bytes")
RAFTOS = f"raftos-{RELEASE.package.version}"

Options = Mapping[str, Option]
"""The configuration of nodes. Missing options have the implementation's defaults."""


class Abilities(NamedTuple):
    """What an implementation says of itself: its options with their defaults, and its events besides the standard ones."""

    options: Options
    events: tuple[str, ...] = ()


def explain_not_installed(name: str) -> str | None:
    """Explain how to install an implementation that is missing. Return None if it is installed."""
    if name in PROGRAMS:
        return PROGRAMS[name].explain_not_built()
    if name == RAFTOS:
        return RELEASE.explain_missing()
    version = name.removeprefix(PYSYNCOBJ)
    return versions.get_release(version).explain_missing() if version in versions.SHA256 else None


def create_node(name: str, members: int, options: Options, own: Options | None = None) -> Node:
    """Create the adapter for a cluster of this implementation. Raises InvalidInput if it is unknown or not installed.

    `options` follow from a scenario's settings. `own` are its `node_options`, which take precedence.
    """
    if missing := explain_not_installed(name):
        raise InvalidInput("node", None, missing)
    if own:
        validate_node_options(own, query_abilities(name).options)
    options = {**options, **(own or {})}
    if name == REFERENCE:
        return Reference(members, options)
    if (command := find_command(name)) is not None:
        return Child(command, members, options)
    if name == RAFTOS:
        _allow_only(options)
        return Raftos(members)
    return _create_pysyncobj(name.removeprefix(PYSYNCOBJ), members, options)


def find_command(name: str) -> str | None:
    """Return the command line of an implementation, or None if it runs in this process. Raises InvalidInput."""
    if name in PROGRAMS:
        if missing := explain_not_installed(name):
            raise InvalidInput("node", None, missing)
        return shlex.quote(str(PROGRAMS[name].locate_binary()))
    if is_checkout(name):
        return shlex.quote(str(build_checkout(name)))
    return name if is_program(name) else None


def query_abilities(name: str) -> Abilities:
    """Ask an implementation what it can do. A program says so itself, so that it is searched alike under any name."""
    node = create_node(name, 1, {})
    if isinstance(node, Child):
        with node:
            return Abilities(node.greeting.options, node.greeting.events)
    if name == REFERENCE:
        return Abilities(list_reference_options(), (TRANSFER, CHANGE, COMPACT))
    if name == RAFTOS:
        return Abilities({})
    return Abilities(dict.fromkeys(PYSYNCOBJ_OPTIONS, 0))


def is_program(name: str) -> bool:
    """Return whether the name is a checkout or a custom program's command line. Either may change between runs."""
    return not name.startswith(PYSYNCOBJ) and name not in (REFERENCE, *PROGRAMS, RAFTOS)


def is_checkout(name: str) -> bool:
    """Return whether the name is a folder."""
    return is_program(name) and os.path.isdir(name)


def explain_ambiguity(name: str) -> str | None:
    """Explain that `--node` names both a shipped adapter and the user's own code, in whose place that would be checked."""
    if name not in NAMES or not (os.path.isdir(name) or os.access(name, os.X_OK)):
        return None
    own = "folder" if os.path.isdir(name) else "program"
    advice = f"write ./{name} for the {own}, or run the command in another folder for the adapter"
    return f"--node {name} names both a shipped adapter and a {own} here: {advice}"


def digest_program(name: str) -> tuple[str, ...]:
    """Digest the files that a command line names, to detect that the program has changed. Its imports are not included."""
    if name in PROGRAMS:
        return (PROGRAMS[name].locate_binary().parent.name,)
    if is_checkout(name):
        return (build_checkout(name).parent.name,)
    if not is_program(name):
        return ()
    named = [Path(word) for word in shlex.split(name)]
    return tuple([sha256(path.read_bytes()).hexdigest() for path in named if path.is_file()])


VERSIONS = tuple(f"{PYSYNCOBJ}{version}" for version in versions.SHA256)
NAMES = (REFERENCE, *PROGRAMS, RAFTOS, *VERSIONS)


def _create_pysyncobj(version: str, members: int, options: Options) -> Node:
    if version not in versions.SHA256:
        raise InvalidInput("node", None, f"expected {' or '.join(VERSIONS)}, got {PYSYNCOBJ}{version}")
    _allow_only(options, *PYSYNCOBJ_OPTIONS)
    return PySyncObj(version, members, **{name: int(size) for name, size in options.items() if size})


def _allow_only(options: Options, *known: str) -> None:
    for name in options:
        if name not in known:
            raise InvalidInput("node", None, f"expected {' and '.join(known) or 'none'} as options of this node, got {name}")
