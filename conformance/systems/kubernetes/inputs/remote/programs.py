"""Runs the program of a download within the limits, so that it reaches only the listed hosts."""

import os
import re
import shutil
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any, NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.children import start_command
from kubeproof.conformance.run.results.machine import find_system_fix
from kubeproof.conformance.systems.kubernetes.inputs.programs.health import TOOLS, try_program
from kubeproof.conformance.systems.kubernetes.inputs.programs.isolation import UNREACHED_URL, make_proxy_variables, probe_program
from kubeproof.conformance.systems.kubernetes.inputs.remote import listeners
from kubeproof.conformance.systems.kubernetes.inputs.remote.addresses import Address, parse_address
from kubeproof.conformance.systems.kubernetes.inputs.remote.proxy import Proxy
from kubeproof.conformance.systems.kubernetes.inputs.remote.transfer import CHECK_ACCESS, DownloadError, Hosts, Transfer

POLL_S = 0.2
LOOPBACK = "127.0.0.1"
STATUS = re.compile(r"(?: : |status code |returned error: )([345]\d\d)\b")
"""How Helm, ORAS and curl report the status of a response."""
REASONS = {
    "x509: |SSL certificate": "the certificate of a host is not trusted",
    "HTTP response to HTTPS client": "a host does not speak TLS",
    "credential not found|[Uu]nauthorized|denied: ": "it needs credentials",
    "error getting credentials|docker-credential-": "your credential helper has failed",
    "mismatch|digest verification": "its content does not match its digest",
    "improper constraint": "its version is no range that Helm can read",
    "not found": "its repository does not list it",
    "unmarshal|converting YAML|no API version|empty index": "the index of its repository is malformed",
    "EOF": "a host has closed the connection before the end of its response",
}
"""Our words for what these programs say. Their own may have a signed URL, or a server's text that repeats credentials."""
FIXES = {
    "x509: |SSL certificate|certificate verif|certificate file|CA cert": (
        "install the certificate of the host's or your proxy's authority on this machine, "
        "or name its file in SSL_CERT_FILE, CURL_CA_BUNDLE and GIT_SSL_CAINFO; also check the clock"
    ),
    "error getting credentials|docker-credential-": "install the credential helper that Docker's config.json names",
    "Host key verification": "add the key of the host to ~/.ssh/known_hosts",
    r" 429\b|toomanyrequests": "the host limits the rate of requests: log in to it, keep kubeproof's cache, or run the job later",
    r" 407\b": "put the login of your proxy into HTTPS_PROXY and HTTP_PROXY",
    r" 40[13]\b|credential not found|[Uu]nauthorized|denied: |could not read Username|Authentication failed|publickey": (
        "log in first, with `helm repo add`, `helm registry login` or git's credentials, and let your proxy allow the host"
    ),
    r" 5\d\d\b|EOF": "run the job again when the host has recovered",
}
"""What repairs the machine, by what these programs and git say."""


class ProgramError(DownloadError):
    """A program has exited with an error. Its `output` is confidential."""

    def __init__(self, program: str, problem: str, output: str) -> None:
        fixes = (fix for pattern, fix in FIXES.items() if re.search(pattern, output))
        super().__init__(problem, next(fixes, None) or find_system_fix(output) or CHECK_ACCESS)
        self.program = program
        self.output = output

    def find_cause(self, limits: Limits) -> DownloadError:
        if self.program in TOOLS and (fault := try_program(self.program, limits)):
            return DownloadError(*fault)
        return self


class Route(NamedTuple):
    """Where a program is to connect, and how."""

    origin: Address
    leaks_to_subdomains: bool = False
    """Whether a redirect would take credentials for `origin` to a subdomain or to another port, as it does in Go."""
    leaks_to_any_host: bool = False
    advice: str = "write the new URL"
    """What the user can do if it leads to such a host."""
    configured_proxy: str | None = None
    """The proxy in the settings of the program."""

    def guard(self, address: Address) -> None:
        """Raise DownloadError for a listed host that could get credentials, or get them without encryption."""
        origin = self.origin
        is_encrypted = origin.scheme == "https" or (origin.scheme == "oci" and not origin.is_loopback)
        if is_encrypted and address.scheme == "http":
            raise DownloadError(f"{origin.host} leads from HTTPS to HTTP")
        is_within = f".{address.name}".endswith(f".{origin.name}")
        if address.host != origin.host and (self.leaks_to_any_host or (self.leaks_to_subdomains and is_within)):
            raise DownloadError(f"it leads to {address.host}, which could get the credentials for {origin.host}", self.advice)


def explain_failure(output: str) -> str:
    """Return why Helm, ORAS or curl has failed."""
    if found := STATUS.search(output):
        hint = ", so it may need credentials" if found[1] in ("401", "403") else ""
        return f"a host responds with the status {found[1]}{hint}"
    reasons = (reason for pattern, reason in REASONS.items() if re.search(pattern, output))
    return next(reasons, "the reason is hidden, since it may be confidential; download it yourself to read that")


