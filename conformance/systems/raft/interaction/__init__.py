"""Runs the test files of etcd-io/raft against the reference implementation (`kubeproof interaction`).

These "datadriven" files list commands with their exact expected output, so passing them shows that impl/raft behaves like the
original. `runner` is the entry point, and `datadriven` parses a file. There are three suites: `quorum_suite`,
`confchange_suite`, and the interaction suite in `commands`, which drives the cluster of `environment` and prints through
`describe` and `output`.
"""

from kubeproof.conformance.systems.raft.interaction.runner import FailedDirective, rewrite_file, run_file

__all__ = ["FailedDirective", "rewrite_file", "run_file"]
