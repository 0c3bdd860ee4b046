"""Source files that users copy into their own programs, so that their Raft library writes a trace for `kubeproof check`.

A recorder wraps the library's node, or its storage, and prints each state change in the format `raft-facts`. `RECORDERS`
tells `kubeproof recorder` which files to copy, and which instructions to print. The folder of a library also has a program that
runs it with the recorder under faults (benchmarks/fault_runs.py).
"""

from pathlib import Path
from typing import NamedTuple


class Recorder(NamedTuple):
    """The files that a user needs of a recorder, and what to do with them. `usage` has the placeholder {folder}."""

    folder: Path
    files: tuple[str, ...]
    usage: str


_HERE = Path(__file__).parent

RECORDERS = {
    "hashicorp-raft": Recorder(
        _HERE / "hashicorp_raft",
        ("recorder.go", "stores.go", "fsm.go"),
        "import the package in {folder}, and call recorder.NewRaft(file, ...) instead of raft.NewRaft(...)",
    ),
    "tikv-raft": Recorder(
        _HERE / "tikv_raft",
        ("Cargo.toml", "src/lib.rs"),
        "run `cargo add --path {folder}`, and put kubeproof_tikv_raft::RecordedNode around your RawNode",
    ),
    "openraft": Recorder(
        _HERE / "openraft",
        ("Cargo.toml", "src/lib.rs", "src/trace.rs"),
        "run `cargo add --path {folder}`, and pass your log store and state machine through kubeproof_openraft::record",
    ),
    "python": Recorder(
        _HERE / "python",
        ("raft_recorder.py",),
        "import raft_recorder from {folder}, and record a fact in each hook of your storage and state machine",
    ),
}
