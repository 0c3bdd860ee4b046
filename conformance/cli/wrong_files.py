"""Names the command that reads a file which another command has rejected.

Manifests, scenarios, plans and descriptions of clusters are all YAML, and each reader can only say which of its keys is missing.
This module recognises the kinds by the start of their text, and neither validates nor runs anything. That is only a hint for
people: it never changes a verdict or a message.
"""

import json
import os
import re
import shlex
import shutil
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import click

from kubeproof.conformance.check.check import detect_format
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.reading.ndjson import read_chunks
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import suggest_similar
from kubeproof.conformance.systems.kubernetes.logs.bundles.sections import has_log_sections

TIME_LIMIT_S = 10
START_BYTES = 1 << 20
PLANE_WORDS = re.compile(r"[cC]ontrol_?[pP]lane|kube-vip|vrrp_|:6443|:2380|:9345|cluster-init|tls-san|-arg:|extraArgs|vip:|kops")
"""Only a file with one of these is parsed, to see whether it configures a control plane."""


class Kind(NamedTuple):
    """A kind of input. A reader is a command, with the option that takes the file if that is no argument."""

    noun: str
    advice: str
    """What to do with it. FILE and FOLDER stand for its path and that of its folder."""
    readers: tuple[str, ...] = ()
    readers_with_others: tuple[str, ...] = ()
    """These take it only together with other files."""
    alternatives: tuple[str, ...] = ()
    """Further advice."""


OF_OBJECTS = ("verify", "manifests", "manifests --from", "schedule --pod", "schedule --cluster", "serve --apply")
OF_RUNS = ("check", "replay", "show", "export")
OF_PLANS = ("conform controller-manager", "conform cluster", "conform scheduler")
SAMPLE_FACT = '{"node":"a","fact":"vote","term":1,"vote":"b"}'

