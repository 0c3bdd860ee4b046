"""Translates the flags with which envtest starts kube-apiserver into settings of the reference.

A flag that was silently ignored could let a test pass for the wrong reason. So each one is implemented, is listed as irrelevant,
or is rejected.
"""

import csv
import re
import ssl
from collections.abc import Iterator
from ipaddress import IPv4Network, ip_network
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.envtest import feature_gates
from kubeproof.conformance.envtest.arguments import Arguments
from kubeproof.conformance.serve.handler import COMPACTION_S
from kubeproof.conformance.serve.https import TlsFiles
from kubeproof.impl.apiserver.access import Authorization
from kubeproof.impl.apiserver.admission import DEFAULT_PLUGINS, OPTIONAL_PLUGINS
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.settings import DEFAULT_SETTINGS, Settings
from kubeproof.impl.apiserver.users import AUTHENTICATED, User
from kubeproof.impl.release import DEFAULT_RELEASE, Release

IRRELEVANT = (
    # Logs and profiles.
    *("v", "vmodule", "log-*", "logging-format", "*logtostderr", "*profiling", "*-metric-*", "*-metrics*"),
    # Capacity and shutdown.
    *("max-*-inflight", "enable-priority-and-fairness", "request-timeout", "shutdown-*", "livez-grace-period"),
    *("watch-cache*", "default-watch-cache-size", "delete-collection-workers", "storage-*", "etcd-prefix", "etcd-*-timeout"),
    *("*http2*", "permit-*-sharing", "tls-min-version", "tls-cipher-suites"),
    # Connections to and from other machines, of which there are none.
    *("advertise-address", "external-hostname", "endpoint-reconciler-type", "kubelet-*", "proxy-client-*"),
    "enable-aggregator-routing",
    # The reference signs tokens with its own key.
    *("service-account-key-file", "service-account-signing-key-file"),
)
"""The flags that change nothing on which a test should depend."""
FIXED = {
    "default-not-ready-toleration-seconds": "300",
    "default-unreachable-toleration-seconds": "300",
    "enable-garbage-collector": "true",
    "goaway-chance": "0",
    "insecure-port": "0",
    "kubernetes-service-node-port": "0",
    "service-account-lookup": "true",
}
"""The flags of which the reference has one value."""
INERT_PLUGINS = {
    *("AlwaysAdmit", "NamespaceExists", "CertificateSubjectRestriction", "ClusterTrustBundleAttest", "JobValidation"),
    *("PodGroupProtection", "PodGroupWorkloadExists"),
}
"""Enabling these changes nothing in Kubernetes: they are enabled by default, or reject nothing that the default ones accept."""
OF_NODES = "NodeRestriction"
SECONDS = {"h": 3600, "m": 60, "s": 1, "ms": 0.001}
DURATION = r"(?<!\d)(\d+(?:\.\d+)?)(h|ms|m|s)"


class Flags(NamedTuple):
    """The configuration of a server. With `restricts_nodes`, the user has asked for rules about kubelets that it lacks."""

    address: str
    port: int
    tls: TlsFiles
    etcd_url: str
    authorization: Authorization
    allows_anonymous: bool
    restricts_nodes: bool
    compaction_s: float
    settings: Settings


def read_flags(arguments: Arguments, release: Release = DEFAULT_RELEASE) -> Flags:
    """Read all flags. Raises InvalidInput, also for what the reference does not support."""
    modes = arguments.take_list("authorization-mode") or ["AlwaysAllow"]
    enabled = frozenset(arguments.take_list("enable-admission-plugins"))
    flags = Flags(
        address=arguments.take("bind-address", "127.0.0.1"),
        port=_read_port(arguments),
        etcd_url=next(iter(arguments.take_list("etcd-servers")), ""),
        authorization=_choose_authorization(arguments, modes),
        allows_anonymous=arguments.take_boolean("anonymous-auth", default=True),
        restricts_nodes="Node" in modes or OF_NODES in enabled,
        compaction_s=_read_seconds(arguments, "etcd-compaction-interval", COMPACTION_S),
        settings=_read_settings(arguments, enabled)._replace(release=release),
        tls=_find_tls_files(arguments),
    )
    _check_feature_gates(arguments, release)
    arguments.require_no_others(IRRELEVANT, FIXED | {"emulated-version": release.value})
    _check_tls_files(arguments, flags.tls)
    return flags


def _read_port(arguments: Arguments) -> int:
    text = arguments.take("secure-port", "6443")
    if not re.fullmatch("[0-9]{1,5}", text) or not 0 < int(text) < 65536:
        raise arguments.invalid("secure-port", f"expected a port, got {text!r}")
    return int(text)


def _find_tls_files(arguments: Arguments) -> TlsFiles:
    folder = Path(arguments.take("cert-dir"))
    client_ca = arguments.take("client-ca-file")
    return TlsFiles(
        Path(arguments.take("tls-cert-file") or folder / "apiserver.crt"),
        Path(arguments.take("tls-private-key-file") or folder / "apiserver.key"),
        Path(client_ca) if client_ca else None,
    )


def _check_tls_files(arguments: Arguments, files: TlsFiles) -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    try:
        context.load_cert_chain(files.certificate, files.key, password="")
    except OSError:
        raise arguments.invalid("cert-dir", f"expected a certificate in {files.certificate}, its key in {files.key}") from None
    try:
        if files.client_ca:
            context.load_verify_locations(files.client_ca)
    except OSError:
        raise arguments.invalid("client-ca-file", f"expected certificates in {files.client_ca}") from None


