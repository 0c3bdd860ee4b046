"""Writes a failed long run as a Run, whose header has all that `kubeproof replay` needs to repeat it."""

from collections.abc import Iterator

import msgspec

from kubeproof.conformance.nodes.catalogue import NAMES
from kubeproof.conformance.nodes.long_runs.features import Features
from kubeproof.conformance.nodes.long_runs.libraries import open_library
from kubeproof.conformance.nodes.long_runs.run import Case, Run, repeat_run
from kubeproof.conformance.nodes.long_runs.storm import Move
from kubeproof.conformance.nodes.options import validate_node_options
from kubeproof.conformance.run.reading.ndjson import explain_validation_error
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.run import LONG_RUN_SYSTEM, Event, Header, LineSink, write_run
from kubeproof.conformance.run.settings.acceptance import read_property


class Saved(msgspec.Struct, forbid_unknown_fields=True):
    """The options of the header. `node` is None for a user's program or checkout, since a file must never start one."""

    node: str | None
    key: str
    features: Features
    storm: list[Move]
    has_calm: bool

    @property
    def case(self) -> Case:
        return Case(self.features, self.storm, self.has_calm)


def read_saved(header: Header) -> Saved:
    """Return the options of a header. Raises InvalidInput."""
    try:
        return msgspec.convert(header.options, Saved)
    except msgspec.ValidationError as error:
        raise InvalidInput("options", None, explain_validation_error(str(error), Saved)) from None


def repeat_saved(saved: Saved, node: str | None) -> Run:
    """Take a saved run again, on the `node` of the command line, or else on the shipped one in the file. Raises InvalidInput."""
    if node is None and saved.node not in NAMES:
        raise InvalidInput("node", None, "expected --node with the checkout or the command that has made this run")
    with open_library(node or str(saved.node)) as library:
        validate_node_options(saved.features.options, library.options)
        run = repeat_run(library, saved.case)
    if saved.key in run.failures:
        return run
    # An earlier version may have named the cause differently. The replay still compares each step.
    alike = [found for found in run.failures.values() if found[0].property == read_property(saved.key)]
    return run._replace(failures={saved.key: alike[-1]}) if alike else run


def write_long_run(file: LineSink, saved: Saved, run: Run) -> None:
    """Write a run, with one event for each step."""
    header = Header(system=LONG_RUN_SYSTEM, source="kubeproof explore --node", options=msgspec.to_builtins(saved))
    write_run(file, header, _generate_events(run))


def _generate_events(run: Run) -> Iterator[Event]:
    for step in run.cluster.history:
        state = step.after.state
        told = {"role": state.role.value, "term": state.term, "last_index": step.after.last[1], "commit": state.commit_index}
        if step.packet:
            message = {"from": step.packet.sender, "type": step.packet.message.type}
            yield Event(action="receive", actor=str(step.member), state=told, message=message)
        elif step.event:
            arguments = None if step.event.argument is None else {"argument": step.event.argument}
            yield Event(action=step.event.name, actor=str(step.member), state=told, args=arguments)