class Program(NamedTuple):
    """A program with its variables. It writes into `folder`, whose size counts for the transfer."""

    name: str
    variables: Mapping[str, str]
    folder: Path
    transfer: Transfer
    explain: Callable[[str], str] = explain_failure

    def run(self, arguments: Sequence[str]) -> str:
        """Return the output of a command that gets no proxy and no namespace. Raises DownloadError, OSError and LimitReached."""
        with self._start([self.name, *arguments], {}) as process:
            self._wait(process, None)
        return self._read_output(process)

    def download(self, arguments: Callable[[str], Sequence[str]], route: Route) -> str:
        """Return the output of a command that reaches the listed hosts. `arguments` gets the URL of the proxy."""
        hosts = self.transfer.hosts
        hosts.require_responsive(route.origin)
        proxy = Proxy(hosts, route.origin, route.guard, route.configured_proxy)
        with ExitStack() as stack:
            own = stack.enter_context(socket.socket())
            own.bind((LOOPBACK, 0))
            endpoint = f"{LOOPBACK}:{own.getsockname()[1]}"
            command = [self.name, *arguments(f"http://{endpoint}")]
            variables = make_proxy_variables(f"http://{endpoint}")
            if launcher := probe_program(self.name).launcher:
                process, ways_out = self._start_in_namespace(launcher, command, variables, endpoint, stack)
            else:
                own.listen()
                process = stack.enter_context(self._start(command, variables))
                ways_out = {own: None}
            hosts.enforcements.add("namespace" if launcher else "proxy")
            with proxy.serve(ways_out):
                self._wait(process, proxy)
        try:
            return self._read_output(process)
        except ProgramError as error:
            if proxy.failure:
                raise proxy.failure from None
            # The proxy does not see a request for an address of loopback that has no listener.
            hosts.require_listed(filter(None, map(parse_address, UNREACHED_URL.findall(error.output))))
            raise

    def _start_in_namespace(
        self, launcher: Sequence[str], command: Sequence[str], variables: Mapping[str, str], endpoint: str, stack: ExitStack
    ) -> tuple[subprocess.Popen[bytes], dict[socket.socket, Address | None]]:
        """Start a command. Its namespace has the proxy at `endpoint`, and the listed hosts of loopback, which Go dials."""
        targets: dict[str, Address | None] = {endpoint: None}
        targets |= {address.endpoint: address for address in _list_loopback(self.transfer.hosts)}
        ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
        stack.enter_context(ours)
        with theirs:
            script = [sys.executable, "-I", "-S", listeners.__file__, str(theirs.fileno()), ",".join(targets)]
            process = stack.enter_context(self._start([*launcher, *script, *command], variables, pass_fds=[theirs.fileno()]))
        ways_out: dict[socket.socket, Address | None] = {}
        while True:
            message, descriptors, _, _ = socket.recv_fds(ours, 1024, 1)
            if not message:
                return process, ways_out
            ways_out[stack.enter_context(socket.socket(fileno=descriptors[0]))] = targets[message.decode()]

    @contextmanager
    def _start(self, command: Sequence[str], variables: Mapping[str, str], **options: Any) -> Iterator[subprocess.Popen[bytes]]:
        if not shutil.which(self.name):
            raise DownloadError(f"{self.name} is not installed", f"install {self.name} on the PATH")
        if "\0" in "".join(command):
            raise DownloadError("its name or version has a null character")
        environment = {**self.variables, **variables}
        with (
            (self.folder / "output").open("wb") as output,
            (self.folder / "errors").open("wb") as errors,
            start_command(command, stdin=subprocess.DEVNULL, stdout=output, stderr=errors, env=environment, **options) as process,
        ):
            yield process

    def _wait(self, process: subprocess.Popen[bytes], proxy: Proxy | None) -> None:
        while process.returncode is None:
            with suppress(subprocess.TimeoutExpired):
                process.wait(POLL_S)
            self.transfer.check(max(_measure(self.folder), proxy.received if proxy else 0))
            if proxy and (awaited := proxy.awaited):
                self.transfer.check_silence(awaited, proxy.awaited_since)

    def _read_output(self, process: subprocess.Popen[bytes]) -> str:
        output = os.fsdecode((self.folder / "output").read_bytes())
        if process.returncode:
            output += (self.folder / "errors").read_text(errors="replace")
            raise ProgramError(self.name, self.explain(output), output)
        return output


def _list_loopback(hosts: Hosts) -> list[Address]:
    addresses = [parse_address(f"{scheme}://{host}") for host in hosts.listed for scheme in ("http", "https")]
    return [address for address in addresses if address and address.is_loopback]


def _measure(folder: Path) -> int:
    size = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            with suppress(OSError):  # A program renames its temporary files meanwhile.
                size += Path(parent, name).stat().st_size
    return size
