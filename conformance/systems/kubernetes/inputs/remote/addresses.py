"""Parses the addresses of remote inputs. The grammar is narrow, so that git and Python cannot disagree about a host."""

import re
from typing import NamedTuple
from urllib.parse import parse_qsl

HOST = r"(?P<name>[a-z0-9][\w.-]*|\[[0-9a-f:]+\])"
URL = re.compile(
    rf"(?P<scheme>https?|ssh|git|oci)://(?:(?P<user>\w[\w.~%!$&*+,;=:-]*)@)?{HOST}(?::(?P<port>\d{{1,5}}))?(?P<path>/[!-~]*)?",
    re.IGNORECASE | re.ASCII,
)
SCP = re.compile(rf"(?P<user>\w[\w.-]*)@{HOST}[:/](?P<path>[\w/~][\w/~.+-]*)", re.IGNORECASE | re.ASCII)
PORTS = {"http": "80", "https": "443", "oci": "443", "ssh": "22", "git": "9418"}
LOOPBACK = re.compile(r"localhost|127(?:\.\d+){3}|::1")
SCP_SCHEME = "scp"
"""Stands for git's short form USER@HOST:PATH, whose path starts at the home directory."""


class Address(NamedTuple):
    """A URL. Its text has neither credentials nor a query, which may be a token."""

    scheme: str
    host: str
    """It includes the port, unless that is the default."""
    path: str
    user: str = ""

    def __str__(self) -> str:
        return self._replace(user="", path=self.path.partition("?")[0]).url

    @property
    def url(self) -> str:
        """The whole address, which is confidential."""
        authority = f"{self.user}@{self.host}" if self.user else self.host
        return f"{authority}:{self.path}" if self.scheme == SCP_SCHEME else f"{self.scheme}://{authority}{self.path}"

    @property
    def anonymous_url(self) -> str:
        """The address with its query, but without credentials."""
        return self._replace(user="").url

    @property
    def endpoint(self) -> str:
        """The host with its port, also if that is the default."""
        if re.search(r":\d+$", self.host):
            return self.host
        return f"{self.host}:{PORTS.get(self.scheme, PORTS['ssh'])}"

    @property
    def name(self) -> str:
        """The name or the IP address of the host."""
        return self.endpoint.rpartition(":")[0].strip("[]")

    @property
    def port(self) -> int:
        """The port of the host."""
        return int(self.endpoint.rpartition(":")[2])

    @property
    def is_loopback(self) -> bool:
        """Whether the host is this machine."""
        return bool(LOOPBACK.fullmatch(self.name))


class RemoteBase(NamedTuple):
    """A folder in a repository of git, as a kustomization names it."""

    repository: str
    folder: str
    revision: str
    has_submodules: bool
    may_be_file: bool
    """Whether nothing but the server's response tells it from the URL of a file."""


def parse_address(text: str) -> Address | None:
    """Return an address, unless it is malformed or has another scheme."""
    if found := SCP.fullmatch(text):
        return Address(SCP_SCHEME, found["name"].lower(), found["path"], found["user"])
    found = URL.fullmatch(text)
    # git decodes such a URL first, and then looks for a host in brackets, even in the path.
    if not found or (found["scheme"].lower() in ("ssh", "git") and re.search(r"[%\[]", f"{found['user']}{found['path']}")):
        return None
    scheme = found["scheme"].lower()
    port = "" if found["port"] in (None, PORTS[scheme]) else f":{found['port']}"
    return Address(scheme, found["name"].lower() + port, found["path"] or "", found["user"] or "")


def parse_base(text: str) -> RemoteBase:
    """Split an entry of a kustomization, by the rules of kustomize's `NewRepoSpecFromURL`."""
    url, _, query = text.removeprefix("git::").partition("?")
    options = dict(parse_qsl(query))
    if not re.match(r"\w+://|[\w.-]+@", url):
        url = f"https://{url.replace(':', '/', 1)}"
    start = re.match(r"\w+://[^/]*/?|[^:/]*[:/]?", url)
    assert start
    path = url[start.end() :]
    marked = re.match(r".*?_git/[^/]+|.*?(?=//)|.*?\.git(?=/|$)", path)
    name = marked[0] if marked else "/".join(path.split("/")[:2])
    return RemoteBase(
        start[0] + name,
        path.removeprefix(name).strip("/"),
        options.get("ref") or options.get("version", ""),
        has_submodules=options.get("submodules", "").lower() not in ("false", "f", "0"),
        may_be_file=text.lower().startswith(("http://", "https://")) and not marked,
    )


def split_tag(url: str) -> tuple[str, str]:
    """Return the URL of a repository in a registry, and the tag or digest that it has at its end, if any."""
    parent, _, last = url.rpartition("/")
    name, *revision = re.split("[:@]", last, maxsplit=1)
    return f"{parent}/{name}", "".join(revision)


def hide_credentials(url: str) -> str:
    """Return a URL without its user and password, and with only the revision of its query."""
    rest, _, query = re.sub(r"(?<=://)[^/]*@", "", url).partition("?")
    revisions = [option for option in query.split("&") if option.startswith(("ref=", "version="))]
    return "?".join([rest, *revisions[:1]])
