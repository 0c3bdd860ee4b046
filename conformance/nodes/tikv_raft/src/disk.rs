//! What a member stores. The library's `MemStorage` cannot be copied, and invents snapshots.

use raft::eraftpb::{ConfState, Entry, HardState, Snapshot};
use raft::{GetEntriesContext, RaftState, Ready, Storage, StorageError};

#[derive(Clone, Default)]
pub struct Disk {
    pub hard_state: HardState,
    /// It stands for the entries before `entries`.
    pub snapshot: Snapshot,
    pub entries: Vec<Entry>,
    /// The state machine is stored, too: the last entry that it has applied, and its membership.
    pub applied: u64,
    pub membership: ConfState,
}

impl Disk {
    pub fn compacted(&self) -> u64 {
        self.snapshot.get_metadata().index
    }

    /// Writes a Ready's snapshot, entries and hard state, and says whether it had any.
    pub fn write(&mut self, ready: &Ready) -> bool {
        if !ready.snapshot().is_empty() {
            self.snapshot = ready.snapshot().clone();
            self.entries.clear();
            self.applied = self.compacted();
            self.membership = self.snapshot.get_metadata().get_conf_state().clone();
        }
        if let Some(first) = ready.entries().first() {
            self.entries.truncate(self.position(first.index));
            self.entries.extend_from_slice(ready.entries());
        }
        if let Some(hard_state) = ready.hs() {
            self.hard_state = hard_state.clone();
        }
        !ready.snapshot().is_empty() || !ready.entries().is_empty() || ready.hs().is_some()
    }

    /// Replaces the applied entries by a snapshot.
    pub fn compact(&mut self) {
        let term = self.entries[self.position(self.applied)].term;
        self.entries.drain(..=self.position(self.applied));
        let metadata = self.snapshot.mut_metadata();
        (metadata.index, metadata.term) = (self.applied, term);
        metadata.set_conf_state(self.membership.clone());
    }

    fn position(&self, index: u64) -> usize {
        (index - self.compacted() - 1) as usize
    }
}

impl Storage for Disk {
    fn initial_state(&self) -> raft::Result<RaftState> {
        Ok(RaftState::new(self.hard_state.clone(), self.membership.clone()))
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.compacted() + 1)
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.compacted() + self.entries.len() as u64)
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        if low <= self.compacted() {
            return Err(StorageError::Compacted.into());
        }
        let mut entries = self.entries[self.position(low)..self.position(high)].to_vec();
        raft::util::limit_size(&mut entries, max_size.into());
        Ok(entries)
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        if index < self.compacted() {
            return Err(StorageError::Compacted.into());
        }
        if index == self.compacted() {
            return Ok(self.snapshot.get_metadata().term);
        }
        let entry = self.entries.get(self.position(index));
        entry.map(|entry| entry.term).ok_or(StorageError::Unavailable.into())
    }

    fn snapshot(&self, _request_index: u64, _to: u64) -> raft::Result<Snapshot> {
        Ok(self.snapshot.clone())
    }
}
