"""Mounts the volumes of the operator's container, and keeps those of ConfigMaps and Secrets current.

The files lie in the replica's home. In a pod they also appear at their mount paths, unless that would add to or hide the
software of this machine, which is the container's image. A path that is not mounted is replaced in arguments and variables.
"""

import os
import re
import shutil
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from tempfile import mkdtemp

from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.operators.harness.sandbox.container import ContainerSpec
from kubeproof.conformance.operators.harness.sandbox.environment import CERTIFICATES
from kubeproof.conformance.operators.harness.sandbox.namespaces import SERVICE_ACCOUNT
from kubeproof.conformance.operators.harness.sandbox.pod import Host, Pod
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.objects.fields import items
from kubeproof.impl.apiserver.strategy import Object

PARENTS = re.compile(r"/(etc(/ssl(/certs)?|/pki)?|home|mnt|opt|(var/)?run(/secrets)?|srv|tmp|var(/cache|/lib|/log)?)?")
"""The folders of this machine in which a volume may appear."""
LOADER = "/etc/ld"
"""Files such as ld.so.preload choose code."""
PROVIDED = (Path("/"), Path("/tmp"), Path(SERVICE_ACCOUNT))
RESOURCES = {"configMap": "configmaps", "secret": "secrets"}
CURRENT = "..data"


class Volumes:
    """The volumes of one replica. Raises InvalidInput if an object that they need is missing."""

    def __init__(self, spec: ContainerSpec, home: Path, host: Host, warn: Callable[[str], None]) -> None:
        self._spec = spec
        self._home = home
        self._followed: dict[Path, tuple[Object, dict[str, bytes]]] = {}
        """The volume and the present files of each folder."""
        self._relocated: list[Path] = []
        try:
            paths = self._write_all()
        except OSError as error:
            raise spec.own.workload.invalid(f"its volumes cannot be mounted: {error}") from None
        for path in sorted(paths):
            if paths.intersection(path.parents):
                continue
            if isinstance(host, Pod) and can_mount(path):
                host.mounts[str(path)] = self._locate(path)
            else:
                self._relocated.append(path)
                warn(f"no volume can be mounted at {path} on this machine: arguments and variables name another path instead")

    def relocate(self, text: str) -> str:
        """Return an argument or a variable with the real places of the volumes that are not mounted."""
        if not self._relocated:
            return text
        paths = "|".join(re.escape(str(path)) for path in self._relocated)
        return re.sub(rf"(?<![^=, ])({paths})(?![^/, ])", lambda found: str(self._locate(Path(found[0]))), text)

    def follow(self, key: Key) -> None:
        """Update the files after an object has changed. Those of a deleted one stay."""
        if key.resource not in RESOURCES.values() or key.namespace != self._spec.namespace:
            return
        for folder, (volume, present) in self._followed.items():
            with suppress(InvalidInput):
                if (files := self._read_files(volume)) != present:
                    _swap_files(folder, files)
                    self._followed[folder] = volume, files

    def _write_all(self) -> set[Path]:
        """Write the volumes and the plan's files, and return their paths in the container."""
        volumes = {volume["name"]: volume for volume in items(self._spec.pod, "spec", "volumes")}
        paths = set()
        for mount in items(self._spec.container, "volumeMounts"):
            if (path := _normalize(mount["mountPath"])) not in PROVIDED:
                self._write_volume(self._locate(path), volumes.get(mount["name"], {}), mount.get("subPath"))
                paths.add(path)
        for given, source in self._spec.own.files.items():
            path = _normalize(given)
            if os.path.isdir(source):
                shutil.copytree(source, self._locate(path), dirs_exist_ok=True)
            else:
                _write_files(self._locate(path).parent, {path.name: Path(source).read_bytes()})
            paths.add(path)
        return paths

    def _write_volume(self, place: Path, volume: Object, sub_path: str | None) -> None:
        """Write one mount. As in Kubernetes, one with a subPath never gets an update."""
        files = self._read_files(volume)
        if sub_path in files:
            _write_files(place.parent, {place.name: files[sub_path]})
            return
        place.mkdir(parents=True, exist_ok=True)
        if sub_path:
            prefix = f"{sub_path}/"
            _write_files(place, {name.removeprefix(prefix): data for name, data in files.items() if name.startswith(prefix)})
            return
        self._followed[place] = volume, files
        if files:
            _swap_files(place, files)

    def _read_files(self, volume: Object) -> dict[str, bytes]:
        """Return the files that the API supplies. Any other volume is empty."""
        files: dict[str, bytes] = {}
        for source in items(volume, "projected", "sources"):
            files |= self._read_files(source)
        for item in items(volume, "downwardAPI", "items"):
            files[item["path"]] = (self._spec.read_source(item) or "").encode()
        for field, resource in RESOURCES.items():
            if source := volume.get(field):
                data = self._spec.read_data(resource, source)
                keys = {item["path"]: item["key"] for item in items(source, "items")} or {key: key for key in data}
                files |= {path: data[key] for path, key in keys.items() if key in data}
        return files

    def _locate(self, path: Path) -> Path:
        """Return the place of a container's path in the home, which is also the replica's folder for temporary files."""
        if path.is_relative_to("/tmp" / CERTIFICATES.parent):
            return self._home / path.relative_to("/tmp")
        return self._home / "volumes" / path.relative_to("/")


def can_mount(path: Path) -> bool:
    """Whether a volume at a path would neither hide nor extend the software of this machine."""
    if path.is_relative_to("/tmp" / CERTIFICATES.parent):
        return True
    if os.path.lexists(path) or str(path).startswith(LOADER) or Path(SERVICE_ACCOUNT).is_relative_to(path):
        return False
    return bool(PARENTS.fullmatch(str(next(filter(os.path.lexists, path.parents)))))


def _normalize(path: str) -> Path:
    return Path(os.path.normpath("/" + path.lstrip("/")))


def _write_files(folder: Path, files: dict[str, bytes]) -> None:
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content)


def _swap_files(folder: Path, files: dict[str, bytes]) -> None:
    """Replace all files at once by changing one link, as the kubelet's AtomicWriter does. File watchers rely on that."""
    current = folder / CURRENT
    old = current.resolve() if current.exists() else None
    new = Path(mkdtemp(prefix="..", dir=folder))
    _write_files(new, files)
    link = folder / f"{CURRENT}_tmp"
    link.symlink_to(new.name)
    link.replace(current)
    for entry in new.iterdir():
        with suppress(FileExistsError):
            (folder / entry.name).symlink_to(f"{CURRENT}/{entry.name}")
    if old:
        for name in set(os.listdir(old)) - set(os.listdir(new)):
            (folder / name).unlink(missing_ok=True)
        shutil.rmtree(old)
