//! Writes what a node of openraft does as a trace that `kubeproof check` reads.
//!
//! Pass the log store and the state machine through [`record`] on their way to `Raft::new`.

mod trace;

use std::fmt::Debug;
use std::io::Write;
use std::ops::RangeBounds;
use std::sync::Arc;

use openraft::storage::{LogFlushed, RaftLogStorage, RaftLogStorageExt, RaftStateMachine};
use openraft::{LogId, LogState, OptionalSend, RaftLogId, RaftLogReader, RaftTypeConfig};
use openraft::{Snapshot, SnapshotMeta, StorageError, StoredMembership, Vote};
use serde_json::json;

use trace::{Trace, index, position, term, with_membership};

type Stored<T> = Result<T, StorageError<u64>>;

/// Records the start of a node, and returns wrappers of its stores that record the rest.
///
/// `command` returns the bytes of an entry's command, the same on every node; only their digest is written. Each line is
/// one `write_all` to `out`, which must not buffer, and must append to the trace of the node's earlier starts.
///
/// # Panics
///
/// If the id of a leader or candidate is 1000 or more.
pub async fn record<C, L, M>(
    id: u64,
    mut log: L,
    mut machine: M,
    command: fn(&C::Entry) -> Vec<u8>,
    out: impl Write + Send + 'static,
) -> Stored<(RecordedLog<C, L>, RecordedMachine<C, M>)>
where
    C: RaftTypeConfig<NodeId = u64>,
    L: RaftLogStorage<C>,
    M: RaftStateMachine<C>,
{
    let trace = Arc::new(Trace::<C>::new(id, command, Box::new(out)));
    let vote = log.read_vote().await?;
    let LogState { last_purged_log_id, last_log_id } = log.get_log_state().await?;
    let (applied, membership) = machine.applied_state().await?;
    // After a crash in the middle of an installation, the state machine is ahead of the log, which openraft then purges.
    let base = if last_log_id < applied { applied } else { last_purged_log_id };
    let ((base, base_term), (applied, _)) = (position(base), position(applied));
    let stored = log.try_get_log_entries(base..).await?;
    let start = json!({
        "term": vote.map_or(0, |vote| term(&vote.leader_id)),
        "vote": vote.map(|vote| vote.leader_id.node_id.to_string()),
        "commit": position(log.read_committed().await?).0,
        "applied": applied,
        "base": base,
        "base_term": base_term,
        "entries": trace.entries(&stored),
    });
    trace.write("start", with_membership(start, membership.membership()));
    trace.set_applied(applied);
    // A leader stores that it was elected, and leads again after a restart.
    if let Some(vote) = vote.filter(|vote| vote.committed && vote.leader_id.node_id == id) {
        trace.write_role(&vote);
    }
    Ok((RecordedLog { log, trace: trace.clone() }, RecordedMachine { machine, trace }))
}

/// A log store that records votes, appends and commits.
pub struct RecordedLog<C: RaftTypeConfig, L> {
    log: L,
    trace: Arc<Trace<C>>,
}

impl<C: RaftTypeConfig<NodeId = u64>, L: RaftLogStorage<C>> RaftLogReader<C> for RecordedLog<C, L> {
    async fn try_get_log_entries<R>(&mut self, range: R) -> Stored<Vec<C::Entry>>
    where
        R: RangeBounds<u64> + Clone + Debug + OptionalSend,
    {
        self.log.try_get_log_entries(range).await
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> Stored<Vec<C::Entry>> {
        self.log.limited_get_log_entries(start, end).await
    }
}

impl<C: RaftTypeConfig<NodeId = u64>, L: RaftLogStorage<C>> RaftLogStorage<C> for RecordedLog<C, L> {
    type LogReader = L::LogReader;

    async fn get_log_state(&mut self) -> Stored<LogState<C>> {
        self.log.get_log_state().await
    }

    async fn get_log_reader(&mut self) -> L::LogReader {
        self.log.get_log_reader().await
    }

