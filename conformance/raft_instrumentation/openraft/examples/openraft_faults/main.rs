//! `openraft_faults FOLDER FIRST_SEED LAST_SEED [BUG]` writes the trace of a cluster under faults for each seed.
//!
//! A run has one thread, and tokio's paused clock.

mod network;
mod storage;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{Cursor, Write};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use openraft::{ChangeMembers, Config, EmptyNode, Entry, EntryPayload, Raft, ServerState, SnapshotPolicy};

use network::{Network, Port};
use storage::{Disk, Process};

openraft::declare_raft_types!(pub Types: D = u32, R = (), Node = EmptyNode);

const NODES: u64 = 5;
const ROUNDS: u32 = 40;

async fn pause(longest_ms: u64) {
    tokio::time::sleep(Duration::from_millis(fastrand::u64(1..=longest_ms))).await
}

fn command(entry: &Entry<Types>) -> Vec<u8> {
    match entry.payload {
        EntryPayload::Normal(command) => command.to_be_bytes().to_vec(),
        _ => vec![],
    }
}

/// The trace as one process sees it: nothing arrives after its crash.
struct Output(File, Process);

impl Write for Output {
    fn write(&mut self, line: &[u8]) -> std::io::Result<usize> {
        match self.1.is_running() {
            true => self.0.write(line),
            false => Ok(line.len()),
        }
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

struct Cluster {
    trace: File,
    bug: String,
    network: Arc<Mutex<Network>>,
}

impl Cluster {
    fn node(&self, id: u64) -> (Raft<Types>, Process) {
        self.network.lock().unwrap().nodes[&id].clone()
    }

    async fn start(&self, id: u64, disk: Disk) {
        // A range with one value, because the library's own choice has no seed.
        let timeout = fastrand::u64(500..1000);
        let config = Config {
            heartbeat_interval: 200,
            election_timeout_min: timeout,
            election_timeout_max: timeout + 1,
            max_payload_entries: fastrand::u64(1..8),
            snapshot_policy: SnapshotPolicy::Never,
            max_in_snapshot_log_to_keep: fastrand::u64(..4),
            ..Config::default()
        };
        let process = Process::new(disk);
        let out = Output(self.trace.try_clone().unwrap(), process.clone());
        let (log, machine) = kubeproof_openraft::record(id, process.clone(), process.clone(), command, out).await.unwrap();
        let port = Port { id, process: process.clone(), network: self.network.clone() };
        let raft = Raft::new(id, Arc::new(config), port, log, machine).await.unwrap();
        self.network.lock().unwrap().nodes.insert(id, (raft, process));
    }

    /// Kills a process, perhaps between a write and its fact.
    async fn restart(&self, id: u64) {
        let (raft, process) = self.node(id);
        let mut disk = process.crash();
        raft.shutdown().await.ok();
        match self.bug.as_str() {
            "" => {}
            "vote_forgotten" => disk.vote = None,
            "entries_lost" => disk.entries.retain(|entry| Some(entry.log_id) <= disk.committed),
            unknown => panic!("unknown bug {unknown}"),
        }
        pause(1000).await;
        self.start(id, disk).await
    }

    async fn disturb(&self, target: u64, leader: Option<Raft<Types>>) {
        let change = match fastrand::u8(..16) {
            0..2 => return self.network.lock().unwrap().is_cut_off[target as usize] ^= true,
            2..4 => return self.network.lock().unwrap().is_cut_off.fill(false),
            4..7 => return self.restart(target).await,
            7..10 => return self.node(target).0.trigger().snapshot().await.unwrap(),
            10 => return self.node(target).0.trigger().elect().await.unwrap(),
            11 => ChangeMembers::AddNodes(BTreeMap::from([(target, EmptyNode {})])),
            12..14 => ChangeMembers::AddVoters(BTreeMap::from([(target, EmptyNode {})])),
            14 => ChangeMembers::RemoveVoters(BTreeSet::from([target])),
            _ => return,
        };
        if let Some(leader) = leader {
            tokio::spawn(async move { leader.change_membership(change, fastrand::bool()).await });
        }
    }

    async fn run(&self) {
        for id in 0..NODES {
            self.start(id, Disk::default()).await;
        }
        self.node(fastrand::u64(..3)).0.initialize(BTreeSet::from([0, 1, 2])).await.unwrap();
        for _ in 0..ROUNDS {
            pause(800).await;
            let (mut target, mut leader) = (fastrand::u64(..NODES), None);
            for id in 0..NODES {
                let (raft, _) = self.node(id);
                if raft.metrics().borrow().state == ServerState::Leader {
                    for _ in 0..fastrand::u8(1..=2) {
                        raft.client_write_ff(fastrand::u32(..)).await.unwrap();
                    }
                    leader = Some(raft);
                    target = if fastrand::u8(..3) == 0 { id } else { target };
                }
            }
            pause(50).await;
            self.disturb(target, leader).await;
        }
        // The nodes and the network refer to each other, and would keep the file open.
        self.network.lock().unwrap().nodes.clear();
    }
}

fn main() {
    // tokio would go on after a panic of the library in one of its tasks.
    std::panic::set_hook(Box::new(|panic| {
        eprintln!("{panic}");
        std::process::exit(101)
    }));
    let argument = |position| std::env::args().nth(position).unwrap_or_default();
    for seed in argument(2).parse().unwrap()..=argument(3).parse().unwrap() {
        fastrand::seed(seed);
        let mut trace = File::create(format!("{}/{seed}.ndjson", argument(1))).unwrap();
        writeln!(trace, r#"{{"kubeproof":"raft-facts","version":1,"ordered":true}}"#).unwrap();
        let network = Arc::new(Mutex::new(Network { is_lossless: fastrand::bool(), ..Network::default() }));
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
        runtime.block_on(Cluster { trace, bug: argument(4), network }.run());
    }
}
