"""Tells whether a node still has a known bug, by a short run that shows it in the shipped release.

The sources of a checkout cannot tell that, since a bug can be fixed in many places, and a command has none. reproductions.ndjson
has a line for each cause of each hazard.

To make a line, or to replace one that no longer fails on a new release, run `kubeproof explore --node NAME --forbid ID`, with
another `--seed` until it meets the cause. Then take `head -n 1 FILE | jq -c .options` of the file that it names for the replay.
Prefer a run with few steps, which the changes of a checkout disturb least.
"""

from pathlib import Path

from msgspec import json, structs

from kubeproof.conformance.nodes.long_runs.members import Library
from kubeproof.conformance.nodes.long_runs.run import repeat_run
from kubeproof.conformance.nodes.long_runs.saving import Saved

FILE = Path(__file__).with_suffix(".ndjson")


def is_reproduced(library: Library, cause: str) -> bool:
    """Return whether the run for this cause of a known bug still fails with it. Raises InvalidInput."""
    for saved in json.Decoder(Saved).decode_lines(FILE.read_bytes()):
        if saved.node == library.family and saved.key.partition(": ")[2] == cause:
            options = {name: value for name, value in saved.features.options.items() if name in library.options}
            run = repeat_run(library, saved.case._replace(features=structs.replace(saved.features, options=options)))
            return any(failure.cause == cause for failure, _ in run.failures.values())
    return False
