"""Job: pods that run until enough of them have succeeded (kubernetes, pkg/apis/batch and pkg/registry/batch/job)."""

from collections.abc import Iterator, Mapping, Sequence

from kubeproof.impl.apiserver import label_selectors
from kubeproof.impl.apiserver.checks import at_least, between, choice, domain_prefixed, immutable, qualified, supports
from kubeproof.impl.apiserver.defaults import fill, part
from kubeproof.impl.apiserver.errors import Cause, duplicate, invalid_value, not_supported, required, too_long, too_many
from kubeproof.impl.apiserver.names import LABEL, is_value
from kubeproof.impl.apiserver.registry import job_status, pod_template
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

COUNTS = ("parallelism", "completions", "activeDeadlineSeconds", "backoffLimit", "ttlSecondsAfterFinished")
INDEX_COUNTS = ("backoffLimitPerIndex", "maxFailedIndexes")
"""Limits of indexed jobs only."""
FIXED = ("selector", "completionMode", "podFailurePolicy", "backoffLimitPerIndex", "managedBy", "successPolicy")
MODES = ("NonIndexed", "Indexed")
REPLACEMENT = ("Failed", "TerminatingOrFailed")
SCHEDULING = ("nodeSelector", "tolerations", "schedulingGates", "affinity")
"""Fields of its template that a suspended job may still change, besides resources, labels and annotations."""
ACTIONS = ("Count", "FailIndex", "FailJob", "Ignore")
INDEXES_MAX, INDEXES_MAX_OF_MANY = 100_000, 10_000
"""Limits of running and of failed indexes. The second is for jobs with more completions than the first, and limits for each."""
MANAGER_MAX, RULES_MAX, EXIT_CODES_MAX, SUCCEEDED_MAX = 63, 20, 255, 64 * 1024


class JobStrategy(Strategy):
    """A job selects its pods by its own uid, unless the client wants another selector."""

    keeps_generation = True
    subresources = ("status",)
    default_propagation = "Orphan"

    def default(self, value: Object) -> None:
        spec = value["spec"]
        pod_template.default(spec["template"])
        if spec.get("completions") is None and spec.get("parallelism") is None:
            fill(spec, completions=1)
        has_limits, has_policy = spec.get("backoffLimitPerIndex") is not None, spec.get("podFailurePolicy") is not None
        fill(spec, parallelism=1, backoffLimit=2**31 - 1 if has_limits else 6, completionMode="NonIndexed")
        fill(spec, suspend=False, manualSelector=False, podReplacementPolicy="Failed" if has_policy else "TerminatingOrFailed")
        for rule in (spec.get("podFailurePolicy") or {}).get("rules") or ():
            for pattern in rule.get("onPodConditions") or ():
                pattern["status"] = pattern.get("status") or "True"

    def prepare_for_create(self, value: Object) -> None:
        value["status"] = {}
        spec, metadata = value["spec"], value["metadata"]
        has_labels = bool(spec["template"]["metadata"].get("labels"))
        if not spec["manualSelector"]:
            template, selector = spec["template"]["metadata"], part(spec, "selector")
            template["labels"] = _generated_labels(metadata) | (template.get("labels") or {})
            own = {"batch.kubernetes.io/controller-uid": metadata["uid"]}
            selector["matchLabels"] = own | (selector.get("matchLabels") or {})
        if has_labels or is_value(metadata.get("name") or ""):  # Kubernetes validates it before it shares generated labels alone
            _share_labels(value)

    def prepare_for_update(self, value: Object, old: Object, subresource: str) -> None:
        super().prepare_for_update(value, old, subresource)
        _share_labels(value)

    def is_completed_when_read(self, value: Object) -> bool:
        """Its labels are only stored if the client has given them."""
        return bool(value["metadata"].get("labels") == value["spec"]["template"]["metadata"].get("labels"))

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:
        if old is not None and subresource == "status":
            yield from job_status.problems(value, old)
            return
        spec, metadata = value["spec"], value["metadata"]
        yield from problems(spec, "spec")
        if spec.get("selector") is None:
            yield required("spec.selector")
        causes = [*label_selectors.problems(spec.get("selector"), "spec.selector")]
        yield from causes or pod_template.unselected_problems(spec["template"], spec.get("selector"))
        if old is not None:
            yield from _changes(spec, old)
        if not spec["manualSelector"] and spec.get("selector") is not None:
            yield from _generated_problems(spec, _generated_labels(metadata), has_valid_selector=not causes)
        if spec["completionMode"] == "Indexed" and spec.get("completions"):
            longest = f"{metadata.get('name')}-{spec['completions'] - 1}"
            if problem := LABEL.problem(longest):
                yield invalid_value("metadata.name", metadata.get("name"), f"the last pod would be {longest}: {problem}")

    def fields(self, value: Object) -> Mapping[str, str]:
        return {**super().fields(value), "status.successful": str((value.get("status") or {}).get("succeeded") or 0)}