    async fn read_vote(&mut self) -> Stored<Option<Vote<u64>>> {
        self.log.read_vote().await
    }

    async fn read_committed(&mut self) -> Stored<Option<LogId<u64>>> {
        self.log.read_committed().await
    }

    async fn save_vote(&mut self, vote: &Vote<u64>) -> Stored<()> {
        let fact = json!({"term": term(&vote.leader_id), "vote": vote.leader_id.node_id.to_string()});
        let write = self.trace.start_write("vote", fact);
        self.log.save_vote(vote).await?;
        self.trace.end_write(write);
        self.trace.write_role(vote);
        Ok(())
    }

    async fn save_committed(&mut self, committed: Option<LogId<u64>>) -> Stored<()> {
        self.trace.write("commit", json!({"index": position(committed).0}));
        self.log.save_committed(committed).await
    }

    async fn append<I>(&mut self, entries: I, flushed: LogFlushed<C>) -> Stored<()>
    where
        I: IntoIterator<Item = C::Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let entries = Vec::from_iter(entries);
        let first = entries.first().map(|entry| index(entry.get_log_id()));
        let described = self.trace.entries(&entries);
        let write = first.map(|first| self.trace.start_write("append", json!({"index": first, "entries": described})));
        // A callback cannot be wrapped, so this waits for the flush. openraft 0.9 waits for it right afterwards anyway.
        self.log.blocking_append(entries).await?;
        if let Some(write) = write {
            self.trace.end_write(write);
        }
        flushed.log_io_completed(Ok(()));
        Ok(())
    }

    async fn truncate(&mut self, since: LogId<u64>) -> Stored<()> {
        let write = self.trace.start_write("append", json!({"index": index(&since), "entries": []}));
        self.log.truncate(since).await?;
        self.trace.end_write(write);
        Ok(())
    }

    async fn purge(&mut self, up_to: LogId<u64>) -> Stored<()> {
        // A purge beyond the applied entries belongs to an installation, which the state machine records.
        if index(&up_to) <= self.trace.applied() {
            self.trace.write("snapshot", json!({"index": index(&up_to), "term": term(&up_to.leader_id), "restored": false}));
        }
        self.log.purge(up_to).await
    }
}

/// A state machine that records the entries and snapshots that it gets.
pub struct RecordedMachine<C: RaftTypeConfig, M> {
    machine: M,
    trace: Arc<Trace<C>>,
}

impl<C: RaftTypeConfig<NodeId = u64>, M: RaftStateMachine<C>> RaftStateMachine<C> for RecordedMachine<C, M> {
    type SnapshotBuilder = M::SnapshotBuilder;

    async fn applied_state(&mut self) -> Stored<(Option<LogId<u64>>, StoredMembership<u64, C::Node>)> {
        self.machine.applied_state().await
    }

    async fn get_snapshot_builder(&mut self) -> M::SnapshotBuilder {
        self.machine.get_snapshot_builder().await
    }

    async fn begin_receiving_snapshot(&mut self) -> Stored<Box<C::SnapshotData>> {
        self.machine.begin_receiving_snapshot().await
    }

    async fn get_current_snapshot(&mut self) -> Stored<Option<Snapshot<C>>> {
        self.machine.get_current_snapshot().await
    }

    async fn apply<I>(&mut self, entries: I) -> Stored<Vec<C::R>>
    where
        I: IntoIterator<Item = C::Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let entries = Vec::from_iter(entries);
        for entry in &entries {
            let (index, term) = position(Some(*entry.get_log_id()));
            self.trace.write("apply", json!({"index": index, "term": term, "data": self.trace.digest(entry)}));
            self.trace.set_applied(index);
        }
        self.machine.apply(entries).await
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta<u64, C::Node>, data: Box<C::SnapshotData>) -> Stored<()> {
        self.machine.install_snapshot(meta, data).await?;
        let (index, term) = position(meta.last_log_id);
        let fact = json!({"index": index, "term": term, "restored": true});
        self.trace.write("snapshot", with_membership(fact, meta.last_membership.membership()));
        Ok(())
    }
}
