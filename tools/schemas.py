"""Generates the JSON Schemas of Runs, facts, the node protocol and results from their types. `make docs` writes them."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

from msgspec import json

from kubeproof.conformance.nodes import protocol
from kubeproof.conformance.run.run import Event, Header
from kubeproof.conformance.systems.raft.facts import lines as facts
from kubeproof.conformance.systems.raft.trace import raft_events
from tools import result_types

FOLDER = Path(__file__).parents[1] / "conformance"
STORED = FOLDER / "systems/raft/trace/run-v1.schema.json"
STORED_FACTS = FOLDER / "systems/raft/trace/facts-v1.schema.json"
STORED_NODE = FOLDER / "nodes/node-v1.schema.json"
STORED_RESULT = FOLDER / "run/results/details/result-v1.schema.json"
_DIALECT = "https://json-schema.org/draft/2020-12/schema"
_REF = "#/$defs/{name}"


def run_schema() -> dict[str, Any]:
    """One line of a Run: a header or an event of any system. `$defs/RaftEvent` is one of Raft's events."""
    (header, event, raft_event), definitions = json.schema_components((Header, Event, raft_events.Event), ref_template=_REF)
    # `Header` fills these in for writers.
    definitions["Header"]["required"] = ["kubeproof", "version", "system"]
    return {
        "$schema": _DIALECT,
        "title": "kubeproof run v1: one line",
        "anyOf": [header, event],
        "$defs": {**definitions, "RaftEvent": raft_event},
    }


def facts_schema() -> dict[str, Any]:
    """One line of the format `raft-facts`: the version line or a fact."""
    lines, definitions = json.schema_components((facts.Version, facts.Fact), ref_template=_REF)
    return {"$schema": _DIALECT, "title": "kubeproof raft-facts v1: one line", "anyOf": list(lines), "$defs": definitions}


def node_schema() -> dict[str, Any]:
    """One line of the node protocol: a call or a response."""
    calls = (protocol.Hello, protocol.Init, protocol.Restore, protocol.Step, protocol.Observe)
    responses = (protocol.Greeting, protocol.Begun, protocol.Restored, protocol.Stepped, protocol.Situation)
    lines, definitions = json.schema_components((*calls, *responses), ref_template=_REF)
    return {
        "$schema": _DIALECT,
        "title": "kubeproof node protocol v1: one line",
        "anyOf": [{"$ref": "#/$defs/Call"}, {"$ref": "#/$defs/Answer"}],
        "$defs": {**definitions, "Call": {"anyOf": list(lines[: len(calls)])}, "Answer": {"anyOf": list(lines[len(calls) :])}},
    }


def result_schema() -> dict[str, Any]:
    """One line of the output of `--json`."""
    return {"$schema": _DIALECT, "title": "kubeproof result v1: one line", **result_types.build_schema()}


def formatted(schema: Callable[[], dict[str, Any]] = run_schema) -> bytes:
    """A schema as it is stored."""
    return json.format(json.encode(schema(), order="deterministic"), indent=2) + b"\n"


def write_schemas() -> None:
    """Write all schemas to their files."""
    STORED.write_bytes(formatted(run_schema))
    STORED_FACTS.write_bytes(formatted(facts_schema))
    STORED_NODE.write_bytes(formatted(node_schema))
    STORED_RESULT.write_bytes(formatted(result_schema))


if __name__ == "__main__":
    write_schemas()
