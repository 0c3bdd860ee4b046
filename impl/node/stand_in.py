"""How the containers of real workloads appear to behave, although none of them runs (docs/control-plane.md).

Containers that are meant to exit succeed, and all others become ready. Rules for images, and annotations, override this.
"""

import re
from collections.abc import Iterator, Sequence
from fnmatch import fnmatchcase
from math import inf
from typing import Any, NamedTuple

from kubeproof.impl.client.requests import Object
from kubeproof.impl.controllers.recycling import RECYCLER
from kubeproof.impl.node import images
from kubeproof.impl.node.images import WORK_S, Behaviour
from kubeproof.impl.node.scripts import Outcome, outcome, sum_sleeps

PREFIX = "kubeproof.io/"
"""Annotations are PREFIX + KEY for the containers of a pod, and PREFIX + KEY.NAME for one container or init container."""
JOB_LABEL, HOOK = "batch.kubernetes.io/job-name", "helm.sh/hook"
TAG = re.compile(r":[^/:]*$")
SLOW_S = 30.0
BEHAVIORS = ("runs", "succeeds", "fails", "unready", "slow", "hangs", "pending", "unpullable", "stays")
_SECONDS = r"[0-9]{1,9}(\.[0-9]+)?", "a number of seconds"
_EXIT_CODE = "25[0-5]|2[0-4][0-9]|1?[0-9]?[0-9]", "an exit code from 0 to 255"
_TEXT = "(?s).*", "a text"
KEYS = {
    "behavior": ("|".join(BEHAVIORS), f"one of {', '.join(BEHAVIORS)}"),
    "exit-code": _EXIT_CODE,
    "run-seconds": _SECONDS,
    "ready-seconds": _SECONDS,
    "logs": _TEXT,
    "exec-output": _TEXT,
    "exec-exit-code": _EXIT_CODE,
}
"""The pattern of each setting's values, and its description."""
NOTICE = "kubeproof: no container runs in this cluster; set the annotation {} to choose this text\n"


class Rule(NamedTuple):
    """A setting for the containers whose image matches a pattern with the wildcards of a shell."""

    pattern: str
    key: str
    value: str

    @classmethod
    def parse(cls, text: str) -> Rule:
        """Read PATTERN=BEHAVIOR or PATTERN=KEY=VALUE. Raises ValueError."""
        pattern, _, setting = text.partition("=")
        if not (pattern and setting):
            raise ValueError(f"expected PATTERN=BEHAVIOR or PATTERN=KEY=VALUE, got {text!r}")
        key, _, value = (setting if "=" in setting else f"behavior={setting}").partition("=")
        if key not in KEYS:
            raise ValueError(f"expected one of the keys {', '.join(KEYS)}, got {key!r}")
        if problem := _problem(key, value):
            raise ValueError(f"{key}: {problem}")
        return cls(pattern, key, value)

    def matches(self, image: str) -> bool:
        """Whether the pattern matches the image, with or without its tag, digest and leading path."""
        path = image.split("/")
        tails = ("/".join(path[start:]) for start in range(len(path)))
        names = (name for tail in tails for name in (tail, tail.partition("@")[0], TAG.sub("", tail.partition("@")[0])))
        return any(fnmatchcase(name, self.pattern) for name in names)


class Executed(NamedTuple):
    """The result of `exec`."""

    stdout: str
    stderr: str
    exit_code: int


class StandIn(NamedTuple):
    """Stands in for a container runtime. Later rules override earlier ones, and annotations override rules."""

    rules: Sequence[Rule] = ()

    def behaviour(self, pod: Object, container: Object) -> Behaviour:
        """How a container behaves. With an invalid annotation it does not start, and its status says why."""
        how = _ordinary(pod, container)
        for source, key, value in self._settings(pod, container):
            if problem := _problem(key, value):
                return Behaviour(starts=False, waiting=("CreateContainerConfigError", f"annotation {source}: {problem}"))
            how = how._replace(**_changes(how, key, value, container["image"]))
        return how

    def logs(self, pod: Object, container: Object) -> str:
        """What a container has printed."""
        text, predicted = self._values(pod, container).get("logs"), _predicted(container)
        if text is not None:
            return _lines(text)
        return predicted.output if predicted else NOTICE.format(f"{PREFIX}logs")

    def execute(self, pod: Object, container: Object, command: Sequence[str]) -> Executed:
        """The result of a command in a container."""
        values, predicted = self._values(pod, container), outcome(command)
        if "exec-output" in values or "exec-exit-code" in values:
            return Executed(_lines(values.get("exec-output", "")), "", int(values.get("exec-exit-code", 0)))
        if predicted:
            return Executed(predicted.output, "", predicted.exit_code)
        return Executed("", NOTICE.format(f"{PREFIX}exec-output"), 0)

    def _values(self, pod: Object, container: Object) -> dict[str, str]:
        return {key: value for _, key, value in self._settings(pod, container) if not _problem(key, value)}

    def _settings(self, pod: Object, container: Object) -> Iterator[tuple[str, str, str]]:
        """The source, key and value of each setting of a container, the weakest first."""
        yield from (rule for rule in self.rules if rule.matches(container["image"]))
        annotations = pod["metadata"].get("annotations") or {}
        own = f".{container['name']}"
        for suffix in (own,) if _is_init(pod, container) else ("", own):
            yield from ((name, key, annotations[name]) for key in KEYS if (name := f"{PREFIX}{key}{suffix}") in annotations)


