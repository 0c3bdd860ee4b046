"""Parses the addresses in users' files. No name is ever looked up."""

import ipaddress
import re

LOCALHOST = "localhost"


def split_address(text: str) -> tuple[str, str]:
    """Return the host and the port of a URL or an address, without credentials. Each loopback address becomes LOCALHOST."""
    authority = re.sub(r"^\w+://", "", text.strip().strip("\"'")).rpartition("@")[2]
    host = re.split(r"[/?]", authority)[0]
    port = ""
    if not is_ip(host) and (found := re.fullmatch(r"(.*):([^:\]]*)", host)):
        host, port = found.groups()
    host = host.strip("[]").lower()
    if is_ip(host):
        address = ipaddress.ip_address(host)
        host = LOCALHOST if address.is_loopback else str(address)
    return host, port


def parse_host(text: str) -> str:
    """Return the host of a URL or an address."""
    return split_address(text)[0]


def parse_hosts(text: str) -> list[str]:
    """Return the distinct hosts in a list with commas."""
    return [*dict.fromkeys(parse_host(url) for url in text.split(",") if url.strip())]


def is_ip(host: str) -> bool:
    """Whether a host is an address, and no name."""
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


def is_name(text: str) -> bool:
    """Whether a text can name a machine. A variable of a template cannot."""
    return text != LOCALHOST and bool(re.fullmatch(r"\w[\w.:-]{0,252}", text))
