//! Translates openraft's values into those of a trace, and writes its lines.

use std::io::Write;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use openraft::entry::RaftPayload;
use openraft::{LeaderId, LogId, Membership, Node, RaftLogId, RaftTypeConfig, Vote};
use serde_json::{Value, json};

const IDS: u64 = 1000;

/// openraft allows several leaders in a term, and orders them by their ids. Term 7 of node 2 is written as 7002.
pub fn term(leader: &LeaderId<u64>) -> u64 {
    assert!(leader.node_id < IDS, "a Raft trace needs node ids below {IDS}, not {}", leader.node_id);
    leader.term * IDS + leader.node_id
}

/// openraft counts entries from 0, and a trace from 1.
pub fn index(id: &LogId<u64>) -> u64 {
    id.index + 1
}

/// Returns the index and the term of an entry, or zeros for none.
pub fn position(id: Option<LogId<u64>>) -> (u64, u64) {
    id.map_or((0, 0), |id| (index(&id), term(&id.leader_id)))
}

/// Ids are written as text, because the number 0 stands for no node.
pub fn with_membership<N: Node>(mut fact: Value, membership: &Membership<u64, N>) -> Value {
    for (name, voters) in ["voters", "outgoing"].into_iter().zip(membership.get_joint_config().iter().rev()) {
        fact[name] = voters.iter().map(u64::to_string).collect();
    }
    fact["learners"] = membership.learner_ids().map(|id| id.to_string()).collect();
    fact
}

/// What the log store and the state machine of one node share.
pub struct Trace<C: RaftTypeConfig> {
    id: u64,
    command: fn(&C::Entry) -> Vec<u8>,
    /// None after a write has failed: a trace with a hole would be misjudged.
    out: Mutex<Option<Box<dyn Write + Send>>>,
    applied: AtomicU64,
    writes: AtomicU64,
}

impl<C: RaftTypeConfig<NodeId = u64>> Trace<C> {
    pub fn new(id: u64, command: fn(&C::Entry) -> Vec<u8>, out: Box<dyn Write + Send>) -> Self {
        let mut out = Some(out);
        write_line(&mut out, json!({"kubeproof": "raft-facts", "version": 1, "source": "openraft"}));
        Self { id, command, out: Mutex::new(out), applied: AtomicU64::new(0), writes: AtomicU64::new(0) }
    }

    pub fn applied(&self) -> u64 {
        self.applied.load(Ordering::SeqCst)
    }

    pub fn set_applied(&self, index: u64) {
        self.applied.store(index, Ordering::SeqCst)
    }

    pub fn entries(&self, entries: &[C::Entry]) -> Value {
        let describe = |entry: &C::Entry| {
            let mut described = json!({"term": term(&entry.get_log_id().leader_id), "data": self.digest(entry)});
            if let Some(membership) = entry.get_membership() {
                described["config"] = with_membership(json!({}), membership);
            }
            described
        };
        entries.iter().map(describe).collect()
    }

    /// Stands for a command, which may be large or secret. FNV-1a, unlike `DefaultHasher`, is the same in every build.
    pub fn digest(&self, entry: &C::Entry) -> String {
        if entry.is_blank() || entry.get_membership().is_some() {
            return String::new();
        }
        let mix = |hash: u64, byte: u8| (hash ^ byte as u64).wrapping_mul(0x100000001b3);
        format!("{:016x}", (self.command)(entry).into_iter().fold(0xcbf29ce484222325, mix))
    }

    /// A node's role follows from the vote that it stores.
    pub fn write_role(&self, vote: &Vote<u64>) {
        let role = match (vote.leader_id.node_id == self.id, vote.committed) {
            (true, true) => "leader",
            (true, false) => "candidate",
            (false, _) => "follower",
        };
        self.write("role", json!({"role": role, "term": term(&vote.leader_id)}));
    }

    /// Records a write that is about to start, and returns its number.
    pub fn start_write(&self, name: &str, mut fact: Value) -> u64 {
        let write = self.writes.fetch_add(1, Ordering::SeqCst) + 1;
        fact["write"] = write.into();
        self.write(name, fact);
        write
    }

    /// Records that a write is durable. One that fails needs no fact, because openraft stops then.
    pub fn end_write(&self, write: u64) {
        self.write("stored", json!({"writes": [write]}));
    }

    pub fn write(&self, name: &str, mut fact: Value) {
        let mut out = self.out.lock().unwrap(); // The time is read under the lock, so that it never goes back in the file.
        let time = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_micros() as u64;
        (fact["node"], fact["fact"], fact["time"]) = (self.id.to_string().into(), name.into(), time.into());
        write_line(&mut out, fact);
    }
}

fn write_line(out: &mut Option<Box<dyn Write + Send>>, line: Value) {
    if let Some(Err(error)) = out.as_mut().map(|out| out.write_all(format!("{line}\n").as_bytes())) {
        eprintln!("the Raft trace ends here: {error}");
        *out = None;
    }
}
