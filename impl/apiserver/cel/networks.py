"""URLs, IP addresses and their ranges (apiserver, pkg/cel/library: urls.go, ip.go and cidr.go)."""

import re
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_address, ip_network
from typing import ClassVar
from urllib.parse import parse_qs, quote, unquote_to_bytes

from kubeproof.impl.apiserver.cel import types
from kubeproof.impl.apiserver.cel.functions import COPIES, PARSES, SCANS, by_size, declare, scan, succeeds
from kubeproof.impl.apiserver.cel.types import Type
from kubeproof.impl.apiserver.cel.values import EvaluationError

URL = re.compile(r"(?:([A-Za-z][-+.A-Za-z0-9]*):)?(?://([^/?]*))?([^?]*)(?:\?(.*))?")
IN_HOSTS = r"""[-\w.:~!$&'()*+,;=\[\]<>"]|[^\0-\x7f]|%[89a-fA-F]\w|%25"""
AUTHORITY = re.compile(rf"(?:[-\w.:~!$&'()*+,;=%@]*@)?((?:\[([^\] @]*)\]|(?!\[)((?:{IN_HOSTS})*?))(?::(\d*))?)", re.ASCII)
WRONG_ESCAPE = re.compile("%(?![0-9a-fA-F]{2})")
IN_PATHS = "/$&+,:;=@"


@dataclass(frozen=True, slots=True)
class Url:
    """The parts of a URL."""

    scheme: str
    host: str
    hostname: str
    port: str
    path: str
    query: str
    cel_type: ClassVar[Type] = Type("kubernetes.URL")


def parse_request_uri(text: str, *, needs_scheme: bool = True) -> Url:
    """Read an absolute URL or an absolute path, as Go's url.ParseRequestURI does. It knows no fragments.

    With `needs_scheme`, //a/b is a path and has no host.
    """
    found = None if re.search(r"[\0-\x1f\x7f]", text) else URL.fullmatch(text)
    scheme, authority, path, query = found.groups("") if found else ("",) * 4
    if not scheme and text.startswith("//" if needs_scheme else "///"):
        authority, path = "", f"//{authority}{path}"
    is_opaque = scheme and not path.startswith("/")
    host = AUTHORITY.fullmatch(authority)
    is_absolute = scheme or text.startswith("/") or text == "*"
    if not (found and host and is_absolute) or (host[4] is None and ":" in (host[3] or "")) or ":" not in (host[2] or ":"):
        raise EvaluationError(f'URL parse error during conversion from string: parse "{text}": invalid URI for request')
    if WRONG_ESCAPE.search(authority if is_opaque else authority + path):
        raise EvaluationError(f'URL parse error during conversion from string: parse "{text}": invalid URL escape')
    return Url(scheme.lower(), host[1], host[2] or host[3] or "", host[4] or "", "" if is_opaque else path, query)


def _url(text: str) -> Url:
    parse_request_uri(text)
    return parse_request_uri(text.partition("#")[0], needs_scheme=False)


def _escaped_path(url: Url) -> str:
    is_escaped = quote(url.path, IN_PATHS + "!'()*[]%", errors="replace") == url.path
    return url.path if is_escaped else quote(unquote_to_bytes(url.path.encode(errors="replace")), IN_PATHS)


def _query(url: Url) -> dict[str, list[str]]:
    pairs = [each for each in url.query.split("&") if ";" not in each and not WRONG_ESCAPE.search(each)]
    return parse_qs("&".join(pairs), keep_blank_values=True)


@dataclass(frozen=True, slots=True)
class Ip:
    """An address."""

    address: IPv4Address | IPv6Address
    cel_type: ClassVar[Type] = types.IP


@dataclass(frozen=True, slots=True)
class Cidr:
    """An address with the length of its network's prefix."""

    ip: Ip
    length: int
    cel_type: ClassVar[Type] = types.CIDR

    @property
    def network(self) -> IPv4Network | IPv6Network:
        """All addresses with that prefix."""
        return ip_network((self.ip.address, self.length), strict=False)


def _ip(text: str) -> Ip:
    try:
        address = ip_address(text)
    except ValueError:
        raise EvaluationError(f'IP Address "{text}" parse error during conversion from string') from None
    if isinstance(address, IPv6Address) and (address.scope_id or address.ipv4_mapped):
        raise EvaluationError(f'IP address "{text}" is not allowed: it has a zone, or is an IPv4-mapped IPv6 address')
    return Ip(address)


