"""Finds the lines of an installer's files that could set a timer, or another flag that decides a failover.

Each installer has its own names for these. So a line counts unless it is known to be harmless, and the user has to decide on it.
Names are compared in lower case and without separators, so that one pattern finds a flag, a variable and a key alike.
"""

import re
from collections.abc import Iterator, Sequence

from kubeproof.conformance.outages.inputs.flags import GATES_FLAG, is_decisive
from kubeproof.conformance.outages.inputs.folders import VALUES
from kubeproof.conformance.outages.inputs.readers.texts import Text
from kubeproof.conformance.outages.inputs.records import Source
from kubeproof.conformance.outages.inputs.spec import ClusterSpec

MODELLED = re.compile(
    r"electiontimeout|heartbeatinterval|leaderelect|leaseduration|renewdeadline|retryperiod|nodemonitor|unreachabletoleration"
    r"|evictionrate|shutdowndelay|defaulttoleration"
)
"""These count in any file."""
COMPONENT = re.compile(r"apiserver|kubeapi|kube(adm)?controller|controllermanager|scheduler|etcd|kubevip")
DECISIVE = re.compile(
    r"timeout|interval|period|duration|deadline|seconds|delay|grace|frequency|(?<!re)lease|qps|threshold|evict|tolerat|shutdown"
    r"|goaway|prevote|etcdservers|authenticationconfig"
)
"""These count in the name of a setting of a component."""
HARMLESS = re.compile(
    r"notready|compaction|progressnotify|backup|snapshot|audit|validity|certificate|terminatedpodgc|horizontalpod|eventttl"
    r"|token|metric|tracing|releasedir"
)
PASSED_ON = re.compile(r"extra(args|vars|env)")
"""What such a setting contains reaches a component as it is."""
SETTING = re.compile(r"""(\s*(?:- +)?)["']?(?:export )?-{0,2}([A-Za-z][\w.-]*)["']?\s*(?:[:=]\s*(.*))?""")
FLOW_ENTRY = re.compile(r"""[{,] *["']?([A-Za-z][\w-]*)["']?: *["']?([^,{}"']*)""")
EMPTY = ("", "{}", "[]", "|", "|-", ">", ">-")


def list_unread_timers(spec: ClusterSpec) -> Iterator[Source]:
    """Yield the lines that could change a failover, and that no reader has taken."""
    read = {flag.source for process in spec.plane.processes for flag in process.flags.values()}
    recognised = {source.file for source in spec.facts.recognised}
    for text in spec.lines.texts.values():
        if text is spec.lines.written.within:
            continue
        # An application may have a scheduler or an etcd of its own.
        is_application = text.file not in recognised and bool("apiVersion" in text.content or VALUES.search(text.file))
        words = _join(text.content)
        if MODELLED.search(words) or (not is_application and re.search(f"{COMPONENT.pattern}|featuregates|patches", words)):
            yield from (source for source in _search(text, is_application=is_application) if source not in read)


def _join(name: str) -> str:
    return re.sub(r"[-_.]", "", name.lower())


def _search(text: Text, *, is_application: bool) -> Iterator[Source]:
    parents: list[tuple[int, str]] = []
    """The keys above a line, each with its indentation."""
    for number, whole in enumerate(text.lines, 1):
        line = whole.partition("#")[0].rstrip()
        is_decisive_line = bool(MODELLED.search(_join(line)))
        if not is_application and (setting := SETTING.fullmatch(line)):
            depth = len(setting[1])
            parents = [parent for parent in parents if parent[0] < depth]
            value = (setting[3] or "").strip("\"', ")
            is_decisive_line |= value not in EMPTY and _could_matter([key for _, key in parents], setting[2], value)
            parents.append((depth, _join(setting[2])))
        if is_decisive_line:
            yield text.locate(number)


def _could_matter(parents: Sequence[str], name: str, value: str) -> bool:
    own = _join(name + value if value.startswith(("{", "[")) and not value.startswith("{{") else name)
    path = " ".join([*parents, own])
    if "featuregates" in path and not re.search("kubeproxy|kubeadmfeature", path):
        gates = value if "featuregates" in own else f"{name}={value}"
        return is_decisive(GATES_FLAG, re.sub(r"""[\[\]{}"']""", "", gates).replace(":", "="))
    if "kubeadmpatches" in parents or _join(name) == "kubeadmpatches":
        return True
    if not COMPONENT.search(path):
        return False
    if "anonymous" in path:
        return value.lower() != "true"
    if any(map(PASSED_ON.search, parents)):
        # kubeadm lists each flag as a name and a value.
        flag = (value if name == "name" else name).removeprefix("ETCD_").lower().replace("_", "-")
        return name != "value" and is_decisive(flag, value)
    if PASSED_ON.search(_join(name)):
        flags = FLOW_ENTRY.findall(value)
        return not flags or any(_could_matter([*parents, _join(name)], *flag) for flag in flags)
    return bool(PASSED_ON.search(own) or (DECISIVE.search(own) and not HARMLESS.search(" ".join([*parents, _join(name)]))))
