"""CronJob: creates jobs at times that a schedule gives."""

from collections.abc import Iterator

from kubeproof.impl.apiserver import schedules
from kubeproof.impl.apiserver.checks import at_least, choice
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause, invalid_value, not_supported, required
from kubeproof.impl.apiserver.names import SUBDOMAIN
from kubeproof.impl.apiserver.registry import job, pod_template
from kubeproof.impl.apiserver.registry.time_zones import TIME_ZONES
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

NAME_MAX = 52
"""Names of jobs have 11 characters more."""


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
        else:
            try:
                schedules.parse(schedule)
            except schedules.InvalidSchedule as problem:
                yield invalid_value("spec.schedule", schedule, str(problem))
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


CRON_JOB = Kind("batch", "v1", "CronJob", "cronjobs", CronJobStrategy(), short_names=("cj",), categories=("all",))
