"""The rules of a download: the hosts that it may contact, its size and its time.

No redirect may lead from HTTPS to HTTP. Git follows one only on the same host, because it would take `http.extraHeader` along.
Helm would give a repository's password to a subdomain or another port, and the query of its URL, which may be a token, to any
host. So such a download may go there only after `helm repo add --pass-credentials`.
"""

import re
import time
from collections.abc import Iterable, Sequence

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.manifests import Enforcement
from kubeproof.conformance.systems.kubernetes.inputs.remote.addresses import Address, parse_address

SECONDS_MAX = 120
IDLE_S = 30
"""A host that sends nothing for so long is silent."""
BYTES_MAX = 512 * 2**20
"""The limit for each of these: what a program receives, an unpacked archive, the objects of git, and their files."""
FILE_BYTES = 4096
"""What each file counts besides its content, so that empty ones have a limit, too."""
CHECK_ACCESS = "check its URL and version, and that this machine can download it; then run the job again"
CHECK_NETWORK = "let this machine reach that host: check its DNS, its firewall, HTTPS_PROXY and NO_PROXY"
REFUSAL = re.compile(
    r" 40[134]\b|unauthorized|not found|could not read Username|Authentication failed|it has no |is larger than|is not listed"
)
"""What shows that a host lacks an input, or does not give it to this user."""


class DownloadError(Exception):
    """A download has failed. The message has no credentials, and `fix` tells what to repair."""

    def __init__(self, problem: str, fix: str = CHECK_ACCESS) -> None:
        super().__init__(problem)
        self.problem = problem
        self.fix = fix

    def __str__(self) -> str:
        return f"{self.problem}; {self.fix}"

    @property
    def is_refusal(self) -> bool:
        """Whether the host has given a definite response, so that neither a slow network nor a fault has caused the failure."""
        return self.fix != CHECK_NETWORK and bool(REFUSAL.search(self.problem))

    def find_cause(self, _limits: Limits, /) -> DownloadError:
        """Return the error to report. A program that cannot run at all explains it better. Raises LimitReached."""
        return self


class TimeIsUp(DownloadError):
    """A download has taken too long."""


class Forbidden(DownloadError):
    """An input names an address that must not be contacted. `host` is what the list lacks, and empty if no list would help."""

    def __init__(self, host: str = "") -> None:
        super().__init__(host)
        self.host = host


class Hosts:
    """The list of hosts, and what one run has found out about hosts."""

    def __init__(self, listed: Sequence[str], *, is_of_base: bool = False) -> None:
        self.listed = [*map(str.lower, listed)]
        self.is_of_base = is_of_base
        self.unlisted: set[str] = set()
        """The hosts that inputs or servers have named, and that the list lacks."""
        self.silent: set[str] = set()
        """The hosts for which a download has waited in vain, so that no other one does."""
        self.enforcements: set[Enforcement] = set()
        """What has kept the downloads to the list."""

    def has(self, address: Address) -> bool:
        """Whether the list has the host and port of an address. A leading star stands for any subdomain."""
        names = (address.host, address.endpoint)
        for host in self.listed:
            if host in names or (host.startswith("*.") and any(name.endswith(host[1:]) for name in names)):
                return True
        return False

    def admit(self, url: str) -> Address:
        """Return the address that an input names. Raises Forbidden."""
        address = parse_address(url)
        if address is None:
            raise Forbidden
        if not self.has(address):
            self.unlisted.add(address.host)
            raise Forbidden(address.host)
        return address

    def require_listed(self, addresses: Iterable[Address]) -> None:
        """Raise DownloadError if a listed host leads to others. The user wants that input checked, so it is not `Forbidden`."""
        if missing := {address.host for address in addresses if not self.has(address)}:
            self.unlisted |= missing
            raise DownloadError("it leads to a host that is not listed", self.advise(missing))

    def require_responsive(self, address: Address) -> None:
        """Raise DownloadError for a silent host."""
        if address.host in self.silent:
            raise DownloadError(f"{address.host} does not respond", CHECK_NETWORK)

    def advise(self, hosts: Iterable[str]) -> str:
        """Return the setting that would allow downloads from some hosts."""
        return f"add {', '.join(sorted(hosts))} to download_from {'of the base' if self.is_of_base else 'for verify'}"


class Transfer:
    """One download. Its time starts with its construction."""

    def __init__(self, hosts: Hosts, limits: Limits) -> None:
        self.hosts = hosts
        self._limits = limits
        self._deadline = time.monotonic() + SECONDS_MAX

    def check(self, size: int = 0) -> None:
        """Raise DownloadError if the time is up or a size is too large, and LimitReached for a limit of the command."""
        self._limits.check()
        if size > BYTES_MAX:
            raise DownloadError(f"it is larger than {BYTES_MAX // 2**20} MiB")
        if time.monotonic() > self._deadline:
            raise TimeIsUp(f"it takes longer than {SECONDS_MAX} s")

    def check_silence(self, address: Address, since: float) -> None:
        """Raise DownloadError if a host has been awaited for too long, since a time of `time.monotonic`."""
        if time.monotonic() - since > IDLE_S:
            self.hosts.silent.add(address.host)
        self.hosts.require_responsive(address)
