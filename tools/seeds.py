"""Pins the Runs of the simulations of `kubeproof verify --shipped` anew: `python -m tools.seeds`."""

from __future__ import annotations

import json
from pathlib import Path
from tempfile import TemporaryDirectory

from kubeproof.conformance.commands.verify.simulations import DIGESTS, hash_run, list_pinned_seeds, list_pinned_systems
from kubeproof.conformance.run.limits import Limits


def main() -> None:
    """Run each simulation, which must hold, and write the digests."""
    digests = {}
    with TemporaryDirectory() as folder:
        run = Path(folder, "run.ndjson")
        for name, simulate in (list_pinned_seeds() | list_pinned_systems()).items():
            result = simulate(Limits(), str(run))
            if not result:
                raise SystemExit(f"{name}: expected holds, got {result.verdict}: {result.message}")
            digests[name] = hash_run(run)
    DIGESTS.write_text(json.dumps(digests, indent=2) + "\n")


if __name__ == "__main__":
    main()
