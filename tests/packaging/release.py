"""Runs a shell step of the workflow `release` as it is written."""

import subprocess

import yaml

from tests.blocks import ROOT

WORKFLOW = yaml.safe_load((ROOT / ".github/workflows/release.yml").read_text())
SCRIPTS = {step["name"]: step["run"] for job in WORKFLOW["jobs"].values() for step in job["steps"] if "run" in step}
BUILD_PRODUCTS = (
    "conformance/explore/__pycache__/compiled/search.nbi",
    "conformance/nodes/etcd_raft_go/etcd_raft_go",
    "conformance/nodes/tikv_raft/target/debug/build/raft/out/messages.rs",
    "impl/.release.py.swp",
)
"""A working tree may have such files, but no release."""


def run_step(name, folder, variables):
    command = ["bash", "--noprofile", "--norc", "-eo", "pipefail", "-c", SCRIPTS[name]]
    return subprocess.run(command, cwd=folder, env=variables, capture_output=True, text=True, check=False)
