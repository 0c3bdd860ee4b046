"""Names the tool that applies an application, since Helm, Argo CD and Flux order the same manifests differently."""

from typing import Literal, NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.references import Ref


class Deployer(NamedTuple):
    """How an application is applied. A HelmRelease of Flux is applied by `helm`."""

    tool: Literal["helm", "argocd", "flux"]
    waits: bool
    """Whether it waits until the workloads are ready, before it runs the hooks that follow them."""
    runs_hooks: bool = True
    waits_for_jobs: bool = False
    """Whether Helm also waits for the Jobs that are no hooks."""
    applies_on_server: bool | None = None
    """Whether Helm uses server-side apply, as version 4 does, or None if that is not known."""
    takes_ownership: bool = False
    """Whether Helm adopts an object that lacks the marks of its release."""
    upgrades_definitions: bool = False
    """Whether an upgrade of Helm gets the definitions in the folder crds/ of its chart."""


class Refusal(NamedTuple):
    """Why a deployer may not apply an application. Unlike an error, it leaves the objects to be explored."""

    cause: Ref
    """The project that forbids it, or the object that is too large or absent."""
    file: str
    line: int | None
    problem: str
    is_certain: bool = False
    """Whether the repository shows all that decides it."""
    is_of_cluster: bool = False
    """Whether it depends on a setting or version of the deployer, so that one deployed application with this cause refutes it."""
    field: str = ""
    """The field or variable that is refused, which tells it from the other refusals with this cause."""
    is_of_file: bool = False
    """Whether it is a mistake of its file, such as a patch, and so is the same for all applications that use that."""
    fix: str = ""
    """What removes a certain refusal, unless its problem says so."""
