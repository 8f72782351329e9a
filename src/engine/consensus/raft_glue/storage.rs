//! The log of the C++ side as the crate reads it.

use crate::abi::*;
use raft::eraftpb::{ConfState, Entry, Snapshot, SnapshotMetadata};
use raft::{Error, GetEntriesContext, RaftState, Storage, StorageError};
use std::cell::RefCell;
use std::ffi::c_void;

const MAY_WAIT: u32 = 1; // the log may answer 3 and call raft_fetched later
pub const BARE: u32 = 2; // only index, term and kind are looked at: leave the data out

pub struct Log {
    pub c: Callbacks,
    pub start: RaftState,
    pub waiting: RefCell<Vec<GetEntriesContext>>,
}

fn check(code: i32) -> raft::Result<()> {
    Err(Error::Store(match code {
        0 => return Ok(()),
        1 => StorageError::Compacted,
        3 => StorageError::LogTemporarilyUnavailable,
        _ => StorageError::Unavailable,
    }))
}

impl Storage for Log {
    fn initial_state(&self) -> raft::Result<RaftState> {
        Ok(self.start.clone())
    }
    fn entries(
        &self,
        low: u64,
        high: u64,
        max: impl Into<Option<u64>>,
        context: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        let max: Option<u64> = max.into();
        let wait = context.can_async();
        // Without a limit and not for sending: a campaign looks for membership changes in everything not yet applied.
        let flags = if wait {
            MAY_WAIT
        } else if max.is_none() {
            BARE
        } else {
            0
        };
        let mut sink: Vec<Entry> = Vec::new();
        let code =
            (self.c.entries)(self.c.ctx, low, high, max.unwrap_or(u64::MAX), flags, &mut sink as *mut _ as *mut c_void);
        if code == 3 {
            self.waiting.borrow_mut().push(context);
        }
        check(code).map(|_| sink)
    }
    fn term(&self, index: u64) -> raft::Result<u64> {
        let mut term = 0;
        check((self.c.term)(self.c.ctx, index, &mut term)).map(|_| term)
    }
    fn first_index(&self) -> raft::Result<u64> {
        Ok((self.c.first)(self.c.ctx))
    }
    fn last_index(&self) -> raft::Result<u64> {
        Ok((self.c.last)(self.c.ctx))
    }
    fn snapshot(&self, at_least: u64, to: u64) -> raft::Result<Snapshot> {
        let mut out = CSnapshot::default();
        let code = (self.c.snapshot)(self.c.ctx, to, at_least, &mut out);
        let fits = out.members.voters.slice().contains(&to) || out.members.learners.slice().contains(&to);
        // One that does not name the receiver would be ignored by it, and the crate would wait for ever.
        if code != 0 || !fits || out.index < at_least {
            return Err(Error::Store(StorageError::SnapshotTemporarilyUnavailable));
        }
        let metadata =
            SnapshotMetadata { conf_state: Some(conf_state(&out.members)), index: out.index, term: out.term };
        Ok(Snapshot { data: out.name.slice().to_vec(), metadata: Some(metadata) })
    }
}

pub fn conf_state(m: &CMembers) -> ConfState {
    ConfState { voters: m.voters.slice().to_vec(), learners: m.learners.slice().to_vec(), ..Default::default() }
}
