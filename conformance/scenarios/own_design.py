"""Wraps a user's design as a scenario, so that it is replayed and stepped through like a custom model.

Its system is the reference's controller that the design names. A Run contains the samples, so it needs only the design's file.
"""

import json
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple

from kubeproof.conformance.designs.checker.checker import DesignChecker
from kubeproof.conformance.designs.exploration.deepening import GREATEST_BOUNDS
from kubeproof.conformance.designs.exploration.model import build_model
from kubeproof.conformance.designs.exploration.samples import Samples, read_samples
from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.proofs.custom_file import DesignFile, import_declaration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.scenario import Scenario, forbid_hazards, validate_scenario
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Printed


class DesignScenario(Scenario, kw_only=True):
    """A scenario whose sizes are the bounds of the exploration of a design."""

    checker: DesignChecker
    samples: Samples

    def maker(self) -> Callable[..., Model]:
        """Return the function from the bounds to the model."""
        return partial(build_model, self.checker, self.samples)

    def model(self) -> Model:
        """Build the model with these bounds. A replay reports the first violated property, so the expected one leads."""
        model = forbid_hazards(self.maker()(**self.size, release=self.find_release()), self.forbid)
        return replace(model, always=tuple(sorted(model.always, key=lambda each: each.id != self.property)))

    def list_samples(self) -> list[dict[str, Any]]:
        """Return the samples as they are written."""
        return [*self.samples.written]

    def has_release(self) -> bool:
        """Return True, since the controller is that of a release."""
        return True


class OwnDesign(NamedTuple):
    """An imported design. Its `samples` are in a file, or come from a Run, or else are in the file beside it."""

    found: DesignFile
    samples: str | Printed | None = None

    def adopt_samples(self, samples: list[dict[str, Any]]) -> OwnDesign:
        """Return the design with the samples in the header of a Run."""
        return self._replace(samples=Printed("options.samples", json.dumps({"items": samples}).encode()))

    def make_scenario(
        self,
        size: Mapping[str, int] = GREATEST_BOUNDS._asdict(),
        options: Mapping[str, bool | str] = {},
        settings: Iterable[str] = (),
        system: str | None = None,
        limits: Limits | None = None,
    ) -> DesignScenario:
        """Make a scenario with these bounds. To replay a Run, `system` is the name of the design in the Run.

        The default is the greatest bounds that a search chooses, so that each of its paths can also be taken by hand.
        """
        file = self.found.file
        called = f"{file.path.name}:{self.found.design.name}"
        if system is not None and system.partition(":")[2] != self.found.design.name:
            raise InvalidInput("--model", None, f"expected the file of the Run, {system}, got {called}")
        checker = DesignChecker(self.found)
        samples = read_samples(self.found, self.samples, limits or Limits())
        scenario = DesignScenario(called, size=dict(size), options=dict(options), checker=checker, samples=samples)
        validate_scenario(file.format_path(file.path), scenario, settings)
        return scenario


def import_design(name: str, samples: str | None = None) -> OwnDesign:
    """Import FILE.py[:NAME]. A design is data once it is recorded, so its file need not stay imported. Raises InvalidInput."""
    with import_declaration(name) as found:
        if not isinstance(found, DesignFile):
            raise InvalidInput(
                *found.locate(""), "expected a Design, whose kinds say which objects are meant; got a Specification"
            )
        return OwnDesign(found, samples)