def _choose_authorization(arguments: Arguments, modes: list[str]) -> Authorization:
    for mode in modes:
        if mode not in ("AlwaysAllow", "RBAC", "Node"):
            raise arguments.unsupported("authorization-mode", mode, mode)
    if "AlwaysAllow" in modes:
        return "AlwaysAllow"
    if "RBAC" not in modes:
        raise arguments.invalid("authorization-mode", "expected RBAC or AlwaysAllow among the modes")
    return "RBAC"


def _read_seconds(arguments: Arguments, name: str, default: float) -> float:
    text = arguments.take(name, f"{default}s")
    if not re.fullmatch(f"0|({DURATION})+", text):
        raise arguments.invalid(name, f"expected a duration such as 1m30s, got {text!r}")
    return sum(float(number) * SECONDS[unit] for number, unit in re.findall(DURATION, text))


def _read_settings(arguments: Arguments, enabled: frozenset[str]) -> Settings:
    disabled = frozenset(arguments.take_list("disable-admission-plugins"))
    _check_plugins(arguments, enabled, disabled)
    issuers = arguments.take_list("service-account-issuer") or [DEFAULT_SETTINGS.issuer]
    return Settings(
        disabled_plugins=disabled,
        enabled_plugins=enabled,
        disabled_versions=frozenset(_read_disabled_versions(arguments)),
        service_network=_read_service_network(arguments),
        node_ports=_read_node_ports(arguments),
        allows_privileged=arguments.take_boolean("allow-privileged", default=False),
        issuer=issuers[0],
        audiences=tuple(arguments.take_list("api-audiences") or issuers),
        static_tokens=dict(_read_tokens(arguments)),
    )


def _check_plugins(arguments: Arguments, enabled: frozenset[str], disabled: frozenset[str]) -> None:
    known = DEFAULT_PLUGINS | OPTIONAL_PLUGINS | INERT_PLUGINS | {OF_NODES}
    for flag, names in (("enable-admission-plugins", enabled), ("disable-admission-plugins", disabled)):
        if unknown := sorted(names - known):
            raise arguments.unsupported(flag, unknown[0], unknown[0])
    if both := sorted(enabled & disabled):
        raise arguments.invalid("enable-admission-plugins", f"{both[0]} is also in --disable-admission-plugins")


def _check_feature_gates(arguments: Arguments, release: Release) -> None:
    values = dict(item.removeprefix("kube:").partition("=")[::2] for item in arguments.take_list("feature-gates"))
    for gate, value in values.items():
        if arguments.parse_boolean("feature-gates", value) not in feature_gates.find_supported_values(gate, release):
            raise arguments.unsupported("feature-gates", f"{gate}={value}", gate)


def _read_disabled_versions(arguments: Arguments) -> Iterator[str]:
    """The reference has the stable versions, and no others. It needs the core group."""
    served = {kind.api_version for kind in KINDS}
    values = dict(item.partition("=")[::2] for item in arguments.take_list("runtime-config"))
    for version, value in values.items():
        is_enabled = arguments.parse_boolean("runtime-config", value or "true")
        is_served = version in served or version in ("api/v1", "api/ga")
        if version in served - {"v1"} and not is_enabled:
            yield version
        elif is_enabled != is_served or version == "api/all" or version.count("/") > 1:
            raise arguments.unsupported("runtime-config", f"{version}={value or 'true'}", version)


def _read_service_network(arguments: Arguments) -> IPv4Network:
    name = "service-cluster-ip-range"
    text = arguments.take(name, "10.0.0.0/24")
    try:
        first, *others = (ip_network(each.strip(), strict=False) for each in text.split(","))
    except ValueError:
        raise arguments.invalid(name, f"expected a network such as 10.0.0.0/24, got {text!r}") from None
    if others or not isinstance(first, IPv4Network):
        raise arguments.unsupported(name, "anything but one range of IPv4", name)
    if first.num_addresses < 8:
        raise arguments.invalid(name, f"expected at least 8 addresses, got {text}")
    return first


def _read_node_ports(arguments: Arguments) -> range:
    name = "service-node-port-range"
    text = arguments.take(name)
    if not text:
        return DEFAULT_SETTINGS.node_ports
    if found := re.fullmatch("([0-9]{1,5})([-+])([0-9]{1,5})", text):
        first = int(found[1])
        last = int(found[3]) if found[2] == "-" else first + int(found[3])
        if first <= last < 65536:
            return range(max(first, 1), last + 1)
    raise arguments.invalid(name, f"expected ports such as 30000-32767, got {text!r}")


def _read_tokens(arguments: Arguments) -> Iterator[tuple[str, User]]:
    """Each line has a token, a name, a uid, and perhaps groups (apiserver, pkg/authentication/token/tokenfile)."""
    name = "token-auth-file"
    if not (path := arguments.take(name)):
        return
    try:
        rows = [*csv.reader(Path(path).read_text(errors="replace").splitlines())]
    except (OSError, csv.Error) as error:
        raise arguments.invalid(name, f"cannot read {path}: {error}") from None
    for line, row in enumerate(rows, 1):
        if 0 < len(row) < 3:
            raise arguments.invalid(name, f"{path}:{line}: expected a token, a user and a uid")
        if row and row[0]:
            groups = row[3].split(",") if len(row) > 3 else []
            yield row[0], User(row[1], row[2], tuple(dict.fromkeys((*groups, AUTHENTICATED))))