def _generated_labels(metadata: Object) -> dict[str, str]:
    """The labels of the pods of a job. Those without a prefix are older."""
    own = {"controller-uid": metadata["uid"], "job-name": metadata.get("name") or ""}
    return own | {f"batch.kubernetes.io/{name}": value for name, value in own.items()}


def _share_labels(value: Object) -> None:
    """A job without labels has those of its pods."""
    if not value["metadata"].get("labels"):
        value["metadata"]["labels"] = value["spec"]["template"]["metadata"].get("labels")


# ---- validation


def problems(spec: Object, field: str) -> Iterator[Cause]:
    """Problems with a specification, apart from its selector. Templates of jobs have neither selector nor defaults."""
    template, mode = spec["template"], spec.get("completionMode") or "NonIndexed"
    for name in (*COUNTS, *INDEX_COUNTS):
        yield from at_least(f"{field}.{name}", spec.get(name))
    if mode not in MODES:
        yield not_supported(f"{field}.completionMode", mode, MODES)
    yield from _indexed(spec, field) if mode == "Indexed" else _not_indexed(spec, field)
    if spec.get("maxFailedIndexes") is not None and spec.get("backoffLimitPerIndex") is None:
        yield required(f"{field}.backoffLimitPerIndex", "when maxFailedIndexes is specified")
    if (manager := spec.get("managedBy")) is not None:
        yield from domain_prefixed(f"{field}.managedBy", manager)
        if len(manager) > MANAGER_MAX:
            yield too_long(f"{field}.managedBy", MANAGER_MAX)
    policy = spec.get("podFailurePolicy")
    allowed = REPLACEMENT if policy is None else ("Failed",)
    yield from supports(f"{field}.podReplacementPolicy", spec.get("podReplacementPolicy"), allowed)
    yield from _failure_policy(policy or {}, spec, f"{field}.podFailurePolicy")
    yield from pod_template.problems(template, f"{field}.template")
    restarts, path = template["spec"].get("restartPolicy"), f"{field}.template.spec.restartPolicy"
    if restarts in (None, "", "Always"):
        yield required(path, 'valid values: "OnFailure", "Never"')
    elif restarts not in ("OnFailure", "Never"):
        yield not_supported(path, restarts, ("OnFailure", "Never"))
    elif policy is not None and restarts != "Never":
        yield invalid_value(path, restarts, 'only "Never" is supported when podFailurePolicy is specified')


def _indexed(spec: Object, field: str) -> Iterator[Cause]:
    completions, failures = spec.get("completions"), spec.get("maxFailedIndexes")
    if completions is None:
        yield required(f"{field}.completions", "when completion mode is Indexed")
    most = INDEXES_MAX
    if (completions or 0) > INDEXES_MAX and spec.get("backoffLimitPerIndex") is not None:
        most = INDEXES_MAX_OF_MANY
        if failures is None:
            yield required(f"{field}.maxFailedIndexes", f"must be specified when completions is above {INDEXES_MAX}")
    for name in ("parallelism", "maxFailedIndexes"):
        if (spec.get(name) or 0) > most:
            yield invalid_value(f"{field}.{name}", spec[name], f"must be less than or equal to {most}")
    if completions is not None and (failures or 0) > completions:
        yield invalid_value(f"{field}.maxFailedIndexes", failures, "must be less than or equal to completions")
    if (policy := spec.get("successPolicy")) is not None:
        yield from _success_policy(policy.get("rules") or (), completions or 0, f"{field}.successPolicy.rules")


def _success_policy(rules: Sequence[Object], completions: int, field: str) -> Iterator[Cause]:
    if not rules:
        yield required(field, "at least one rules must be specified when the successPolicy is specified")
    elif len(rules) > RULES_MAX:
        yield too_many(field, len(rules), RULES_MAX)
    for number, rule in enumerate(rules):
        path, count, indexes, most = f"{field}[{number}]", rule.get("succeededCount"), rule.get("succeededIndexes"), completions
        if count is None and indexes is None:
            yield required(path, "at least one of succeededCount or succeededIndexes must be specified")
        if indexes is not None:
            found = job_status.intervals(indexes, completions)
            most = sum(len(each) for each in found or ())
            if len(indexes) > SUCCEEDED_MAX:
                yield too_long(f"{path}.succeededIndexes", SUCCEEDED_MAX)
            if found is None:
                yield invalid_value(f"{path}.succeededIndexes", indexes, "error parsing succeededIndexes")
        yield from between(f"{path}.succeededCount", count, 0, most)


def _not_indexed(spec: Object, field: str) -> Iterator[Cause]:
    has_valid_mode = (spec.get("completionMode") or "NonIndexed") in MODES
    for name in (*INDEX_COUNTS, "successPolicy") if has_valid_mode else ("successPolicy",):
        if spec.get(name) is not None:
            yield invalid_value(f"{field}.{name}", spec[name], "requires indexed completion mode")


