"""Reads applications.yaml."""

from pathlib import Path

from kubeproof.conformance.conform.generated.grammar import FOLDER, Family, read_families


def load_applications() -> list[Family]:
    """Return the kinds of applications. The `weight` of each is its number of installations in a cluster."""
    return [*read_families([FOLDER / "common.yaml", Path(__file__).with_name("applications.yaml")]).values()]
