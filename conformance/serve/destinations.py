"""The options that say where `kubeproof serve` may send webhook calls: `--service` and `--webhook-network`.

The cluster runs no containers, so a webhook's Service leads nowhere unless `--service NAMESPACE/NAME=URL` maps it to a real
server. A webhook configuration can also name any URL, so calls are restricted to loopback and to the networks that the user
allows. webhook_client.py enforces both.
"""

from collections.abc import Iterable, Mapping
from ipaddress import IPv4Network, IPv6Network, ip_address, ip_network
from typing import NamedTuple
from urllib.parse import urlsplit

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.impl.apiserver.names import LABEL


class Destinations(NamedTuple):
    """The URLs that stand for Services, by NAMESPACE/NAME, and the networks that may be called besides loopback."""

    services: Mapping[str, str] = {}
    networks: tuple[IPv4Network | IPv6Network, ...] = ()
    skips_others: bool = True
    """Whether a webhook behind any other existing Service is skipped. If not, its call fails."""
    keeps_connections: bool = False
    """Whether a connection serves further calls, which saves the handshakes of TLS. It then stays open as long as the process."""
    option: str = "--webhook-network"
    """How the user allows a network."""

    @classmethod
    def parse(cls, services: Iterable[str] = (), networks: Iterable[str] = ()) -> Destinations:
        """Read the values of both options. Raises InvalidInput."""
        urls: dict[str, str] = {}
        for text in services:
            service, _, url = text.partition("=")
            namespace, _, name = service.partition("/")
            if LABEL.problem(namespace) or LABEL.problem(name) or not _is_url(url):
                raise InvalidInput("--service", None, f"expected NAMESPACE/NAME=http[s]://HOST[:PORT][/PATH], got {text!r}")
            if urls.setdefault(service, url) != url:
                raise InvalidInput("--service", None, f"expected one URL for {service}, got {urls[service]!r} and {url!r}")
        return cls(urls, tuple(map(_parse_network, networks)))

    def allows(self, address: str) -> bool:
        """Whether a connection may be made to an IP address."""
        parsed = ip_address(address)
        parsed = getattr(parsed, "ipv4_mapped", None) or parsed
        return parsed.is_loopback or any(parsed in network for network in self.networks)


def _is_url(text: str) -> bool:
    try:
        url = urlsplit(text)
        has_address = bool(url.hostname) and url.port != 0
    except ValueError:
        return False
    return url.scheme in ("http", "https") and has_address and not (url.query or url.fragment or "@" in url.netloc)


def _parse_network(text: str) -> IPv4Network | IPv6Network:
    try:
        return ip_network(text)
    except ValueError:
        raise InvalidInput("--webhook-network", None, f"expected an address, or a network as 10.0.0.0/8, got {text!r}") from None
