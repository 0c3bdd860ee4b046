"""Reads the files that were stored for the *mix*, a former configuration of the reference with parts of Kubernetes 1.34 to 1.36.

No cluster behaves like the mix, so real releases stand in for it. Its Runs name no release, or `mixed`. A
configuration, a plan or a description that names it is read as if it named no release.
"""

from collections.abc import Mapping
from typing import Any

from kubeproof.conformance.run.settings.releases import GivenRelease

MIX = "mixed"


def is_of_mix(options: Mapping[str, object]) -> bool:
    """Return whether a Run of Kubernetes with these options in its header is of the mix."""
    return options.get("release") in (None, MIX)


def forget_mix(release: GivenRelease) -> GivenRelease:
    """Return the release that a stored file names, or None if that is the mix."""
    return None if release == MIX else release


def migrate_configuration(table: dict[str, Any]) -> None:
    """Remove the mix from a configuration as TOML has it, and from its entries. Its simulated clusters stay fenced."""
    of_conform = table["conform"].values() if isinstance(table.get("conform"), dict) else ()
    entries = [entry for value in (*table.values(), *of_conform) for entry in _list_tables(value)]
    for entry in _list_tables(table.get("simulate")):
        if entry.get("release") == MIX:
            entry.setdefault("fenced", True)
    for entry in _list_tables(table.get("explore")):
        settings = entry.get("set")
        if isinstance(settings, list):
            entry["set"] = [setting for setting in settings if setting != f"release={MIX}"]
        elif isinstance(settings, dict):
            entries.append(settings)
    for entry in (table, *entries):
        if entry.get("release") == MIX:
            del entry["release"]


def _list_tables(value: object) -> list[dict[str, Any]]:
    return [item for item in value if isinstance(item, dict)] if isinstance(value, list) else []
