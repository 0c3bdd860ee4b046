"""The guide's call of the recorder for Go compiles. tests/conformance/recorders runs such a call under faults."""

import pytest

from kubeproof.conformance.recorders import RECORDERS
from tests.blocks import read_block
from tests.guides.terminal import fill_in, needs

pytestmark = [pytest.mark.long, pytest.mark.slow]

HASHICORP = """package application

import ("os"; "github.com/hashicorp/raft"; "kubeproof/hashicorp_raft/internal/recorder")

func Start(config *raft.Config, fsm raft.FSM, logs raft.LogStore, stable raft.StableStore,
    snapshots raft.SnapshotStore, transport raft.Transport) (*raft.Raft, error) {
    BLOCK
    return node, err
}
"""


@needs("go")
def test_the_call_in_go(terminal):
    for name in ("go.mod", "go.sum"):
        terminal.copy(RECORDERS["hashicorp-raft"].folder / name, name)
    terminal.write("start.go", fill_in(HASHICORP, {"BLOCK": read_block("docs/recording-raft.md", "recorder.NewRaft")}))
    terminal.run("kubeproof recorder hashicorp-raft internal/recorder; go build .")
