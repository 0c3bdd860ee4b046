"""Chooses a proxy by HTTPS_PROXY, HTTP_PROXY and NO_PROXY, as Go does (golang.org/x/net, http/httpproxy/proxy.go).

`kubeproof record` should reach an API server by the same route as kubectl. Python's urllib would not: it prefers the lower-case
variables, does not support CIDR ranges, and sends loopback traffic to the proxy.
"""

import re
from collections.abc import Mapping
from ipaddress import IPv4Address, IPv6Address, ip_address, ip_network
from urllib.parse import urlsplit

PORTS = {"http": 80, "https": 443}
WITH_PORT = re.compile(r"(?:\[(?P<bracketed>.*)\]|(?P<plain>[^:]*)):(?P<port>[^:]*)")


def choose_proxy(server: str, environment: Mapping[str, str]) -> str | None:
    """Return the URL of the proxy for the URL of a server, or None for a direct connection."""
    url = urlsplit(server)
    host = url.hostname or ""
    proxy = _read_variable(f"{url.scheme}_proxy", environment)
    address = _parse_address(host)
    if not proxy or host == "localhost" or (address and address.is_loopback):
        return None
    port = str(url.port or PORTS[url.scheme])
    exceptions = _read_variable("no_proxy", environment).lower().split(",")
    if any(_matches(exception.strip(), host, port) for exception in exceptions):
        return None
    return proxy if "://" in proxy else f"http://{proxy}"


def _read_variable(name: str, environment: Mapping[str, str]) -> str:
    return environment.get(name.upper()) or environment.get(name, "")


def _matches(exception: str, host: str, port: str) -> bool:
    """Whether an entry of NO_PROXY matches: `*`, a range such as 10.0.0.0/8, or an address or domain with an optional port."""
    if exception == "*":
        return True
    address = _parse_address(host)
    if "/" in exception:
        try:
            return address is not None and address in ip_network(exception, strict=False)
        except ValueError:
            return False
    name = exception
    if parts := WITH_PORT.fullmatch(exception):
        if parts["port"] not in ("", port):
            return False
        name = parts["bracketed"] or parts["plain"]
    if not name:
        return False
    if address is not None:
        return address == _parse_address(name)
    if name.startswith((".", "*.")):  # only the subdomains
        return host.endswith(name.removeprefix("*"))
    return host == name or host.endswith(f".{name}")


def _parse_address(text: str) -> IPv4Address | IPv6Address | None:
    try:
        address = ip_address(text)
    except ValueError:
        return None
    return (address.ipv4_mapped or address) if isinstance(address, IPv6Address) else address
