"""CronJob: creates jobs at times that a schedule gives."""

from __future__ import annotations

import re
from collections.abc import Iterator

from kubeproof.impl.apiserver.checks import at_least, choice
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause, invalid_value, not_supported, required
from kubeproof.impl.apiserver.names import SUBDOMAIN
from kubeproof.impl.apiserver.registry import job, pod_template
from kubeproof.impl.apiserver.registry.time_zones import TIME_ZONES
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

NAME_MAX = 52
"""Names of jobs have 11 characters more."""
MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
DAYS = ("sun", "mon", "tue", "wed", "thu", "fri", "sat")
FIELDS: tuple[tuple[int, int, dict[str, int]], ...] = (
    (0, 59, {}),
    (0, 23, {}),
    (1, 31, {}),
    (1, 12, {name: number for number, name in enumerate(MONTHS, 1)}),
    (0, 6, {name: number for number, name in enumerate(DAYS)}),
)
"""Minute, hour, day, month and day of the week: their bounds and names."""
DESCRIPTORS = ("@yearly", "@annually", "@monthly", "@weekly", "@daily", "@midnight", "@hourly")
DURATION = re.compile(r"[-+]?(\d+\.?\d*|\.\d+)(ns|us|µs|ms|s|m|h)((\d+\.?\d*|\.\d+)(ns|us|µs|ms|s|m|h))*")


class CronJobStrategy(Strategy):
    """The template of the jobs is stored as it is: jobs are completed when they are created."""

    keeps_generation = True
    subresources = ("status",)

    def default(self, value: Object) -> None:
        spec = value["spec"]
        fill(spec, concurrencyPolicy="Allow", suspend=False, successfulJobsHistoryLimit=3, failedJobsHistoryLimit=1)
        pod_template.default(spec["jobTemplate"]["spec"]["template"])

    def prepare_for_create(self, value: Object) -> None:
        value["status"] = {}

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:
        if subresource == "status":
            return
        spec, name = value["spec"], value["metadata"].get("name") or ""
        if old is None and NAME_MAX < len(name) <= SUBDOMAIN.most:
            yield invalid_value("metadata.name", name, f"must be no more than {NAME_MAX} characters")
        schedule = spec.get("schedule")
        if not schedule:
            yield required("spec.schedule")
        elif problem := schedule_problem(schedule):
            yield invalid_value("spec.schedule", schedule, problem)
        for field in ("startingDeadlineSeconds", "successfulJobsHistoryLimit", "failedJobsHistoryLimit"):
            yield from at_least(f"spec.{field}", spec.get(field))
        zone = spec.get("timeZone")
        if zone is not None and zone not in TIME_ZONES and (old is None or zone != old["spec"].get("timeZone")):
            yield invalid_value("spec.timeZone", zone, f"unknown time zone {zone}")
        yield from choice("spec.concurrencyPolicy", spec["concurrencyPolicy"], ("Allow", "Forbid", "Replace"))
        template, path = spec["jobTemplate"]["spec"], "spec.jobTemplate.spec"
        yield from job.problems(template, path)
        if template.get("selector") is not None:
            yield invalid_value(f"{path}.selector", template["selector"], "`selector` will be auto-generated")
        if template.get("manualSelector"):
            yield not_supported(f"{path}.manualSelector", True, ("nil", "false"))


def schedule_problem(schedule: str) -> str:
    """Return the problem with a schedule such as `*/5 8-17 * * mon-fri` or `@hourly`, or "" if there is none."""
    if "TZ" in schedule:
        return "cannot use TZ or CRON_TZ in schedule, use timeZone field instead"
    if schedule.startswith("@"):
        is_known = schedule in DESCRIPTORS or (schedule.startswith("@every ") and DURATION.fullmatch(schedule[7:]))
        return "" if is_known else f"unrecognized descriptor: {schedule}"
    fields = schedule.split()
    if len(fields) != len(FIELDS):
        return f"expected exactly {len(FIELDS)} fields, found {len(fields)}: [{' '.join(fields)}]"
    for text, (least, most, names) in zip(fields, FIELDS, strict=True):
        for term in text.split(","):
            if term and not _is_range(term, least, most, names):
                return f"expected numbers between {least} and {most}, with , - * or /, got {term!r}"
    return ""


def _is_range(term: str, least: int, most: int, names: dict[str, int]) -> bool:
    """Whether a term selects values: 5, 1-5, */2 or 1-20/3."""
    values, slash, step = term.partition("/")
    if slash and not (step.isascii() and step.isdigit() and int(step)):
        return False
    if values in ("*", "?"):
        return True
    bounds = [names.get(each.lower(), int(each) if each.isascii() and each.isdigit() else -1) for each in values.split("-")]
    return len(bounds) <= 2 and least <= bounds[0] <= bounds[-1] <= most


CRON_JOB = Kind("batch", "v1", "CronJob", "cronjobs", CronJobStrategy(), short_names=("cj",), categories=("all",))
