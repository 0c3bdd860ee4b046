"""Says which objects and uses each shipped specification covers, for users who have to decide whether a proof is about theirs.

coverage.toml has the sentences. They sum up the hypotheses that all guarantees of a specification share, and `kubeproof prove`
prints each of those below them. Reading them loads no specification.
"""

import tomllib
from functools import cache
from pathlib import Path

INHERITED = (
    *("durable_log", "ordered_changes", "no_repeated_transactions", "simple_transactions"),
    *("only_api_servers_write", "no_unsafe_deletion", "unique_uids"),
)
"""The hypotheses of `api`, which each specification that is linked to it inherits."""
INHERITED_SENTENCE = (
    "etcd loses no synced data, is not restored, and changes no member while one lags; only API servers write to it, each"
    " transaction once; no UID repeats; Events and unsafe deletions are not covered"
)


@cache
def _load_coverage() -> dict[str, str]:
    return tomllib.loads(Path(__file__).with_suffix(".toml").read_text("utf-8"))


def get_coverage(spec: str) -> str:
    """Return the objects and uses, as a noun phrase that follows "the proofs cover". Raises KeyError unless it is in NAMES."""
    return _load_coverage()[spec]
