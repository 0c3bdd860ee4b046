"""Shortcuts for finding and building the Go adapter for go.etcd.io/raft, whose sources are in this folder.

The work is done by `Program` in ../programs.py, which builds all Go and Rust adapters. These are the names that the package
exports for it.
"""

from kubeproof.conformance.nodes.programs import ETCD

SOURCES = ETCD.sources
PROGRAM = ETCD.name
"""go.etcd.io/raft/v3 v3.7.0; go.sum pins its dependencies."""

build = ETCD.build
built = ETCD.locate_binary
is_built = ETCD.is_built
why_not_built = ETCD.explain_not_built
