"""Writes the folder for KUBEBUILDER_ASSETS: shell scripts with the names of the executables that envtest starts."""

import os
import sys
import tempfile
from hashlib import sha256
from pathlib import Path
from shlex import quote

from kubeproof.conformance.envtest.kube_apiserver import RELEASE
from kubeproof.conformance.run.disk.cache import locate_cache_folder
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.impl.release import DEFAULT_RELEASE, Release

HEAD = "#!/bin/sh\n# Written by kubeproof envtest\n"
# Before each start, envtest looks for flags in the output of --help. That should not cost a start of Python.
SERVER = """\
case "$1" in
  -h | --help) echo "{name} of kubeproof, for controller-runtime's envtest: see kubeproof envtest --help"; exit ;;
esac
PYTHONPATH={python_path} exec {python} {arguments} "$@"
"""
# Scripts of kubeproof on the PATH are skipped, or they would call each other without end.
KUBECTL = """\
set -f
IFS=:
for folder in $PATH {known}; do
  file=$folder/kubectl
  if [ -f "$file" ] && [ -x "$file" ] && [ "$(head -c {size} "$file" | tr -d '\\000')" != {head} ]; then
    exec "$file" "$@"
  fi
done
echo "kubeproof envtest: no kubectl is on the PATH: install one, or name it in TEST_ASSET_KUBECTL" >&2
exit 127
"""


def write_assets(folder: Path | None = None, release: Release = DEFAULT_RELEASE) -> Path:
    """Write the scripts, by default into the user's cache, and return the absolute path of their folder. Raises InvalidInput.

    Any number of processes may do so concurrently, also while suites run.
    """
    scripts = _make_scripts(release)
    if folder is not None:
        try:
            return _write(scripts, folder.absolute())
        except OSError as error:
            raise InvalidInput(str(folder), None, f"cannot write the folder: {error.strerror}") from None
    digest = sha256(repr(scripts).encode()).hexdigest()[:16]  # Each installation and release has its own folder.
    try:
        return _write(scripts, locate_cache_folder("envtest", digest))
    except OSError:  # Containers in CI often have no home directory.
        return write_assets(Path(tempfile.mkdtemp(prefix="kubeproof-envtest-")), release)


def _make_scripts(release: Release) -> dict[str, bytes]:
    python_path = os.pathsep.join(map(os.path.abspath, _split_variable("PYTHONPATH")))
    arguments = {
        "etcd": f"-I -S {quote(str(Path(__file__).absolute().with_name('etcd.py')))}",
        "kube-apiserver": f"-P -m {__package__}.kube_apiserver {RELEASE}{release}",
    }
    scripts = {
        name: SERVER.format(name=name, python_path=quote(python_path), python=quote(sys.executable), arguments=words)
        for name, words in arguments.items()
    }
    # A suite may have another PATH than this process.
    known = next((os.path.abspath(each) for each in _split_variable("PATH") if _is_foreign(Path(each, "kubectl"))), "")
    scripts["kubectl"] = KUBECTL.format(known=known and quote(known), size=len(HEAD), head=quote(HEAD.strip()))
    return {name: os.fsencode(HEAD + text) for name, text in scripts.items()}


def _split_variable(name: str) -> list[str]:
    return [path for path in os.environ.get(name, "").split(os.pathsep) if path]


def _is_foreign(path: Path) -> bool:
    """Whether a file exists, and is none of these scripts."""
    try:
        with path.open("rb") as file:
            return file.read(len(HEAD)) != HEAD.encode()
    except OSError:
        return os.path.exists(path)


def _write(scripts: dict[str, bytes], folder: Path) -> Path:
    for name in scripts:
        if _is_foreign(folder / name):
            raise InvalidInput(str(folder / name), None, "exists, and was not written by kubeproof envtest: name another folder")
    folder.mkdir(parents=True, exist_ok=True)
    for name, script in scripts.items():
        path = folder / name
        if os.access(path, os.X_OK) and path.read_bytes() == script:
            continue
        with tempfile.NamedTemporaryFile(dir=folder, prefix=f".{name}.", delete=False) as file:
            file.write(script)
        os.chmod(file.name, 0o755)
        os.replace(file.name, path)
    return folder
