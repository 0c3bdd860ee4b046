"""Cuts a program off from the network.

On Linux, unshare(1) starts it in an empty network namespace, which costs about 2 ms and needs no root. Elsewhere, and where the
system forbids namespaces, only the variables of proxies remain. Go ignores these for loopback, and any program is free to.
"""

import os
import re
import shutil
from contextlib import suppress
from functools import cache
from pathlib import Path
from subprocess import DEVNULL, PIPE, TimeoutExpired
from typing import NamedTuple

from kubeproof.conformance.run.disk.outputs import make_scratch_folder
from kubeproof.conformance.run.process.children import start_command

NAMESPACE_OPTIONS = (("--net",), ("--net", "--map-current-user", "--keep-caps"))
"""The first is for root, who would lose access to the files of others in a user namespace."""
VERSION_ARGUMENTS = {"kubectl": ("version", "--client"), "curl": ("--version",)}
VERSION_TIMEOUT_S = 60
"""The shim of a version manager may wait for ever, for a download or a lock."""
SETTINGS = (
    "HELM_CONFIG_HOME",
    "HELM_CACHE_HOME",
    "HELM_DATA_HOME",
    "HELM_PLUGINS",
    "HELM_REGISTRY_CONFIG",
    "HELM_REPOSITORY_CONFIG",
    "DOCKER_CONFIG",
)
NO_WAY_OUT = "http://127.0.0.1:0"
"""The proxy of a program that must stay offline. Nothing can listen on port 0."""
UNREACHED_URL = re.compile(r'"(https?://[^"\s]*)": (?:proxyconnect|dial) tcp', re.IGNORECASE)
"""How Go reports a request for which it got no connection."""


class Probe(NamedTuple):
    """What a program prints as its version, and the words that start it in a namespace. Each is empty if that fails."""

    version: bytes = b""
    launcher: tuple[str, ...] = ()


def probe_program(name: str) -> Probe:
    """Return what a program on the PATH has shown when it was first asked for its version. Raises OSError."""
    return _probe(shutil.which(name) or name, shutil.which("unshare"))


def identify_program(name: str) -> bytes:
    """Return what stands for a program in a key of the cache. One that has not told its version shares no entry."""
    return probe_program(name).version or os.urandom(16)


@cache
def _probe(program: str, unshare: str | None) -> Probe:
    """Try the program itself, since a system may allow a namespace in which it does not start, as is the case for a snap."""
    launchers = [(unshare, *options, "--") for options in NAMESPACE_OPTIONS] if unshare else []
    arguments = VERSION_ARGUMENTS.get(Path(program).stem, ("version",))
    with make_scratch_folder() as scratch:
        variables = os.environ | make_settings_variables(Path(scratch))
        for launcher in (*launchers, ()):
            command = [*launcher, program, *arguments]
            with (
                suppress(OSError, TimeoutExpired),
                start_command(command, stdin=DEVNULL, stdout=PIPE, stderr=DEVNULL, env=variables) as process,
            ):
                version, _ = process.communicate(timeout=VERSION_TIMEOUT_S)
                if process.returncode == 0 and version.endswith(b"\n"):
                    return Probe(version, launcher)
    return Probe()


def make_proxy_variables(url: str) -> dict[str, str]:
    """Return the variables that send all requests to a proxy, whatever the user has set."""
    variables = {"http_proxy": url, "https_proxy": url, "all_proxy": url, "no_proxy": ""}
    return variables | {name.upper(): text for name, text in variables.items()}


def make_settings_variables(scratch: Path) -> dict[str, str]:
    """Return the variables that hide the user's settings and logins. Helm stops if it cannot read those, even to render."""
    return {name: str(scratch / name.lower()) for name in SETTINGS} | {"KUBERC": "off"}
