"""The conditions under which the command line or the settings of a container contradict the assumption that its program works.

Each compares what a manifest tells the program to do with what the same manifest lets it do. The image may differ from what
its name suggests, or ignore a setting, so none of these is a violation.
"""

from __future__ import annotations

import json
import re

import yaml

from kubeproof.conformance.systems.kubernetes.inputs.files import get_mapping
from kubeproof.conformance.systems.kubernetes.manifests.fields.containers import (
    is_non_root,
    list_capabilities,
    list_words,
    read_inline_settings,
    read_repository,
)
from kubeproof.conformance.systems.kubernetes.manifests.fields.pods import TLS_PORTS
from kubeproof.conformance.systems.kubernetes.manifests.fields.rows import Use, read_settings, unmodelled
from kubeproof.conformance.systems.kubernetes.manifests.risks import READINESS
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.apiserver.quantities import parse

SYSTEMS = ("busybox", "alpine", "debian", "ubuntu", "centos", "fedora", "python", "node", "bash")
"""Official images that start an interpreter, which exits without input."""
ROOT_IMAGES = (
    *SYSTEMS,
    "nginx",
    "httpd",
    "redis",
    "postgres",
    "mysql",
    "mariadb",
    "mongo",
    "rabbitmq",
    "memcached",
    "curlimages/curl",
)
"""Their user is root, or a name, which the kubelet cannot verify."""
PRIVILEGED = {
    "chown ": "CHOWN",
    "apk add ": "CHOWN",
    "apt-get install ": "CHOWN",
    "iptables ": "NET_ADMIN",
    "sysctl -w ": "SYS_ADMIN",
}
"""Commands, with a capability that they need."""
SERVICE_LINKS = {
    **{name: name for name in ("authelia", "n8n", "neo4j", "superset", "flower", "krakend")},
    "cp-kafka": "kafka",
    "cp-schema-registry": "schema-registry",
    "vllm-openai": "vllm",
    "paperless-ngx": "paperless",
}
"""Images that take their settings from variables with a prefix, each with the Service whose variables have that prefix."""
SHELL = re.compile(r"(?<!\S)(?:\S*/)?(?:ba|a|da|z)?sh -\w*c ")
ONE_SHOT = re.compile(r"\s*(?:\S*/)?(?:echo|printf|printenv|true|date|ls|cp|mkdir|chown|chmod|touch|sysctl|curl|wget)(?:\s|$)")
ENDLESS = re.compile(r"sleep inf|tail -f /dev/null")
MISRENDERED = re.compile(
    r"<no value>|<nil>|%!\w\(|[\" =]map\[\w+:|[\" =]\d(?:\.\d+)?e\+\d\d|https?://:\d|\w\.\.svc|\{\{-? *\.(?:Values|Release)\."
)
"""What Go's templates print for a missing value, a map or a large number, and a template that was never rendered."""
MEMORY = re.compile(
    r"(?:-Xm[xs]|GOMEMLIMIT=(?=\d+.iB)|--maxmemory[ =]|--max[-_]old[-_]space[-_]size=(?=\d+\b))(\d{1,6})([mMgG]|\b)"
)
LISTENS = re.compile(r"(?im)(?:^|\s--)(?:(?:http|server|web)[._-])?(?:port[= ]|(?:listen|bind)[\w-]*[= ][\d.]*:)(\d{2,5})\b")
LOOPBACK = re.compile(
    r"(?im)(?:(?:listen|bind)[\w.-]{0,20}|(?:metrics|health|http)-addr(?:ess)?|--host|^HOST)[= ]"
    r"(?:127\.0\.0\.1|localhost)(?::(\d+))?(?!\S)"
)


def _must_exit(use: Use) -> bool:
    if "initContainers" in use.keys:
        return use.container.get("restartPolicy") != "Always"
    return bool(use.pod["restartPolicy"] != "Always")


