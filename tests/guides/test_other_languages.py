"""The blocks of the guides that need Go or Rust. Calls of recorders are only compiled, since other tests run the like."""

import pytest

from kubeproof.conformance.raft_instrumentation import RECORDERS
from kubeproof.conformance.run.disk.cache import locate_cache_folder
from tests.blocks import ROOT, read_block
from tests.guides.terminal import fill_in, needs

pytestmark = pytest.mark.long

HASHICORP = """package application

import ("os"; "github.com/hashicorp/raft"; "kubeproof/hashicorp_raft/internal/recorder")

func Start(config *raft.Config, fsm raft.FSM, logs raft.LogStore, stable raft.StableStore,
    snapshots raft.SnapshotStore, transport raft.Transport) (*raft.Raft, error) {
    BLOCK
    return node, err
}
"""
TIKV = """
use kubeproof_tikv_raft::RecordedNode;
use raft::prelude::*;

trait Machine { fn applied_index(&self) -> u64; fn apply(&mut self, entry: Entry); }

fn start(config: Config, storage: impl Storage, logger: slog::Logger, mut machine: impl Machine) -> Outcome { BLOCK Ok(()) }
"""
OPENRAFT = """
use openraft::{storage::{RaftLogStorage, RaftStateMachine}, Config, Raft, RaftNetworkFactory, RaftTypeConfig};

async fn start<C: RaftTypeConfig<NodeId = u64>>(
    id: u64, config: std::sync::Arc<Config>, network: impl RaftNetworkFactory<C>,
    log: impl RaftLogStorage<C>, machine: impl RaftStateMachine<C>, command: fn(&C::Entry) -> Vec<u8>,
) -> Outcome { BLOCK Ok(()) }
"""
RUST = "use std::fs::OpenOptions; type Outcome = Result<(), Box<dyn std::error::Error>>; fn main() {}"


@needs("go")
def test_the_call_in_go(terminal):
    for name in ("go.mod", "go.sum"):
        terminal.copy(RECORDERS["hashicorp-raft"].folder / name, name)
    terminal.write("start.go", fill_in(HASHICORP, {"BLOCK": read_block("docs/checking-traces.md", "recorder.NewRaft")}))
    terminal.run("kubeproof recorder hashicorp-raft internal/recorder; go build .")


@pytest.mark.slow
@needs("cargo")
@pytest.mark.parametrize(
    ("library", "program", "block"),
    [
        ("tikv-raft", TIKV, read_block("docs/checking-traces.md", "RecordedNode::new")),
        ("openraft", OPENRAFT, read_block("docs/checking-traces.md", "kubeproof_openraft::record")),
    ],
    ids=["tikv-raft", "openraft"],
)
def test_the_calls_in_rust(terminal, library, program, block):
    terminal.copy(RECORDERS[library].folder, ".")
    terminal.write("examples/guide.rs", RUST + fill_in(program, {"BLOCK": block}))
    terminal.variables.setdefault("CARGO_TARGET_DIR", str(locate_cache_folder("fault_runs")))
    terminal.run("cargo check --quiet --locked --config profile.dev.debug=false --example guide")


@pytest.mark.slow
@needs("go")
def test_a_suite_of_envtest(terminal):
    terminal.copy(ROOT / "tests/guides/envtest", ".")
    terminal.copy(ROOT / "tests/guides/shops/config/default/crd.yaml", "crd.yaml")
    assert "ok  \tsuite" in terminal.run(read_block("docs/control-plane.md", "go test"))
