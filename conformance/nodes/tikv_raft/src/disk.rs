//! What a member stores. The library's `MemStorage` cannot be copied, and invents snapshots.

use std::hash::{DefaultHasher, Hash, Hasher};

use raft::eraftpb::{ConfState, Entry, HardState, Snapshot};
use raft::{RaftState, Ready, Storage, StorageError};

use crate::fetches::Fetches;

#[derive(Clone, Default)]
pub struct Disk {
    pub hard_state: HardState,
    pub snapshot: Snapshot,
    /// The index and term of the entry before `entries`. The snapshot may be newer.
    pub before: (u64, u64),
    pub entries: Vec<Entry>,
    /// The state machine is stored, too: the last entry that it has applied, a digest of all
    /// commands so far, and its membership.
    pub applied: u64,
    pub digest: String,
    pub membership: ConfState,
    pub fetches: Fetches,
}

impl Disk {
    pub fn compacted(&self) -> u64 {
        self.before.0
    }

    pub fn snapshot_index(&self) -> u64 {
        self.snapshot.get_metadata().index
    }

    pub fn apply_command(&mut self, command: &[u8]) {
        let mut hasher = DefaultHasher::new();
        (&self.digest, command).hash(&mut hasher);
        self.digest = format!("{:x}", hasher.finish());
    }

    /// Writes a Ready's snapshot, entries and hard state, and says whether it had any.
    pub fn write(&mut self, ready: &Ready) -> bool {
        if !ready.snapshot().is_empty() {
            self.snapshot = ready.snapshot().clone();
            self.entries.clear();
            self.applied = self.snapshot_index();
            self.before = (self.applied, self.snapshot.get_metadata().term);
            self.digest = String::from_utf8_lossy(&self.snapshot.data).into_owned();
            self.membership = self.snapshot.get_metadata().get_conf_state().clone();
        }
        if let Some(first) = ready.entries().first() {
            self.entries.truncate(self.position(first.index));
            for entry in ready.entries() {
                // In an observation, a gap would be blamed on the adapter.
                let next = self.compacted() + self.entries.len() as u64 + 1;
                assert!(
                    entry.index == next,
                    "a Ready has entry {} in place of {next}",
                    entry.index
                );
                self.entries.push(entry.clone());
            }
        }
        if let Some(hard_state) = ready.hs() {
            self.hard_state = hard_state.clone();
        }
        !ready.snapshot().is_empty() || !ready.entries().is_empty() || ready.hs().is_some()
    }

    /// Replaces the applied entries by a snapshot, except for this many trailing ones.
    pub fn compact(&mut self, trailing: u64) {
        self.snapshot = self.take_snapshot();
        let last = self.applied.saturating_sub(trailing);
        if last > self.compacted() {
            let term = self.entries[self.position(last)].term;
            self.entries.drain(..=self.position(last));
            self.before = (last, term);
        }
    }

    fn take_snapshot(&self) -> Snapshot {
        let mut snapshot = Snapshot { data: self.digest.clone().into(), ..Snapshot::default() };
        let metadata = snapshot.mut_metadata();
        metadata.index = self.applied;
        metadata.term = self.term(self.applied).expect("the applied entry is stored");
        metadata.set_conf_state(self.membership.clone());
        snapshot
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
        #[cfg(not(feature = "v06"))] context: raft::GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        if low <= self.compacted() {
            return Err(StorageError::Compacted.into());
        }
        #[cfg(not(feature = "v06"))]
        if low <= self.applied {
            self.fetches.postpone(context)?;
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
            return Ok(self.before.1);
        }
        let entry = self.entries.get(self.position(index));
        entry.map(|entry| entry.term).ok_or(StorageError::Unavailable.into())
    }

    /// A follower may request a snapshot that is newer than the last compaction.
    fn snapshot(
        &self,
        requested: u64,
        #[cfg(not(feature = "v06"))] _to: u64,
    ) -> raft::Result<Snapshot> {
        if requested <= self.snapshot_index() {
            Ok(self.snapshot.clone())
        } else if requested <= self.applied {
            Ok(self.take_snapshot())
        } else {
            Err(StorageError::SnapshotTemporarilyUnavailable.into())
        }
    }
}
