"""Reads `deploy` of a plan, which names the operator's own chart or manifests. installation.py renders them."""

import os
import re
from typing import Any

from kubeproof.conformance.operators.harness.inputs import OwnContainer
from kubeproof.conformance.operators.installation import RELEASE_NAME, list_containers, render_installation, replace_container
from kubeproof.conformance.operators.plan.fields import Field, FieldReader, describe_value
from kubeproof.conformance.operators.plan.values import list_unused_values
from kubeproof.conformance.run.results.demands import Demand
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.run.settings.releases import ReleaseChoice
from kubeproof.conformance.serve.manifests import Manifest
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import CHART
from kubeproof.conformance.systems.kubernetes.inputs.rendering.capabilities import Capabilities
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import GUESSED_RELEASE, Chart
from kubeproof.impl.apiserver.strategy import Object

DEPLOY_KEYS = ("from", "values", "set", "release", "namespace", "container", "args", "files")


class DeployReader(FieldReader):
    """Reads the keys of `deploy`."""

    def read_deploy(
        self, field: Field, value: Any, kubernetes: ReleaseChoice
    ) -> tuple[list[Manifest], OwnContainer, list[Demand]]:
        """Read the operator's installation, the container for which the command stands in, and the values that nothing uses."""
        given = self.read_mapping(field, value, DEPLOY_KEYS) if isinstance(value, dict) else {"from": value}
        manifests, unused = self.render_deploy(field, given, kubernetes)
        containers = list_containers(manifests)
        if not containers:
            raise self.make_error(field, "expected a chart, a kustomization or manifests with a Deployment or StatefulSet")
        wanted = given.get("container")
        own = next((own for own in containers if wanted in (None, own.name, own.workload.name, str(own))), None)
        if own is None:
            raise self.make_error((*field, "container"), explain_unknown_value(str(wanted), [*map(str, containers)]))
        files = given.get("files", {})
        if not isinstance(files, dict) or not all(re.fullmatch(r"/[^\0]+", path) for path in files):
            problem = f"expected absolute paths in the container, each with a local file, got {describe_value(files)}"
            raise self.make_error((*field, "files"), problem)
        own = own._replace(
            takes_arguments=self.read_switch((*field, "args"), given.get("args", True)),
            files={path: os.path.abspath(self.read_path((*field, "files", path), file)) for path, file in files.items()},
        )
        return *replace_container(manifests, own), unused

    def render_deploy(self, field: Field, given: Object, kubernetes: ReleaseChoice) -> tuple[list[Manifest], list[Demand]]:
        paths = [self.read_path((*field, *keys), item) for keys, item in self.list_items(given, "from")]
        value_files = [self.read_path((*field, *keys), item) for keys, item in self.list_items(given, "values")]
        values = given.get("set")
        if not isinstance(values, dict | None):
            raise self.make_error((*field, "set"), f"expected a mapping of values, got {describe_value(values)}")
        release = given.get("release", GUESSED_RELEASE)
        if not (isinstance(release, str) and RELEASE_NAME.fullmatch(release)):
            expected = "the name of a Helm release, with at most 53 lower-case letters, digits, dots and hyphens"
            raise self.make_error((*field, "release"), f"expected {expected}, got {describe_value(release)}")
        charts = [
            Chart(path, (*value_files,), release=release, capabilities=Capabilities(kubernetes))
            for path in paths
            if os.path.isfile(os.path.join(path, CHART))
        ]
        for key in ("set", "values", "release"):
            if given.get(key) and not charts:
                raise self.make_error((*field, key), "expected it only with a chart")
        namespace = self.read_name((*field, "namespace"), given.get("namespace", "default"))
        manifests = [
            each for path in paths for each in render_installation(path, namespace, value_files, values, release, kubernetes)
        ]
        return manifests, [*list_unused_values(charts, values or {}, namespace)] if charts else []
