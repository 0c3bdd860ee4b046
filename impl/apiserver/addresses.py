"""IP addresses and ranges of them, as fields of objects have them (apimachinery, pkg/util/validation/ip.go)."""

import re
from collections.abc import Iterator
from ipaddress import IPv4Address, IPv6Address, ip_address, ip_network

from kubeproof.impl.apiserver.errors import Cause, invalid_value

LINK_LOCAL_GROUPS = (ip_network("224.0.0.0/24"), ip_network("ff02::/16"))


def parsed(text: str) -> IPv4Address | IPv6Address | None:
    """The IP address; None if the text is none, or writes an IPv4 address as one of IPv6."""
    try:
        found = ip_address(text)
    except ValueError:
        return None
    return None if "%" in text or (isinstance(found, IPv6Address) and found.ipv4_mapped) else found


def normalize(text: str) -> str:
    """Return what an ambiguous address or range means to Kubernetes (ParseIPSloppy). An invalid text is returned as it is.

    >>> [normalize(text) for text in ("010.0.0.5", "::ffff:10.0.0.5", "192.168.0.5/024", "10.0.0.256")]
    ['10.0.0.5', '10.0.0.5', '192.168.0.0/24', '10.0.0.256']
    """
    if not re.fullmatch(r"[0-9a-fA-F:.]+(/[0-9]+)?", text):
        return text
    try:
        network = ip_network(re.sub(r"\b0+(?=\w)", "", text), strict=False)
    except ValueError:
        return text
    first = network.network_address
    if isinstance(first, IPv6Address) and first.ipv4_mapped:
        network = ip_network((first.ipv4_mapped, network.prefixlen - 96))
    return str(network if "/" in text else network.network_address)


def family(text: str) -> str:
    """IPv4 or IPv6; "" if the text is no IP address."""
    found = parsed(text)
    return f"IPv{found.version}" if found else ""


def endpoint(field: str, text: str) -> Iterator[Cause]:
    """An IP address to which a service may send: none of the sender itself, and none that is only valid on a link."""
    found = parsed(text)
    if found is None:
        yield invalid_value(field, text, "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)")
    elif found.is_unspecified:
        yield invalid_value(field, text, f"may not be unspecified ({text})")
    elif found.is_loopback:
        yield invalid_value(field, text, "may not be in the loopback range (127.0.0.0/8, ::1/128)")
    elif found.is_link_local:
        yield invalid_value(field, text, "may not be in the link-local range (169.254.0.0/16, fe80::/10)")
    elif any(found in group for group in LINK_LOCAL_GROUPS):
        yield invalid_value(field, text, "may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)")


def cidr(field: str, text: str) -> Iterator[Cause]:
    """A range of IP addresses, 10.0.0.0/8. No bits beyond the prefix may be set."""
    first, slash, length = text.partition("/")
    try:
        ip_network(text)
    except ValueError:
        slash = ""
    if not slash or not parsed(first) or not length.isdigit() or length != str(int(length)):
        yield invalid_value(field, text, "must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)")
