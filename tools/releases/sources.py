"""Reads the facts of a release from the Go modules k8s.io/kubernetes and k8s.io/client-go.

Kubernetes checks in its gates, discovery, OpenAPI and roles as generated files, and its own CI keeps them equal to the code.
So nothing needs to be compiled or started.
"""

import json
import re
import subprocess
import tempfile
from collections.abc import Iterator
from functools import cache
from itertools import product
from pathlib import Path
from typing import Any, NamedTuple

import yaml

from kubeproof.impl.release import KNOWN, Release
from tools.api_types.structs import SourceError

GATES = "test/compatibility_lifecycle/reference/versioned_feature_list.yaml"
CLIENT_GATES = "features/known_features.go"
DISCOVERY = "api/discovery"
OPENAPI = "api/openapi-spec/swagger.json"
ROLES = "plugin/pkg/auth/authorizer/rbac/bootstrappolicy/testdata"
STABLE_VERSION = re.compile(r"v\d+")
"""Discovery and OpenAPI are recorded with all versions on. By default, only the stable ones are (pkg/controlplane)."""


class Sources(NamedTuple):
    """The folders of both modules, for the release 1.`minor`."""

    minor: int
    kubernetes: Path
    client: Path


def download_sources(version: str) -> Sources:
    """Let Go put a version such as 1.38.0-rc.1 into its cache. A known release needs no patch. Raises SourceError."""
    if version in KNOWN:
        version = Release(version).git_version
    found = re.fullmatch(r"v?1\.((\d+)\.\d+(-[\w.]+)?)", version)
    if not found:
        raise SourceError(f"expected a version with its patch, such as 1.37.2, got {version!r}")
    return Sources(int(found[2]), _download(f"k8s.io/kubernetes@v1.{found[1]}"), _download(f"k8s.io/client-go@v0.{found[1]}"))


def _download(module: str) -> Path:
    # Inside another module, Go would change that module's go.sum.
    with tempfile.TemporaryDirectory() as folder:
        command = ["go", "mod", "download", "-json", module]
        try:
            process = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
        except FileNotFoundError:
            raise SourceError(f"expected the program go on the PATH, to download {module}") from None
    response = json.loads(process.stdout or "{}")
    if process.returncode or "Dir" not in response:
        reason = " ".join(response.get("Error", process.stderr).split())
        raise SourceError(f"go could not download {module}: {reason}")
    return Path(response["Dir"])


def read_gates(sources: Sources) -> dict[str, bool]:
    """Return the default of each feature gate of the components, which include those of client-go. Raises SourceError."""
    defaults = {}
    for gate, version, default in (*_read_client_stages(sources), *_read_component_stages(sources)):
        # The stages of a gate are in the order of their versions, and may include those that are only planned.
        if int(version.split(".")[1]) <= sources.minor:
            defaults[gate] = default
    return defaults


def read_earlier_gates(old: Sources, new: Sources) -> dict[str, bool]:
    """Return the gates of a release for a comparison with a later one. Raises SourceError.

    Kubernetes retires a behaviour with a new gate that is off, and whose history says that it used to be on. The earlier release
    gets such a gate as on, since the change would otherwise look like a new alpha feature.
    """
    defaults = read_gates(new)
    history = read_gates(new._replace(minor=old.minor))
    retired = {gate: True for gate, was_on in history.items() if was_on and not defaults[gate]}
    return retired | read_gates(old)


def _read_component_stages(sources: Sources) -> Iterator[tuple[str, str, bool]]:
    for gate in _load_yaml(sources.kubernetes / GATES):
        for stage in gate["versionedSpecs"]:
            # By default, a component stays compatible with the release before it, and skips a stage that would break that.
            if int(stage.get("minCompatibilityVersion", "1.0").split(".")[1]) < sources.minor:
                yield gate["name"], stage["version"], stage["default"]


def _read_client_stages(sources: Sources) -> Iterator[tuple[str, str, bool]]:
    """client-go has no generated list. Until 1.34, each of its gates has one stage, without a version."""
    file = sources.client / CLIENT_GATES
    text = file.read_text(encoding="utf-8")
    entries = dict(re.findall(r"^\t(\w+): +(\{.*(?:\n\t\t.*)*)", text, re.MULTILINE))
    declared = re.findall(r'(\w+) +Feature += "(\w+)"', text)
    if not declared:
        raise SourceError(f"{file}: expected constants of the type Feature")
    for constant, gate in declared:
        stages = re.findall(r'\{(?:Version: [\w.]+\("([\d.]+)"\), )?Default: (true|false)', entries.get(constant, ""))
        if not stages:
            raise SourceError(f"{file}: expected a default for {gate}")
        for version, default in stages:
            yield gate, version or "1.0", default == "true"


def read_kinds(sources: Sources) -> set[str]:
    """Return each resource and subresource that is served by default, as `apps/v1 Deployment (deployments)`."""
    kinds = set()
    for file in (sources.kubernetes / DISCOVERY).iterdir():
        if STABLE_VERSION.fullmatch(file.stem.rpartition("__")[2]):
            served = json.loads(file.read_bytes())
            kinds |= {f"{served['groupVersion']} {resource['kind']} ({resource['name']})" for resource in served["resources"]}
    return kinds


def read_fields(sources: Sources) -> dict[str, set[str]]:
    """Return the fields of each type of a stable version, also those behind a gate. Types are named as in `core.v1.PodSpec`."""
    fields = {}
    for name, schema in json.loads((sources.kubernetes / OPENAPI).read_bytes())["definitions"].items():
        group, version, type_ = name.split(".")[-3:]
        if STABLE_VERSION.fullmatch(version):
            fields[f"{group}.{version}.{type_}"] = set(schema.get("properties", ()))
    return fields


def read_permissions(sources: Sources) -> set[tuple[str, str, str]]:
    """Return what the built-in roles allow with the default gates: each role with a resource or URL, and a verb."""
    permissions: set[tuple[str, str, str]] = set()
    for file in ("cluster-roles.yaml", "controller-roles.yaml", "namespace-roles.yaml"):
        for role in _load_yaml(sources.kubernetes / ROLES / file)["items"]:
            name = "/".join(role["metadata"][key] for key in ("namespace", "name") if key in role["metadata"])
            for rule in role["rules"] or ():
                permissions.update(product([name], _list_targets(rule), rule["verbs"]))
    return permissions


def _list_targets(rule: dict[str, list[str]]) -> Iterator[str]:
    yield from rule.get("nonResourceURLs", ())
    for group, resource in product(rule.get("apiGroups", ()), rule.get("resources", ())):
        target = f"{resource} of {group}" if group else resource
        if "resourceNames" in rule:
            yield from (f"{target} named {name}" for name in rule["resourceNames"])
        else:
            yield target


@cache
def _load_yaml(file: Path) -> Any:
    return yaml.safe_load(file.read_bytes())
