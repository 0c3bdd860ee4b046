//! Counts the states of the model in `raft.rs` with Stateright, on one thread.
//!
//!     stateright-raft bfs|dfs|dfs-symmetry TERM_MAX LOG_MAX
//!
//! It prints the number of distinct states, and panics if a property is violated. `explore_against_stateright.py` runs it.

mod raft;
mod state;

use stateright::{Checker, Model};

use raft::Raft;
use state::LOG_CAPACITY;

const USAGE: &str = "usage: stateright-raft bfs|dfs|dfs-symmetry TERM_MAX LOG_MAX";

fn count_states(checker: impl Checker<Raft>) -> usize {
    let finished = checker.join();
    finished.assert_properties();
    finished.unique_state_count()
}

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [search, term_max, log_max] = arguments.as_slice() else {
        panic!("{USAGE}");
    };
    let model = Raft { term_max: term_max.parse().expect(USAGE), log_max: log_max.parse().expect(USAGE) };
    assert!(usize::from(model.log_max) <= LOG_CAPACITY, "LOG_MAX is at most {LOG_CAPACITY}");
    let builder = model.checker().threads(1);
    let distinct = match search.as_str() {
        "bfs" => count_states(builder.spawn_bfs()),
        "dfs" => count_states(builder.spawn_dfs()),
        "dfs-symmetry" => count_states(builder.symmetry().spawn_dfs()),
        _ => panic!("{USAGE}"),
    };
    println!("{distinct}");
}
