// Shows the bugs of raft-ignored-terms.md in tikv's raft 0.7.0, with real timers. As src/main.rs of a new package:
//
//     cargo add slog protobuf@2 && cargo add raft@=0.7.0 --no-default-features --features protobuf-codec && cargo run

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use protobuf::Message as _;
use raft::eraftpb::{ConfChange, ConfChangeType, Entry, EntryType, Message};
use raft::storage::MemStorage;
use raft::{Config, RawNode};

const TICK: Duration = Duration::from_millis(20);

type Cluster = BTreeMap<u64, RawNode<MemStorage>>;

fn apply(node: &mut RawNode<MemStorage>, entries: Vec<Entry>) {
    for entry in entries.iter().filter(|entry| entry.entry_type == EntryType::EntryConfChange) {
        node.apply_conf_change(&ConfChange::parse_from_bytes(&entry.data).unwrap()).unwrap();
    }
}

/// Lets a tick pass at a node, stores and applies what it has ready, and returns its messages.
fn advance(node: &mut RawNode<MemStorage>) -> Vec<Message> {
    node.tick();
    let mut ready = node.ready();
    node.store().wl().append(ready.entries()).unwrap();
    apply(node, ready.take_committed_entries());
    let mut messages = [ready.take_messages(), ready.take_persisted_messages()].concat();
    let mut rest = node.advance(ready);
    messages.extend(rest.take_messages());
    apply(node, rest.take_committed_entries());
    node.advance_apply();
    messages
}

/// Lets time pass. Only the `connected` members reach each other.
fn run(cluster: &mut Cluster, seconds: u64, connected: &[u64]) {
    let started = Instant::now();
    while started.elapsed().as_secs() < seconds {
        std::thread::sleep(TICK);
        let messages: Vec<_> = cluster.values_mut().flat_map(advance).collect();
        for message in messages.into_iter().filter(|each| connected.contains(&each.from) && connected.contains(&each.to)) {
            let _ = cluster.get_mut(&message.to).unwrap().step(message);
        }
    }
}

fn change(cluster: &mut Cluster, change_type: ConfChangeType, node_id: u64) {
    let change = ConfChange { change_type, node_id, ..ConfChange::default() };
    cluster.get_mut(&1).unwrap().propose_conf_change(vec![], change).unwrap();
}

fn commits(pre_vote: bool, leader: u64) -> bool {
    let logger = slog::Logger::root(slog::Discard, slog::o!());
    let mut cluster = Cluster::from([1, 2, 3, 4].map(|id| {
        let config = Config { pre_vote, election_tick: 10, heartbeat_tick: 1, ..Config::new(id) };
        (id, RawNode::new(&config, MemStorage::new_with_conf_state((vec![1, 2, 3], vec![])), &logger).unwrap())
    }));
    cluster.get_mut(&1).unwrap().campaign().unwrap();
    run(&mut cluster, 1, &[1, 2, 3]);
    change(&mut cluster, ConfChangeType::AddNode, 4);
    run(&mut cluster, 1, &[1, 2, 4]);
    change(&mut cluster, ConfChangeType::RemoveNode, 2);
    run(&mut cluster, 1, &[1, 2, 4]);
    cluster.get_mut(&1).unwrap().transfer_leader(leader);
    run(&mut cluster, 10, &[1, 4]);
    cluster.retain(|id, _| *id > 2);
    run(&mut cluster, 30, &[3, 4]);
    let before = cluster[&4].raft.raft_log.committed;
    let _ = cluster.get_mut(&4).unwrap().propose(vec![], b"x".to_vec());
    run(&mut cluster, 1, &[3, 4]);
    for (id, node) in &cluster {
        println!("  member {id} is a {:?} in term {}", node.raft.state, node.raft.term);
    }
    cluster[&4].raft.raft_log.committed > before
}

fn main() {
    for leader in [1, 4] {
        println!("member {leader} led last, control with PreVote: a command is committed: {}", commits(true, leader));
        println!("member {leader} led last, without PreVote: a command is committed: {}", commits(false, leader));
    }
}
