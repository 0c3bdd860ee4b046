"""The data model of kubeconfig files: clusters, users and contexts (client-go, tools/clientcmd/api/v1/types.go).

`Kubeconfig` merges several files as kubectl does for KUBECONFIG: the first definition of a name wins, and relative paths refer
to the file that contains them. kubeconfig.py turns the cluster and user of a context into connection settings.
"""

import json
import os
from base64 import b64decode
from dataclasses import dataclass, field
from typing import Any, Literal

import msgspec
from msgspec import Struct

from kubeproof.conformance.run.disk.files import read_small
from kubeproof.conformance.run.reading.ndjson import explain_validation_error
from kubeproof.conformance.systems.kubernetes.inputs.parsing.yaml_bodies import convert_to_json

BYTES_MAX = 4 << 20
PATHS = ("certificate-authority", "client-certificate", "client-key", "tokenFile")


class Extension(Struct):
    """Data for other programs than kubectl."""

    name: str = ""
    extension: Any = None


class Cluster(Struct, rename="kebab"):
    """The address of an API server, and how its certificate is verified."""

    server: str = ""
    tls_server_name: str = ""
    insecure_skip_tls_verify: bool = False
    certificate_authority: str = ""
    certificate_authority_data: str = ""
    proxy_url: str = ""
    disable_compression: bool = False
    extensions: tuple[Extension, ...] = ()

    def read_authority(self) -> bytes:
        """Return the certificates that are trusted instead of the system's, if there are any."""
        return read_pem(self.certificate_authority_data, self.certificate_authority)


class Variable(Struct):
    """An environment variable."""

    name: str
    value: str | None = None


class Exec(Struct, rename="camel"):
    """A program that prints credentials."""

    command: str
    api_version: str
    args: tuple[str, ...] = ()
    env: tuple[Variable, ...] = ()
    install_hint: str = ""
    provide_cluster_info: bool = False
    interactive_mode: Literal["Never", "IfAvailable", "Always"] = "IfAvailable"


class AuthProvider(Struct):
    """The predecessor of exec plugins."""

    name: str = ""
    config: dict[str, Any] = {}


class User(Struct, rename="kebab"):
    """Credentials, and whom they impersonate."""

    token: str = ""
    token_file: str = msgspec.field(default="", name="tokenFile")
    username: str = ""
    password: str = ""
    client_certificate: str = ""
    client_certificate_data: str = ""
    client_key: str = ""
    client_key_data: str = ""
    exec: Exec | None = None
    auth_provider: AuthProvider | None = None
    as_user: str = msgspec.field(default="", name="as")
    as_uid: str = ""
    as_groups: tuple[str, ...] = ()
    as_user_extra: dict[str, tuple[str, ...]] = {}


def read_pem(data: str, path: str) -> bytes:
    """Return the content of a field such as client-key-data, or else of the file in client-key."""
    if data:
        return b64decode(data)
    if not path:
        return b""
    if content := read_small(path, BYTES_MAX):
        return content
    raise ValueError(f"{path} is empty")


@dataclass
class Kubeconfig:
    """The entries of several files. Each is checked only when it is used, so that a stale one does no harm."""

    current_context: str = ""
    _entries: dict[tuple[str, str], tuple[Any, str]] = field(default_factory=dict)
    """Maps a section, such as "user", and a name to the entry's fields and the folder of its file."""

    @property
    def contexts(self) -> list[str]:
        """The names of the contexts."""
        return [name for section, name in self._entries if section == "context"]

    def merge(self, path: str) -> None:
        """Add the entries of a file, except those that an earlier file has defined."""
        document = msgspec.convert(json.loads(convert_to_json(read_small(path, BYTES_MAX))) or {}, dict)
        folder = os.path.dirname(os.path.abspath(path))
        self.current_context = self.current_context or str(document.get("current-context") or "")
        for section in ("context", "cluster", "user"):
            for entry in msgspec.convert(document.get(f"{section}s") or [], list[dict[Any, Any]]):
                self._entries.setdefault((section, _get_name(entry, "name")), (entry.get(section) or {}, folder))

    def resolve(self, context_name: str) -> tuple[Cluster, User]:
        """Return the cluster and the user of a context."""
        context = msgspec.convert(self._entries["context", context_name][0], dict)
        cluster = self._decode(Cluster, "cluster", _get_name(context, "cluster"))
        if not context.get("user"):
            return cluster, User()
        return cluster, self._decode(User, "user", str(context["user"]))

    def _decode[Entry: Struct](self, struct: type[Entry], section: str, name: str) -> Entry:
        """Validate and return an entry, with its paths resolved relative to its own file."""
        if (section, name) not in self._entries:
            raise ValueError(f"there is no {section} {name}")
        given, folder = self._entries[section, name]
        fields = _drop_empty(msgspec.convert(given, dict))
        for key in fields.keys() & PATHS:
            fields[key] = os.path.join(folder, str(fields[key]))
        if isinstance(fields.get("exec"), dict):
            plugin = fields["exec"] = _drop_empty(fields["exec"])
            if isinstance(plugin.get("command"), str) and os.sep in plugin["command"]:
                plugin["command"] = os.path.normpath(os.path.join(folder, plugin["command"]))
        try:
            return msgspec.convert(fields, struct)
        except msgspec.ValidationError as error:
            raise ValueError(f"{section} {name}: {explain_validation_error(str(error), struct)}") from None


def _get_name(fields: dict[str, Any], key: str) -> str:
    if key not in fields:
        raise ValueError(f"{key} is missing")
    return str(fields[key])


def _drop_empty(fields: dict[str, Any]) -> dict[str, Any]:
    """Drop empty fields: kubectl writes `env: null`, and Go does not distinguish an empty field from an absent one."""
    return {key: value for key, value in fields.items() if value}
