//! A log store whose writes return some time after they are durable, and a state machine in memory.

use std::fmt::Debug;
use std::io::Cursor;
use std::ops::RangeBounds;
use std::sync::{Arc, Mutex, MutexGuard};

use openraft::storage::{LogFlushed, RaftLogStorage, RaftStateMachine};
use openraft::*;

use crate::{Types, pause};

type Stored<T> = Result<T, StorageError<u64>>;

#[derive(Clone, Default)]
pub struct Disk {
    pub vote: Option<Vote<u64>>,
    pub committed: Option<LogId<u64>>,
    pub entries: Vec<Entry<Types>>,
    purged: Option<LogId<u64>>,
    snapshot: Option<SnapshotMeta<u64, EmptyNode>>,
}

struct State {
    disk: Disk,
    /// The state machine holds nothing but what a snapshot says about itself.
    machine: SnapshotMeta<u64, EmptyNode>,
    is_running: bool,
}

/// A node from a start to a crash. What it writes after the crash is lost.
#[derive(Clone)]
pub struct Process(Arc<Mutex<State>>);

impl Process {
    pub fn new(disk: Disk) -> Self {
        let machine = disk.snapshot.clone().unwrap_or_default();
        Self(Arc::new(Mutex::new(State { disk, machine, is_running: true })))
    }

    pub fn is_running(&self) -> bool {
        self.state().is_running
    }

    pub fn crash(&self) -> Disk {
        self.state().is_running = false;
        self.state().disk.clone()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }
}

fn snapshot(meta: SnapshotMeta<u64, EmptyNode>) -> Snapshot<Types> {
    Snapshot { meta, snapshot: Box::new(Cursor::new(vec![0])) }
}

impl RaftLogReader<Types> for Process {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + Send>(&mut self, range: R) -> Stored<Vec<Entry<Types>>> {
        Ok(self.state().disk.entries.iter().filter(|entry| range.contains(&entry.log_id.index)).cloned().collect())
    }
}

impl RaftLogStorage<Types> for Process {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Stored<LogState<Types>> {
        let disk = &self.state().disk;
        Ok(LogState { last_purged_log_id: disk.purged, last_log_id: disk.entries.last().map(|last| last.log_id).or(disk.purged) })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn read_vote(&mut self) -> Stored<Option<Vote<u64>>> {
        Ok(self.state().disk.vote)
    }

    async fn save_vote(&mut self, vote: &Vote<u64>) -> Stored<()> {
        self.state().disk.vote = Some(*vote);
        pause(8).await;
        Ok(())
    }

    async fn read_committed(&mut self) -> Stored<Option<LogId<u64>>> {
        Ok(self.state().disk.committed)
    }

    async fn save_committed(&mut self, committed: Option<LogId<u64>>) -> Stored<()> {
        self.state().disk.committed = committed;
        Ok(())
    }

    async fn append<I: IntoIterator<Item = Entry<Types>>>(&mut self, entries: I, flushed: LogFlushed<Types>) -> Stored<()> {
        self.state().disk.entries.extend(entries);
        tokio::spawn(async {
            pause(8).await;
            flushed.log_io_completed(Ok(()))
        });
        Ok(())
    }

    async fn truncate(&mut self, since: LogId<u64>) -> Stored<()> {
        self.state().disk.entries.retain(|entry| entry.log_id.index < since.index);
        pause(8).await;
        Ok(())
    }

    async fn purge(&mut self, up_to: LogId<u64>) -> Stored<()> {
        let disk = &mut self.state().disk;
        disk.entries.retain(|entry| entry.log_id.index > up_to.index);
        disk.purged = Some(up_to);
        Ok(())
    }
}

impl RaftSnapshotBuilder<Types> for Process {
    async fn build_snapshot(&mut self) -> Stored<Snapshot<Types>> {
        let mut state = self.state();
        let meta = SnapshotMeta { snapshot_id: fastrand::u64(..).to_string(), ..state.machine.clone() };
        state.disk.snapshot = Some(meta.clone());
        Ok(snapshot(meta))
    }
}

impl RaftStateMachine<Types> for Process {
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> Stored<(Option<LogId<u64>>, StoredMembership<u64, EmptyNode>)> {
        let machine = &self.state().machine;
        Ok((machine.last_log_id, machine.last_membership.clone()))
    }

    async fn apply<I: IntoIterator<Item = Entry<Types>>>(&mut self, entries: I) -> Stored<Vec<()>> {
        let machine = &mut self.state().machine;
        let apply = |entry: Entry<Types>| {
            machine.last_log_id = Some(entry.log_id);
            if let EntryPayload::Membership(membership) = entry.payload {
                machine.last_membership = StoredMembership::new(Some(entry.log_id), membership);
            }
        };
        Ok(entries.into_iter().map(apply).collect())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn begin_receiving_snapshot(&mut self) -> Stored<Box<Cursor<Vec<u8>>>> {
        Ok(Box::default())
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta<u64, EmptyNode>, _: Box<Cursor<Vec<u8>>>) -> Stored<()> {
        let mut state = self.state();
        (state.machine, state.disk.snapshot) = (meta.clone(), Some(meta.clone()));
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Stored<Option<Snapshot<Types>>> {
        Ok(self.state().disk.snapshot.clone().map(snapshot))
    }
}