MANIFESTS = Kind("Kubernetes manifests", "try `kubeproof manifests FILE`", (*OF_OBJECTS, "failover"))
APPLICATION = Kind("a part of a chart or a kustomization", "try `kubeproof manifests FOLDER`")
DUMP = Kind(
    "the dump of a cluster", "try `kubeproof manifests FILE` or `kubeproof failover FILE`", (*OF_OBJECTS, "failover"), ("check",)
)
NODES = Kind(
    "the nodes of a cluster",
    "try `kubeproof failover FILE` or `kubeproof schedule --cluster FILE --pod POD`",
    ("failover", "schedule --cluster", "serve --apply"),
    (*OF_OBJECTS, "check"),
)
PODS = Kind(
    "pods without a workload",
    "try `kubeproof schedule --pod FILE --cluster DUMP`",
    ("schedule --pod", "schedule --cluster", "serve --apply"),
    (*OF_OBJECTS, "check", "failover"),
)
VALUES = Kind("the values of a chart", "try `kubeproof manifests CHART --values FILE`")
AUDIT_POLICY = Kind("an audit policy", "no command reads it; `kubeproof check --audit-policy` prints one to compare it with")
KIND_CLUSTER = Kind("a configuration of kind", "no command reads it; describe its nodes as in `kubeproof help failover.md`")
CONTROL_PLANE = Kind("the description of a control plane", "try `kubeproof failover FILE`", ("failover",))
PLANE_PART = Kind("the configuration of a control plane or its endpoint", "try `kubeproof failover FILE`", ("failover",))
KUBECONFIG = Kind("a kubeconfig", "try `kubeproof record kubernetes --kubeconfig FILE --out DIR`")
SCHEDULER = Kind(
    "a configuration of kube-scheduler",
    "try `kubeproof schedule --scheduler-config FILE --cluster DUMP --pod POD`",
    ("schedule --scheduler-config", "serve --scheduler-config"),
    ("failover",),
)
SCENARIO = Kind("a scenario to explore", "try `kubeproof explore FILE`", ("explore", "compare"))
PLAN = Kind(
    "a test plan for an operator",
    "try `kubeproof operator FILE -- COMMAND`, where COMMAND starts your operator",
    ("operator", *OF_PLANS),
)
CONTROLLER_PLAN = Kind("a test plan for controllers", "try `kubeproof conform controller-manager FILE`", OF_PLANS[:2])
SCHEDULER_PLAN = Kind("a test plan for a scheduler", "try `kubeproof conform scheduler FILE`", OF_PLANS[1:])
PROJECT = Kind("the configuration of a repository", "run `kubeproof verify` in its folder")
SPECIFICATION = Kind("a formal specification", "try `kubeproof prove FILE`", ("prove", "spec"))
DESIGN = Kind(
    "the design of a controller",
    "try `kubeproof prove FILE`",
    ("prove", "spec", "explore", "explore --model", "replay --model"),
    alternatives=("check a log against it with `kubeproof check LOG --spec FILE`",),
)
MODEL = Kind("a model in Python", "try `kubeproof explore --model FILE`", ("explore", "explore --model", "replay --model"))
DATADRIVEN = Kind("a test file of etcd-io/raft", "try `kubeproof interaction FILE`", ("interaction",))
TRACE = Kind("a log or a trace of a running system", "try `kubeproof check FILE`", ("check",))
CASES = Kind(
    "recorded cases of the corpus", "try `kubeproof check FILE`", ("check", "conform controller-manager", "conform scheduler")
)
RUN = Kind("a trace that kubeproof has saved", "try `kubeproof check FILE`", OF_RUNS)
STEPS = Kind("a trace of a specification", "try `kubeproof check FILE --spec SPECIFICATION.py`")
STEPS_START = re.compile(r'\s*\{\s*"(#meta|vars|sorts|initial|hidden|action"\s*:\s*"\w+"\s*,\s*"args)"')
LOG_STEPS = (
    "log the steps of a specification, for `kubeproof check FILE --spec NAME` "
    "(`kubeproof help checking-against-specifications.md`)"
)
PRINT_FACTS = f"let a Raft library print facts such as {SAMPLE_FACT} (`kubeproof help checking-traces.md`)"
CUSTOM_LOG = Kind(
    "a custom JSON log",
    "test the running program with `kubeproof conform elector` or `kubeproof conform scheduler`",
    alternatives=(LOG_STEPS, PRINT_FACTS),
)
RAFT_LOG = Kind("a custom log of Raft", PRINT_FACTS, alternatives=(LOG_STEPS,))
ELECTOR_LOG = Kind(
    "a custom log of a leader elector", "test the running program with `kubeproof conform elector`", alternatives=(LOG_STEPS,)
)
SCHEDULER_LOG = Kind(
    "a custom log of a scheduler",
    "log each version of its nodes and pods, as objects of Kubernetes (`kubeproof help checking-kubernetes.md`)",
    alternatives=("test the running program with `kubeproof conform scheduler`", LOG_STEPS),
)
CONTROLLER_LOG = Kind(
    "a custom log of a controller",
    "test the running program with `kubeproof conform cluster` or `kubeproof operator`",
    alternatives=(LOG_STEPS,),
)
WORDS_OF_LOGS = {
    RAFT_LOG: {"raft", "term", "vote"},
    SCHEDULER_LOG: {"bind", "binding", "bound", "scheduled", "scheduler"},
    CONTROLLER_LOG: {"controller", "reconcile", "reconciling", "replicas"},
    ELECTOR_LOG: {"acquire", "acquired", "holder", "lease", "renew", "renewed"},
}
"""The words that tell what has written a custom log. Other components have an elector, too, so that comes last."""
FILE_OPTIONS = {"--from", "--pod", "--cluster", "--apply", "--scheduler-config", "--model"}


class Misfit(NamedTuple):
    """A file of a kind which its `reader` on the command line does not take."""

    path: str
    kind: Kind
    reader: str

    @property
    def is_foreign(self) -> bool:
        """Whether only other commands read it, so that neither a correction nor a further file would help."""
        return bool(self.kind.readers) and self.reader not in self.kind.readers_with_others

    def list_advice(self) -> list[str]:
        """Return each thing that the user can do with the file."""
        condition = "if you have no other file to add, " if self.reader in self.kind.readers_with_others else ""
        return [condition + _fill_in(advice, self.path) for advice in (self.kind.advice, *self.kind.alternatives)]

    def format_hint(self) -> str:
        """Return the sentence that follows an error which is no result."""
        return f"{self.path} looks like {self.kind.noun}: {'; or '.join(self.list_advice())}"

    def explain(self) -> str:
        """Return what the file is, and for a foreign one that the command does not read it."""
        if not self.is_foreign:
            return f"this looks like {self.kind.noun}"
        flags = [reader.removeprefix(self.reader) for reader in self.kind.readers if reader.startswith(f"{self.reader} --")]
        refusal = f"reads only after{flags[0]}" if flags else "does not read"
        return f"this looks like {self.kind.noun}, which `kubeproof {self.reader}` {refusal}"