@unmodelled()
def has_wrong_lifetime(use: Use) -> object:
    """The container seems to exit although it must keep running, or to keep running although it must exit."""
    container = use.container
    line = " ".join(list_words(container))
    if _must_exit(use):
        return use.ref.kind != "Pod" and ENDLESS.search(line)
    if not line:
        return read_repository(container) in SYSTEMS and not (container.get("stdin") or container.get("tty"))
    is_whole = "command" in container or read_repository(container) in SYSTEMS
    return is_whole and all(map(ONE_SHOT.match, re.split(r"[;&|\n]+", SHELL.sub("", line).strip("; \n"))))


@unmodelled()
def expects_shell(use: Use) -> object:
    """It is written for a shell, but no shell splits its words or expands its variables."""
    words = use.value if use.keys[-2] == "exec" else list_words(use.container)
    if use.keys[-1] == "command" and " " in words[0].strip() and "\\" not in words[0]:
        return True
    if SHELL.search(" ".join(words)):  # The words after the script become its $0, $1 and so on.
        return words[1:2] == ["-c"] and len(words) > 3 and re.fullmatch(r"[\w/.][\w/.-]*", words[2])
    if read_repository(use.container).endswith("envoy"):  # It splits its options itself.
        return False
    return any(re.fullmatch(r"&&|\|\|?|--[\w.-]+ \S+|(?:--[\w.-]+=)?\$[A-Z_]{3,}", word) for word in use.value)


@unmodelled()
def has_unexpanded_variable(use: Use) -> object:
    """It refers to a variable that is not defined before it, so the kubelet leaves $(NAME) as it is."""
    container = use.container
    names = [variable["name"] for variable in container.get("env", ())]
    earlier = names[: int(use.keys[-2])] if use.keys[-1] == "value" else names
    lacking = {*re.findall(r"(?<!\$)\$\(([A-Z][A-Z0-9_]+)\)", str(use.value))} - {*earlier}
    if "envFrom" in container:
        return lacking & {*names[len(earlier) + 1 :]}
    return any("_SERVICE_" not in name for name in lacking)


@unmodelled()
def stops_go_runtime(use: Use) -> object:
    """A program in Go exits at its start unless GOMEMLIMIT is in bytes, or has a unit such as MiB."""
    return use.get_parent()["name"] == "GOMEMLIMIT" and not re.fullmatch(r"off|\$.*|\d+(?:(?:[KMGT]i)?B)?", use.value)


@unmodelled()
def repeats_variable(use: Use) -> object:
    """A variable is defined twice: server-side apply may reject that, and a patch may remove both."""
    return len({variable["name"] for variable in use.value}) < len(use.value)


@unmodelled()
def collides_with_service_link(use: Use) -> object:
    """The program reads a variable NAME_PORT, which enableServiceLinks sets to the URL of the Service of that name."""
    if use.pod.get("enableServiceLinks") is False:
        return None
    settings = read_settings(use.version, use.ref.namespace, use.pod)
    programs = [read_repository(container).rpartition("/")[2] for container in use.value]
    names = [SERVICE_LINKS.get(program) for program in programs]
    names += [name.lower().replace("_", "-") for name in re.findall(r"\$[{(]?([A-Z0-9_]+)_PORT\b", settings)]
    for name in filter(None, names):
        service = use.version.by_ref.get(Ref("Service", use.ref.namespace, name))
        is_set = re.search(rf'(?:"|unset ){name.upper().replace("-", "_")}_PORT\b', settings)
        if service and service.value["spec"].get("clusterIP") != "None" and not is_set:
            return service.ref
    return None


@unmodelled()
def is_misrendered(use: Use) -> object:
    """Its settings contain what a template prints by mistake, such as <no value> or 1e+06."""
    return MISRENDERED.search(read_settings(use.version, use.ref.namespace, use.pod))