def _failure_policy(policy: Object, spec: Object, field: str) -> Iterator[Cause]:
    pod = spec["template"]["spec"]
    names = [each.get("name") for each in (*(pod.get("containers") or ()), *(pod.get("initContainers") or ()))]
    if len(policy.get("rules") or ()) > RULES_MAX:
        yield too_many(f"{field}.rules", len(policy["rules"]), RULES_MAX)
    for number, rule in enumerate(policy.get("rules") or ()):
        path, codes, conditions = f"{field}.rules[{number}]", rule.get("onExitCodes"), rule.get("onPodConditions") or ()
        yield from choice(f"{path}.action", rule.get("action"), ACTIONS)
        if rule.get("action") == "FailIndex" and spec.get("backoffLimitPerIndex") is None:
            yield invalid_value(f"{path}.action", "FailIndex", "requires the backoffLimitPerIndex to be set")
        if (codes is None) == (not conditions):
            yield invalid_value(path, rule, "specifying one of OnExitCodes and OnPodConditions is required, and not both")
        if codes is not None:
            yield from _exit_codes(codes, names, f"{path}.onExitCodes")
        if len(conditions) > RULES_MAX:
            yield too_many(f"{path}.onPodConditions", len(conditions), RULES_MAX)
        for place, pattern in enumerate(conditions):
            yield from qualified(f"{path}.onPodConditions[{place}].type", pattern.get("type"))
            yield from choice(f"{path}.onPodConditions[{place}].status", pattern.get("status"), ("False", "True", "Unknown"))


def _exit_codes(codes: Object, containers: Sequence[str | None], field: str) -> Iterator[Cause]:
    values, operator, name = codes.get("values") or [], codes.get("operator"), codes.get("containerName")
    yield from choice(f"{field}.operator", operator, ("In", "NotIn"))
    if name is not None and name not in containers:
        message = "must be one of the container or initContainer names in the pod template"
        yield invalid_value(f"{field}.containerName", name, message)
    if not values or values != sorted(values):
        yield invalid_value(f"{field}.values", values, "at least one value is required, and they must be ordered")
    if len(values) > EXIT_CODES_MAX:
        yield too_many(f"{field}.values", len(values), EXIT_CODES_MAX)
    for number, value in enumerate(values):
        if value in values[:number]:
            yield duplicate(f"{field}.values[{number}]", value)
        if operator == "In" and not value:
            yield invalid_value(f"{field}.values[{number}]", 0, "must not be 0 for the In operator")


def _generated_problems(spec: Object, labels: Mapping[str, str], *, has_valid_selector: bool) -> Iterator[Cause]:
    """The client may have set, changed or removed some of the labels that the server generates."""
    given = spec["template"]["metadata"].get("labels") or {}
    for name, value in labels.items():
        if name not in given:
            yield required(f"spec.template.metadata.labels[{name}]", f"must be '{value}'")
        elif given[name] != value:
            yield invalid_value(f"spec.template.metadata.labels[{name}]", given[name], f"must be '{value}'")
    if has_valid_selector and not label_selectors.selector_of(spec["selector"]).matches(labels):
        yield invalid_value("spec.selector", spec["selector"], "`selector` not auto-generated")


def _changes(spec: Object, old: Object) -> Iterator[Cause]:
    before, status = old["spec"], old["status"]
    for name in FIXED:
        yield from immutable(f"spec.{name}", spec.get(name), before.get(name))
    completions = spec.get("completions")
    if completions != before.get("completions"):
        if spec["completionMode"] != "Indexed":
            yield invalid_value("spec.completions", completions, "field is immutable")
        elif completions is not None and completions != spec.get("parallelism"):
            yield invalid_value("spec.completions", completions, "can only be modified in tandem with spec.parallelism")
    conditions = [each["type"] for each in status.get("conditions") or () if each.get("status") == "True"]
    if before.get("suspend") and not status.get("active") and (not status.get("startTime") or "Suspended" in conditions):
        yield from immutable("spec.template.spec", _fixed(spec["template"]["spec"]), _fixed(before["template"]["spec"]))
        yield from immutable("spec.template", _fixed_metadata(spec["template"]), _fixed_metadata(before["template"]))
    else:
        yield from immutable("spec.template", spec["template"], before["template"])


def _fixed_metadata(template: Object) -> Object:
    return {name: value for name, value in template["metadata"].items() if value and name not in ("labels", "annotations")}


def _fixed(pod: Object) -> Object:
    """Keep those fields of a pod specification that a suspended job cannot change."""
    fixed = {name: value for name, value in pod.items() if name not in SCHEDULING}
    for name in ("containers", "initContainers"):
        fixed[name] = [each | {"resources": None} for each in pod.get(name) or ()]
    return fixed | {name: value for name, value in (pod.get("affinity") or {}).items() if name != "nodeAffinity"}


JOB = Kind("batch", "v1", "Job", "jobs", JobStrategy(), categories=("all",))
