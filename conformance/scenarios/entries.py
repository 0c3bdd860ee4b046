"""The keys below `failover` and `conform` in a repository's configuration. They are named like the commands' options."""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta, Struct, field

from kubeproof.conformance.operators.options import PATIENCE_S

Count = Annotated[int, Meta(ge=0)]
Positive = Annotated[int, Meta(ge=1)]
Seconds = Annotated[float, Meta(ge=0)]


class FailoverEntry(Struct, forbid_unknown_fields=True):
    """The files of a control plane. Several descriptions are several control planes."""

    files: list[str]
    pairs: bool = False
    seeds: Count = 3
    release: str | None = None


class ComponentTests(Struct, forbid_unknown_fields=True):
    """A controller manager or a scheduler, and its plans. Without any, all that ship are surveyed."""

    plans: list[str] = []
    command: str | list[str] = []
    no_flags: bool = False
    forbid: list[str] = []
    custom_controllers: list[str] = []
    scripts: bool = False
    generate: Positive | None = None
    seed: int | None = None
    baseline: str | None = None
    families: list[str] = []


class ComponentEntry(ComponentTests):
    """It also has the options that `conform` shares with `operator`."""

    pairs: bool = False
    only: str | None = None
    patience: Seconds = PATIENCE_S
    upgrade_from: str | list[str] = []


class ApiServerEntry(Struct, forbid_unknown_fields=True):
    """API servers to start, or the contexts of running ones."""

    command: str | list[str] = []
    servers: Positive | None = None
    etcd: str | None = None
    store: str | None = None
    faults: list[str] = []
    contexts: list[str] = []
    kubeconfig: str | None = None
    custom_faults: dict[str, str] = {}
    resources: list[str] = []
    objects: list[str] = []
    no_races: bool = False
    duration: Seconds = 2
    rounds: Positive = 1
    seed: Count | None = None
    timeout: Seconds = 30
    forbid: list[str] = []


class StoreEntry(Struct, forbid_unknown_fields=True):
    """A running store. There is no key for a user, since a password does not belong in a repository."""

    endpoint: str
    cacert: str | None = None
    cert: str | None = None
    key: str | None = None
    compact: bool | None = None
    only: str | None = None
    timeout: Seconds = 12
    duration: Seconds = 10
    release: str | None = None


class ElectorEntry(Struct, forbid_unknown_fields=True):
    """The driver of an elector. Its timers are whole seconds."""

    command: str | list[str]
    lease: Positive = 16
    renew: Positive = 6
    retry: Positive = 2
    leading: str = "^LEADING"
    stopped: str = "^STOPPED"
    existing_lease: bool = False
    only: str | None = None
    forbid: list[str] = []


class ConformTable(Struct, forbid_unknown_fields=True):
    """The entries for each subcommand of `conform`."""

    controller_manager: list[ComponentEntry] = field(default=[], name="controller-manager")
    scheduler: list[ComponentEntry] = []
    apiserver: list[ApiServerEntry] = []
    store: list[StoreEntry] = []
    elector: list[ElectorEntry] = []
