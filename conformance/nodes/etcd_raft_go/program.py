"""Finds the Go program, and builds it from the sources beside this file."""

from __future__ import annotations

from kubeproof.conformance.nodes.programs import ETCD

SOURCES = ETCD.sources
PROGRAM = ETCD.name
"""go.etcd.io/raft/v3 v3.7.0; go.sum pins its dependencies."""

build = ETCD.build
built = ETCD.built
is_built = ETCD.is_built
why_not_built = ETCD.why_not_built