@unmodelled()
def reads_malformed_file(use: Use) -> object:
    """A file of this ConfigMap is not the YAML or JSON that its name says."""
    ref = Ref("ConfigMap", use.ref.namespace, use.value)
    if ref not in use.version.unread:
        return None
    for name, text in get_mapping(use.version.unread[ref].value, "data").items():
        # Programs fill in placeholders, and allow comments in JSON.
        if not isinstance(text, str) or not text.strip() or re.search(r"\{[{%]|\$|<%|%\w+%|(?<!:)//|/\*", text):
            continue
        try:
            if name.endswith(".json"):
                json.loads(text)
            elif name.endswith((".yaml", ".yml")):
                list(yaml.parse(text, getattr(yaml, "CSafeLoader", yaml.SafeLoader)))
        except (ValueError, RecursionError, yaml.YAMLError):
            return ref
    return None


@unmodelled()
def exceeds_memory(use: Use) -> object:
    """The settings let the program use more memory than this limit leaves it."""
    if "memory" not in use.value or use.keys[-3] == "spec":
        return False
    limit = parse(use.value["memory"]).nanos
    for found in MEMORY.finditer(read_inline_settings(use.container)):
        size = parse(f"{found[1]}{found[2].upper() or 'M'}i").nanos
        if size > limit or (size == limit and found[0].startswith("-X")):  # A JVM needs more than its heap.
            return True
    return False


@unmodelled(READINESS)
def listens_elsewhere(use: Use) -> object:
    """The settings make the program listen on another port, or only on loopback, where no probe and no Service reaches it."""
    settings = read_inline_settings(use.container)
    declared = {str(port["containerPort"]) for port in use.value}
    is_alone = len(use.pod["containers"]) == 1 and not use.pod.get("hostNetwork")
    local = {*LOOPBACK.findall(settings)}
    if is_alone and (local & declared or ("" in local and len(declared) == 1)):
        return True
    return LISTENS.search(settings) and declared.isdisjoint(re.findall(r"\d+", settings))


@unmodelled(READINESS)
def listens_twice(use: Use) -> object:
    """Two of these ports, and two settings, have the same number, and only one server can listen on it."""
    declared = [str(port["containerPort"]) for port in use.value if port["protocol"] == "TCP"]
    configured = re.findall(r"\d+", read_inline_settings(use.container))
    return any(declared.count(number) > 1 and configured.count(number) > 1 for number in declared)


@unmodelled(READINESS)
def probes_without_tls(use: Use) -> object:
    """The probe sends plain HTTP to a port that seems to serve HTTPS."""
    return use.value == "HTTP" and use.get_parent()["port"] in TLS_PORTS


@unmodelled(("available",))
def outlasts_grace_period(use: Use) -> object:
    """It sleeps beyond the grace period, so the program is killed before it has finished its requests."""
    seconds = re.findall(r"\bsleep (\d{1,9})", " ".join(use.value.get("exec", {}).get("command", ())))
    return any(int(number) > use.pod["terminationGracePeriodSeconds"] for number in seconds)


@unmodelled()
def needs_root(use: Use) -> object:
    """The image or its command needs root or a capability, which the security context denies."""
    container = use.container
    context = container["securityContext"]
    line = " ".join(list_words(container))
    if "runAsUser" not in context and context.get("runAsNonRoot") and read_repository(container) in ROOT_IMAGES:
        return True
    if context.get("privileged") and not is_non_root(container):
        return False
    # A user may chown to itself what it has just created, but not a volume, which belongs to root.
    if context.get("runAsUser") and re.search(r"\b(?:cp|cat|touch) ", line.partition("chown ")[0]):
        line = re.sub(rf"chown {context['runAsUser']}\b", "", line)
    held = set() if is_non_root(container) else list_capabilities(container)
    return "||" not in line and any(command in line and name not in held for command, name in PRIVILEGED.items())


@unmodelled(READINESS)
def binds_privileged_port(use: Use) -> object:
    """With the host's network, and on some runtimes, only root can listen on a port below 1024."""
    if use.value >= 1024 or not is_non_root(use.container):
        return False
    return not re.search("NET_BIND_SERVICE|ip_unprivileged_port_start", str([use.container, use.pod.get("securityContext")]))