def is_setting(annotation: str) -> bool:
    """Whether the stand-in reads an annotation of this name, for all containers or for one."""
    return annotation.startswith(PREFIX) and annotation.removeprefix(PREFIX).partition(".")[0] in KEYS


def _problem(key: str, value: str) -> str:
    pattern, expected = KEYS[key]
    return "" if re.fullmatch(pattern, value) else f"expected {expected}, got {value[:60]!r}"


def _lines(text: str) -> str:
    return text if not text or text.endswith("\n") else f"{text}\n"


def _is_init(pod: Object, container: Object) -> bool:
    return any(each["name"] == container["name"] for each in pod["spec"].get("initContainers") or ())


def _predicted(container: Object) -> Outcome | None:
    return outcome(_list_words(container))


def _list_words(container: Object) -> list[str]:
    return [*(container.get("command") or ()), *(container.get("args") or ())]


def _ordinary(pod: Object, container: Object) -> Behaviour:
    """How a container behaves without settings."""
    security = (pod["spec"].get("securityContext") or {}) | (container.get("securityContext") or {})
    if security.get("runAsNonRoot") and security.get("runAsUser") == 0:  # the kubelet needs no image to see this
        return Behaviour(starts=False, waiting=("CreateContainerConfigError", "container's runAsUser breaks non-root policy"))
    named, is_init = images.by_name(pod, container), _is_init(pod, container)
    policy = container.get("restartPolicy") or ("OnFailure" if is_init else pod["spec"].get("restartPolicy", "Always"))
    if named != Behaviour() or policy == "Always" or images.name_of(container["image"]) == "pause":
        return named
    if predicted := _predicted(container):
        return Behaviour(max(predicted.seconds, WORK_S), predicted.exit_code)
    return Behaviour(max(sum_sleeps(_list_words(container)), WORK_S)) if is_init or _is_task(pod["metadata"]) else named


def _is_task(metadata: Object) -> bool:
    """Whether a pod belongs to a Job, recycles a volume, or is a hook of Helm."""
    if metadata.get("name", "").startswith(RECYCLER):
        return True
    is_owned = any(each["kind"] == "Job" for each in metadata.get("ownerReferences") or ())
    return is_owned or JOB_LABEL in (metadata.get("labels") or {}) or HOOK in (metadata.get("annotations") or {})


def _changes(how: Behaviour, key: str, value: str, image: str) -> dict[str, Any]:
    """The fields of a behaviour that a setting changes."""
    ends_s = WORK_S if how.ends_s == inf else how.ends_s
    match key, value:
        case "behavior", "runs":
            return Behaviour()._asdict()
        case "behavior", "succeeds" | "fails":
            return Behaviour(ends_s, int(value == "fails"), is_ready=value == "succeeds")._asdict()
        case "behavior", "slow":
            return {"ready_s": SLOW_S, "ends_s": max(how.ends_s, SLOW_S)}
        case "behavior", "unready":
            return {"is_ready": False}
        case "behavior", "unpullable":
            return {"starts": False, "waiting": ("ImagePullBackOff", f'Back-off pulling image "{image}"')}
        case "behavior", _:
            return images.BEHAVIOURS[value]._asdict()
        case "exit-code", _:
            return {"ends_s": ends_s, "exit_code": int(value), "is_ready": how.is_ready and int(value) == 0}
        case "run-seconds", _:
            return {"ends_s": max(float(value), WORK_S), "is_ready": how.is_ready or how.exit_code != 0}
        case "ready-seconds", _:
            return {"ready_s": float(value)}
    return {}
