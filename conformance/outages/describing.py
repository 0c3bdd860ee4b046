"""Shows what was understood of a cluster: as a file that `kubeproof failover` takes, and as the data of the report's drawing."""

import json
import re
from collections import Counter
from collections.abc import Iterator
from typing import Any

from kubeproof.conformance.outages.advice.caveats import list_assumptions
from kubeproof.conformance.outages.inputs.readers.facts import Tree, Value
from kubeproof.conformance.outages.inputs.records import KUBELET, Process
from kubeproof.conformance.outages.inputs.spec import ClusterSpec
from kubeproof.conformance.run.results.details.failover import PlaneLayout, ProcessLayout

HEAD = "# Your cluster as kubeproof reads it, with the origin of each value. To check it, run the command without --describe."
UNREAD = "# Not modelled, so a check may end as UNKNOWN:"
FIRST_KEYS = ("release", "versions", "distribution", "machines", "etcd", "endpoint", "node-endpoint", "flags")
PLAIN = re.compile(r"(?!(?i:y|n|yes|no|on|off|true|false|null)$)[A-Za-z/][\w./+-]*|\d+(ms|s|m|h)|\d+(\.\d+){3}", re.ASCII)
"""The texts that YAML takes for texts without quotes."""
TIMES = ("every", "timeout", "idle-timeout", "machine", "process", "lease-duration", "renew-deadline", "retry-period")


def format_description(spec: ClusterSpec) -> list[str]:
    """Return the lines of a long form, each with its origin.

    Kubernetes' own defaults are comments. As keys, they would override the files and the release that are given with this one.
    """
    tree = spec.long_form
    lines = [HEAD, *_format_tree({key: tree[key] for key in FIRST_KEYS if key in tree} | tree, "")]
    defaults: dict[str, dict[str, str]] = {}
    for process in spec.plane.processes:
        for name, flag in process.flags.items():
            if flag.source.default_of == process.component:
                defaults.setdefault(str(flag.source), {})[name] = flag.text
    for source, flags in defaults.items():
        lines.append(f"# A flag that is not set above has {source}:")
        lines += [f"#   {name}: {text}" for name, text in flags.items()]
    return [*lines, *[_format_comment(f"assumed: {text}") for text in list_assumptions(spec)]]


def format_entry(key: str, content: Any, comment: str = "") -> str:
    """Return a key of a description on one line."""
    line = f"{key}: {format_content(content)}"
    return f"{line}  {_format_comment(comment)}" if comment else line


def _format_tree(tree: Tree, indent: str) -> Iterator[str]:
    for key, inner in tree.items():
        if key == "unread" and not indent:
            yield UNREAD
        head = f"{indent}{format_content(key)}:"
        if isinstance(inner, Value):
            content = inner.content
            if key in TIMES and isinstance(content, int | float):
                content = f"{content:.0f}s" if content == int(content) else f"{1000 * content:.0f}ms"
            yield f"{head} {format_content(content)}  {_format_comment(str(inner.source))}"
        elif isinstance(inner, list):
            yield head
            yield from (f"{indent}- {format_content(item)}" for item in inner)
        else:
            yield head if inner else f"{head} {{}}"
            yield from _format_tree(inner, f"{indent}  ")


def format_content(content: Any) -> str:
    """Return a value as YAML on one line, with quotes where a text needs them."""
    if isinstance(content, list):
        return f"[{', '.join(map(format_content, content))}]"
    if isinstance(content, dict):
        pairs = [f"{format_content(key)}: {format_content(inner)}" for key, inner in content.items()]
        return f"{{{', '.join(pairs)}}}"
    if isinstance(content, str) and PLAIN.fullmatch(content):
        return content
    return json.dumps(content, ensure_ascii=not str(content).isprintable())


def _format_comment(text: str) -> str:
    return f"# {text if text.isprintable() else ascii(text)}"


def summarize_plane(spec: ClusterSpec) -> PlaneLayout:
    """Return the processes of a plane for a result. Workers are only counted."""
    plane = spec.plane

    def convert(process: Process) -> ProcessLayout:
        uses = [*process.members]
        if process.endpoint:
            uses = [*process.endpoint.backends]
        zone = plane.by_name[process.host].zone
        return ProcessLayout(process.component, process.host, zone, process.health.value, process.symptom, uses)

    processes = [convert(process) for process in plane.processes if process.component != KUBELET]
    workers = Counter(host.zone for host in plane.hosts if host.name in plane.workers)
    return PlaneLayout(
        processes, dict(workers), plane.endpoint.kind, [*plane.endpoint.backends], "\n".join(format_description(spec))
    )
