"""Starts the implementation that `--node` names, for long runs."""

from collections.abc import Iterator
from contextlib import contextmanager

from kubeproof.conformance.nodes.catalogue import REFERENCE, find_command, query_abilities
from kubeproof.conformance.nodes.long_runs.members import LONG_RUN, TICK, Library
from kubeproof.conformance.nodes.long_runs.program import start_programs
from kubeproof.conformance.nodes.long_runs.reference import create_reference
from kubeproof.conformance.nodes.programs import PROGRAMS
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import shortened

NEEDS = f"the option `{LONG_RUN}`, the event `{TICK}` and `election_ticks` in its response to `hello`"


def has_long_runs(node: str) -> bool:
    """Return whether an implementation offers long runs. Raises InvalidInput."""
    return node == REFERENCE or LONG_RUN in query_abilities(node).options


@contextmanager
def open_library(node: str) -> Iterator[Library]:
    """Provide the members of an implementation during a block. Raises InvalidInput."""
    if node == REFERENCE:
        yield create_reference()
        return
    if command := find_command(node):
        with start_programs(command) as library:
            if library.family not in (None, *PROGRAMS):
                expected = f"expected one of {', '.join(PROGRAMS)} as `library` in the response to `hello`"
                raise InvalidInput(node, None, f"{expected}, got {shortened(str(library.family))}")
            if LONG_RUN in library.options and TICK in library.events and library.election_ticks:
                yield library
                return
    raise InvalidInput(node, None, f"expected an adapter for long runs, which has {NEEDS}")