def find_misfits(context: click.Context, is_wanted: Callable[[str], bool], surplus: Sequence[str] = ()) -> Iterator[Misfit]:
    """Yield each wanted path on the command line that is of a kind which the command does not read there.

    `surplus` are the arguments for which it has no place at all.
    """
    inputs = [("", path) for path in surplus] or _list_inputs(context)
    limits = Limits(TIME_LIMIT_S)
    for reader, path in inputs:
        kind = recognise(path, limits) if is_wanted(path) else None
        if kind is None or reader in kind.readers:
            continue
        if context.params.get("spec") and kind in (STEPS, CUSTOM_LOG, *WORDS_OF_LOGS):
            continue
        if reader == "operator" and kind in (CONTROLLER_PLAN, SCHEDULER_PLAN) and context.params.get("command"):
            continue  # The user's own program may replace a component.
        if reader == "failover" and kind is TRACE and os.path.isdir(path) and not _has_mostly_logs(path):
            continue  # A repository may have a file that looks like a log.
        if reader in kind.readers_with_others and len(inputs) > 1:
            continue
        if _explores_cluster(context, inputs) and (
            kind is APPLICATION or "failover" in (*kind.readers, *kind.readers_with_others)
        ):
            continue
        yield Misfit(path, kind, reader)


def _has_mostly_logs(folder: str) -> bool:
    names = [name for _, _, names in os.walk(folder) for name in names]
    return 2 * sum(bool(re.search(r"\.(log|ndjson|jsonl|txt)\b", name)) for name in names) >= len(names)


def _explores_cluster(context: click.Context, inputs: Sequence[tuple[str, str]]) -> bool:
    """Whether the command is a search or a sweep, which take the files of `failover` and of `manifests`."""
    if context.command.name == "failover":
        return bool(context.params.get("search") or context.params.get("interactive"))
    return any(reader == "explore" and re.fullmatch(r"failover|sweep(-\w+)?", word) for reader, word in inputs)


def _fill_in(advice: str, path: str) -> str:
    paths = {"FILE": path, "FOLDER": os.path.dirname(path) or "."}
    return re.sub("FILE|FOLDER", lambda word: shlex.quote(paths[word[0]]), advice)


def _list_inputs(context: click.Context) -> list[tuple[str, str]]:
    """Return the values on the command line that may be files to read, each with its reader."""
    command = context.command_path.removeprefix(f"{context.find_root().command_path} ")
    inputs = []
    for parameter in context.command.params:
        value = context.params.get(str(parameter.name))
        paths = [*map(str, value)] if isinstance(value, list | tuple) else [str(value)] if isinstance(value, str | Path) else []
        if parameter.opts[0] in FILE_OPTIONS:
            inputs += [(f"{command} {parameter.opts[0]}", path) for path in paths]
        elif parameter.name == "more":  # These are further files of `schedule --cluster`.
            inputs += [(f"{command} --cluster", path) for path in paths]
        elif parameter.name == "command":  # The arguments of a user's program are no inputs of kubeproof.
            inputs += [(command, path) for path in paths[:1] if not shutil.which(path)]
        elif isinstance(parameter, click.Argument) and not (parameter.name == "folder" and all(map(os.path.isdir, paths))):
            inputs += [(command, path) for path in paths]
    return inputs


def recognise(path: str, limits: Limits) -> Kind | None:
    """Return the kind of a file or a folder, if it has one. A pipe has none, since it cannot be read again."""
    with suppress(InvalidInput, LimitReached, OSError):
        if os.path.isdir(path):
            return _recognise_folder(path, limits)
        if path != "-" and os.path.isfile(path):
            return _recognise_file(path, limits)
    return None


def _recognise_folder(path: str, limits: Limits) -> Kind | None:
    kinds = {recognise(str(file), limits) for file in Path(path).glob("*.y*ml") if file.is_file()}
    has_objects = not kinds.isdisjoint((APPLICATION, MANIFESTS, DUMP))
    if detect_format(path, limits):
        return None if has_objects else TRACE  # A bundle of logs and objects suits several commands.
    if kinds & {DUMP, NODES}:
        return DUMP
    return MANIFESTS if has_objects else None


