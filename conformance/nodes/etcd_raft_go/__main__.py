"""Compiles the Go adapter through which kubeproof drives go.etcd.io/raft: `python -m kubeproof.conformance.nodes.etcd_raft_go`.

Without a Go compiler it prints a note and succeeds, since the adapter is optional.
"""

import shutil
import sys

from kubeproof.conformance.nodes.etcd_raft_go import PROGRAM, build, is_built, why_not_built
from kubeproof.conformance.nodes.installed import CannotBeInstalled

if not is_built() and shutil.which("go") is None:
    print(f"skipped: {why_not_built()}", file=sys.stderr)
else:
    try:
        build()
    except CannotBeInstalled as error:
        sys.exit(f"{PROGRAM} could not be built: {error}")
