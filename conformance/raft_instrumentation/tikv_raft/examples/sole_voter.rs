//! Shows, without the recorder, that a sole voter's learner can apply a lost command (findings/tikv-raft-sole-voter.md).

use raft::prelude::*;
use raft::storage::MemStorage;

fn start(id: u64) -> RawNode<MemStorage> {
    let storage = MemStorage::new_with_conf_state(ConfState::from((vec![1], vec![2])));
    RawNode::new(&Config::new(id), storage, &slog::Logger::root(slog::Discard, slog::o!())).unwrap()
}

/// Starts node 1 with an empty disk, lets it elect itself, and proposes a command.
fn lead(command: &str) -> RawNode<MemStorage> {
    let mut node = start(1);
    node.campaign().unwrap();
    node.propose(vec![], command.into()).unwrap();
    node
}

/// Handles a Ready: writes it, adds its commands to `applied`, and returns its messages.
fn work(node: &mut RawNode<MemStorage>, applied: &mut Vec<u8>) -> Vec<Message> {
    let mut ready = node.ready();
    node.store().wl().append(ready.entries()).unwrap();
    let (messages, committed) = ([ready.take_messages(), ready.take_persisted_messages()], ready.take_committed_entries());
    let mut light = node.advance(ready);
    applied.extend(committed.iter().chain(light.committed_entries()).flat_map(|entry| entry.data.to_vec()));
    [messages.concat(), light.take_messages()].concat()
}

fn deliver(messages: Vec<Message>, node: &mut RawNode<MemStorage>) {
    messages.into_iter().for_each(|message| node.step(message).unwrap());
}

fn main() {
    let (mut learner, mut by_leader, mut by_learner) = (start(2), vec![], vec![]);
    // The first write of the leader is slow. It sends only what may leave before a write, and then crashes.
    let mut leader = lead("x");
    for _ in 0..2 {
        let mut ready = leader.ready();
        leader.store().wl().append(ready.entries()).unwrap();
        deliver(ready.take_messages(), &mut learner);
        leader.advance_append_async(ready);
        deliver(work(&mut learner, &mut by_learner), &mut leader);
    }
    let mut leader = lead("y");
    for _ in 0..4 {
        deliver(work(&mut leader, &mut by_leader), &mut learner);
        deliver(work(&mut learner, &mut by_learner), &mut leader);
    }
    println!("the leader applied {}, its learner {}", by_leader.escape_ascii(), by_learner.escape_ascii());
}