def _recognise_file(path: str, limits: Limits) -> Kind | None:
    name = os.path.basename(path)
    start = next(read_chunks(path, limits), b"")[:START_BYTES]
    text = start.decode(errors="replace")
    if name in ("Chart.yaml", "values.yaml", "kustomization.yaml"):
        return APPLICATION
    if re.fullmatch(r"values[-_.].*\.ya?ml", name):
        return VALUES
    if name == "kubeproof.toml" or (name == "pyproject.toml" and "[tool.kubeproof" in text):
        return PROJECT
    if name.endswith(".py"):
        if "Specification(" in text:
            return SPECIFICATION
        if re.search(r"^def model\(|\b(Model|operator_model)\(", text, re.MULTILINE):
            return MODEL
        return DESIGN if re.search(r"\bDesign\(", text) else None
    if has_log_sections(start):
        return TRACE  # Its logs may quote any document, such as the configuration of kubeadm.
    record = _parse_object(text.partition("\n")[0])
    if record.get("kubeproof") == "run":
        return RUN
    if record.get("of") == "corpus":
        return CASES
    if STEPS_START.match(text) and "actor" not in record:
        return STEPS
    is_log = bool(record) and (name.endswith((".ndjson", ".jsonl", ".log")) or "\n" in text.strip() or "auditID" in record)
    if not is_log and (kind := _recognise_document(text)):
        return PLANE_PART if kind in (MANIFESTS, PODS) and _configures_plane(path, text, limits) else kind
    if re.search(r"^----$", text, re.MULTILINE):
        return DATADRIVEN
    if detect_format(path, limits):
        return TRACE
    if _configures_plane(path, text, limits):
        return PLANE_PART
    if not is_log or not record.keys().isdisjoint(("kubeproof", "apiVersion", "fact")):
        return None
    words = {*re.findall("[a-z]+", text.lower())}
    return next((kind for kind, typical in WORDS_OF_LOGS.items() if words & typical), CUSTOM_LOG)


def _configures_plane(path: str, text: str, limits: Limits) -> bool:
    """Whether a reader of `failover` takes a file that has no workloads."""
    if not PLANE_WORDS.search(text):
        return False
    from kubeproof.conformance.outages.inputs.discovery import discover
    from kubeproof.conformance.outages.inputs.readers.texts import Text
    from kubeproof.conformance.systems.kubernetes.inputs.decoding.ownership import has_pods

    try:
        facts = discover([Text(path, text)], limits)
    except InvalidInput:
        return False
    return bool(facts.recognised) and not any(has_pods(manifest.value) for manifest in facts.objects)


def _recognise_document(text: str) -> Kind | None:
    """Recognise YAML or JSON by its outermost keys. The text may be cut off, or have mistakes."""
    keys = {*_parse_object(text), *re.findall(r'^(?:\{|[ ]{2,4}(?="))?"?([\w-]+)"?:', text, re.MULTILINE)}
    if "apiVersion" in keys:
        return _recognise_objects(text)
    if "replaces" in keys:
        first = re.search(r"replaces\W{1,20}([\w-]*)", text)
        return SCHEDULER_PLAN if first and suggest_similar(first[1], ["kube-scheduler"]) else CONTROLLER_PLAN
    if "steps" in keys:
        return PLAN
    if "system" in keys:
        return SCENARIO
    return CONTROL_PLANE if keys & {"zones", "machines", "failures", "stories", "workloads"} else None


def _recognise_objects(text: str) -> Kind | None:
    kinds = set(re.findall(r'\bkind"?: ?"?(\w+)', text))
    has_only_events = "involvedObject" in text and not re.search(r'\bspec"?:', text)  # They name the kinds of other objects.
    if kinds <= {"Event", "EventList", "List"} or has_only_events or "auditID" in text:
        return None
    if "audit.k8s.io/" in text and kinds == {"Policy"}:
        return AUDIT_POLICY
    if "kind.x-k8s.io/" in text and "Cluster" in kinds:
        return KIND_CLUSTER
    if kinds <= {"Node", "NodeList", "List"}:
        return NODES
    if "Pod" in kinds and not kinds & {"Node", "NodeList"} and not re.search(r'\btemplate"?:', text):
        return PODS
    if kinds & {"Node", "NodeList"}:
        return DUMP
    if "ClusterConfiguration" in kinds:
        return PLANE_PART
    if kinds == {"KubeSchedulerConfiguration"}:
        return SCHEDULER
    return KUBECONFIG if kinds == {"Config"} else MANIFESTS


def _parse_object(text: str) -> dict[str, object]:
    with suppress(ValueError, RecursionError):
        if isinstance(value := json.loads(text), dict):
            return value
    return {}
