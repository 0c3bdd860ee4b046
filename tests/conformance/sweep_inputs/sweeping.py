"""Sweeps a thin slice of some files."""

import yaml

from kubeproof.conformance.commands.explore.inputs import UserInputs, explore_input
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.explore import How
from kubeproof.conformance.sweep.branch import Branch

ZONES = {"a": {"control-plane": 3, "workers": 2}}
SMALL = {"zones": {"a": {"control-plane": 1, "workers": 1}}}
"""A description for the tests that need no failover. Its branches cost about half as much."""


def make_workload(kind, pod=(), name="web", namespace="default", **spec):
    pod = {"containers": [{"name": "main", "image": "app:1"}], **dict(pod)}
    template = {"metadata": {"labels": {"app": name}}, "spec": pod}
    metadata = {"name": name, "namespace": namespace}
    if kind == "Job":
        pod.setdefault("restartPolicy", "Never")
        return {"apiVersion": "batch/v1", "kind": kind, "metadata": metadata, "spec": {"template": template, **spec}}
    if kind == "StatefulSet":
        spec["serviceName"] = name
    spec |= {"selector": {"matchLabels": {"app": name}}, "template": template}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": metadata, "spec": spec}


def make_object(api_version, kind, name="web", **spec):
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, "spec": spec}


def spread(count):
    """Return a function that chooses so many faults, evenly spread."""
    return lambda found: list(dict.fromkeys(found[len(found) * (2 * n + 1) // (2 * count)] for n in range(count) if found))


class Sweeper:
    """Writes files, and sweeps the faults that `choose` takes of each schedule."""

    def __init__(self, folder, monkeypatch):
        self.folder = folder
        self.choose = spread(1)
        survey = Branch.survey

        def survey_some(branch, limits):
            ending, found = survey(branch, limits)
            return ending, self.choose(found)

        monkeypatch.setattr(Branch, "survey", survey_some)
        monkeypatch.setattr("tempfile.tempdir", str(folder))

    def write(self, objects=(), description=None):
        files = {"app.yaml": objects, "cluster.yaml": [] if description is None else [{"zones": ZONES} | description]}
        for name, documents in files.items():
            (self.folder / name).write_text(yaml.safe_dump_all(documents))
        return [str(self.folder / name) for name, documents in files.items() if documents]

    def sweep(self, objects=(), description=None, settings=(), always=(), eventually=(), forbid=()):
        inputs = UserInputs(self.write(objects, description), always, eventually)
        return explore_input("sweep", settings, inputs, Limits(), How(forbids=tuple(forbid)))

    def play(self, steps, objects=(), **description):
        return self.sweep(objects, {"stories": {"story": steps}, **description})


def format_text(result):
    return " ".join(format_plain_text([present(result)]).split())


def list_hazards(result):
    return {hazard for outcome in result.details.sweep.outcomes for hazard in outcome.hazards}
