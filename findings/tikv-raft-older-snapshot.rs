// Shows the bug of tikv-raft-older-snapshot.md in tikv's raft 0.7.0, with real timers. As src/main.rs of a new package:
//
//     cargo add slog && cargo add raft@=0.7.0 --no-default-features --features protobuf-codec && cargo run

use std::time::{Duration, Instant};

use raft::eraftpb::{Entry, Message, MessageType};
use raft::storage::MemStorage;
use raft::{Config, RawNode, SnapshotStatus, Storage};

const PATIENCE: Duration = Duration::from_secs(30);
const TICK: Duration = Duration::from_millis(100);

struct Member {
    node: RawNode<MemStorage>,
    applied: Vec<Entry>,
}

impl Member {
    fn new(id: u64) -> Self {
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let config = Config { check_quorum: true, pre_vote: true, ..Config::new(id) };
        let disk = MemStorage::new_with_conf_state((vec![1, 2, 3], vec![]));
        Self { node: RawNode::new(&config, disk, &logger).unwrap(), applied: Vec::new() }
    }

    /// Stores and applies what the node has ready, and returns its messages.
    fn settle(&mut self) -> Vec<Message> {
        let mut messages = Vec::new();
        while self.node.has_ready() {
            let mut ready = self.node.ready();
            let disk = self.node.store().clone();
            if !ready.snapshot().is_empty() {
                disk.wl().apply_snapshot(ready.snapshot().clone()).unwrap();
            }
            disk.wl().append(ready.entries()).unwrap();
            self.applied.extend(ready.take_committed_entries());
            messages.extend(ready.take_messages());
            messages.extend(ready.take_persisted_messages());
            let mut rest = self.node.advance(ready);
            disk.wl().set_hardstate(self.node.raft.hard_state());
            self.applied.extend(rest.take_committed_entries());
            messages.extend(rest.take_messages());
            self.node.advance_apply();
        }
        messages
    }

    fn applied_at(&self, index: u64) -> Option<&Entry> {
        self.applied.iter().find(|entry| entry.index == index)
    }
}

struct Group([Member; 3]);

impl Group {
    fn node(&mut self, id: u64) -> &mut RawNode<MemStorage> {
        &mut self.0[id as usize - 1].node
    }

    fn deliver(&mut self, message: Message) {
        let (from, to, is_snapshot) = (message.from, message.to, message.has_snapshot());
        self.node(to).step(message).unwrap();
        if is_snapshot {
            self.node(from).report_snapshot(to, SnapshotStatus::Finish);
        }
    }

    /// Delivers the messages that `passes` selects until there are none, and returns the others.
    fn exchange(&mut self, passes: impl Fn(&Message) -> bool) -> Vec<Message> {
        let mut held = Vec::new();
        loop {
            let messages: Vec<_> = self.0.iter_mut().flat_map(Member::settle).collect();
            if messages.is_empty() {
                return held;
            }
            for message in messages {
                if passes(&message) { self.deliver(message) } else { held.push(message) }
            }
        }
    }

    /// Lets time pass until `done` holds for the members and the messages that were held back, and returns those.
    fn wait(&mut self, passes: impl Fn(&Message) -> bool, done: impl Fn(&[Member], &[Message]) -> bool) -> Vec<Message> {
        let started = Instant::now();
        let mut held = self.exchange(&passes);
        while !done(&self.0, &held) {
            assert!(started.elapsed() < PATIENCE, "the group makes no progress");
            std::thread::sleep(TICK);
            for member in &mut self.0 {
                member.node.tick();
            }
            held.extend(self.exchange(&passes));
        }
        held
    }
}

fn run(requests: bool) {
    let mut group = Group([1, 2, 3].map(Member::new));

    // Member 1 commits entry 1 with member 3. The acknowledgement of member 2 is delayed.
    group.node(1).campaign().unwrap();
    let acknowledgement = group.exchange(|m| m.from != 2 || m.get_msg_type() != MessageType::MsgAppendResponse).remove(0);

    // It replaces its log with a snapshot, and therefore sends that to member 2. The snapshot is delayed, too.
    let disk = group.node(1).store().clone();
    let compacted = disk.snapshot(0, 1).unwrap();
    disk.wl().apply_snapshot(compacted).unwrap();
    let snapshot = group.wait(|m| !m.has_snapshot(), |_, held| !held.is_empty()).remove(0);
    assert_eq!((snapshot.to, snapshot.get_snapshot().get_metadata().index), (2, 1));
    group.deliver(acknowledgement);
    group.exchange(|_| true);

    // It commits entry 2 with member 2, and is cut off before it can announce that.
    group.node(1).propose(vec![], b"write".to_vec()).unwrap();
    group.wait(|m| m.to != 3 && m.commit < 2, |members, _| members[0].applied_at(2).is_some());
    let without_leader = |m: &Message| m.from != 1 && m.to != 1;

    if requests {
        group.node(2).request_snapshot().unwrap();
        group.exchange(without_leader);
    }
    group.deliver(snapshot);
    group.exchange(without_leader);
    println!("  after the snapshot, the log of member 2 ends at {}", group.node(2).store().last_index().unwrap());

    group.wait(without_leader, |members, _| members.iter().all(|member| member.applied_at(2).is_some()));
    for member in &group.0 {
        let entry = member.applied_at(2).unwrap();
        let data = String::from_utf8_lossy(&entry.data);
        println!("  at index 2, member {} has applied {data:?} of term {}", member.node.raft.id, entry.term);
    }
}

fn main() {
    for (requests, case) in [(false, "control, no request"), (true, "member 2 requests a snapshot")] {
        println!("{case}:");
        run(requests);
    }
}
