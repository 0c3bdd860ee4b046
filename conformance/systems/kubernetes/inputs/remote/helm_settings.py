"""Finds what the user has given to `helm repo add` and `helm registry login`, where `helm env` would."""

import os
import sys
from pathlib import Path

from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import read_mappings
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import list_mappings
from kubeproof.conformance.systems.kubernetes.inputs.remote.addresses import Address, parse_address
from kubeproof.conformance.systems.kubernetes.objects.references import Json


def resolve_alias(repository: str) -> str:
    """Return the URL of a repository that is written as `@NAME` or `alias:NAME`, if Helm knows it."""
    for entry in _list_repositories():
        if repository in (f"@{entry.get('name')}", f"alias:{entry.get('name')}"):
            return str(entry.get("url"))
    return repository


def find_repository(address: Address) -> Json | None:
    """Return the user's entry for a repository of charts, which has its credentials and certificates."""
    for entry in _list_repositories():
        known = parse_address(str(entry.get("url")))
        if known and str(known).rstrip("/") == str(address).rstrip("/"):
            return entry
    return None


def locate_repositories() -> Path:
    """Return the file with the repositories."""
    return Path(os.environ.get("HELM_REPOSITORY_CONFIG") or _locate_settings() / "repositories.yaml")


def locate_logins() -> Path:
    """Return the file with the logins for registries."""
    return Path(os.environ.get("HELM_REGISTRY_CONFIG") or _locate_settings() / "registry/config.json")


def locate_docker_logins() -> Path:
    """Return the file of `docker login`, which Helm and ORAS read, too."""
    return Path(os.environ.get("DOCKER_CONFIG") or os.path.expanduser("~/.docker"), "config.json")


def _list_repositories() -> list[Json]:
    return [entry for settings in read_mappings(locate_repositories()) for entry in list_mappings(settings, "repositories")]


def _locate_settings() -> Path:
    default = os.path.expanduser("~/Library/Preferences" if sys.platform == "darwin" else "~/.config")
    return Path(os.environ.get("HELM_CONFIG_HOME") or Path(os.environ.get("XDG_CONFIG_HOME") or default, "helm"))