def _cidr(text: str) -> Cidr:
    address, _, length = text.rpartition("/")
    if not re.fullmatch("0|[1-9][0-9]{0,2}", length) or int(length) > _ip(address).address.max_prefixlen:
        raise EvaluationError(f'network address parse error during conversion from string: "{text}" has no valid prefix length')
    return Cidr(_ip(address), int(length))


def _has_ip(cidr: Cidr, ip: Ip) -> bool:
    return ip.address in cidr.network


def _has_cidr(cidr: Cidr, other: Cidr) -> bool:
    return cidr.length <= other.length and _has_ip(cidr, other.ip)


def _is_link_local_multicast(ip: Ip) -> bool:
    packed = ip.address.packed
    return packed[:3] == b"\xe0\0\0" if ip.address.version == 4 else packed[0] == 0xFF and packed[1] & 0xF == 2


def _is_global_unicast(ip: Ip) -> bool:
    address = ip.address
    is_special = address.is_unspecified or address.is_loopback or address.is_multicast or address.is_link_local
    return not is_special and address.packed != b"\xff" * 4


def _of_text(has: Callable[..., bool], parse: Callable[[str], object], cidr: Cidr, text: str) -> bool:
    return has(cidr, parse(text))


FUNCTIONS = (
    declare("url(string) -> kubernetes.URL", _url, COPIES),
    declare("isURL(string) -> bool", partial(succeeds, parse_request_uri), PARSES),
    declare("kubernetes.URL . getScheme() -> string", lambda url: url.scheme),
    declare("kubernetes.URL . getHost() -> string", lambda url: url.host),
    declare("kubernetes.URL . getHostname() -> string", lambda url: url.hostname),
    declare("kubernetes.URL . getPort() -> string", lambda url: url.port),
    declare("kubernetes.URL . getEscapedPath() -> string", _escaped_path),
    declare("kubernetes.URL . getQuery() -> map<string,list<string>>", _query),
    declare("ip(string) -> net.IP", _ip, SCANS),
    declare("isIP(string) -> bool", partial(succeeds, _ip), SCANS),
    declare("ip.isCanonical(string) -> bool", lambda text: str(_ip(text).address) == text, by_size(lambda text: scan(2 * text))),
    declare("string(net.IP) -> string", lambda ip: str(ip.address)),
    declare("net.IP . family() -> int", lambda ip: ip.address.version),
    declare("net.IP . isUnspecified() -> bool", lambda ip: ip.address.is_unspecified),
    declare("net.IP . isLoopback() -> bool", lambda ip: ip.address.is_loopback),
    declare("net.IP . isLinkLocalUnicast() -> bool", lambda ip: ip.address.is_link_local),
    declare("net.IP . isLinkLocalMulticast() -> bool", _is_link_local_multicast),
    declare("net.IP . isGlobalUnicast() -> bool", _is_global_unicast),
    declare("cidr(string) -> net.CIDR", _cidr, SCANS),
    declare("isCIDR(string) -> bool", partial(succeeds, _cidr), SCANS),
    declare("string(net.CIDR) -> string", lambda cidr: f"{cidr.ip.address}/{cidr.length}"),
    declare("net.CIDR . ip() -> net.IP", lambda cidr: cidr.ip),
    declare("net.CIDR . prefixLength() -> int", lambda cidr: cidr.length),
    declare("net.CIDR . masked() -> net.CIDR", lambda cidr: Cidr(Ip(cidr.network.network_address), cidr.length)),
    declare("net.CIDR . containsIP(net.IP) -> bool", _has_ip, by_size(lambda *_: 4)),
    declare("net.CIDR . containsIP(string) -> bool", partial(_of_text, _has_ip, _ip), by_size(lambda _, text: 4 + scan(text))),
    declare("net.CIDR . containsCIDR(net.CIDR) -> bool", _has_cidr, by_size(lambda *_: 7)),
    declare(
        "net.CIDR . containsCIDR(string) -> bool", partial(_of_text, _has_cidr, _cidr), by_size(lambda _, text: 7 + scan(text))
    ),
)
