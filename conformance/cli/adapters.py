"""`kubeproof adapters`: downloads or builds the third-party Raft libraries that `--node NAME` can explore.

They do not ship with kubeproof, since some need Go or Rust, and others are old releases with known bugs. The installers are in
nodes/. A library that cannot be installed is skipped, which is an error only if the user has named it.
"""

from collections.abc import Callable

import click

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.table import print_text


@click.command(cls=Command, manual="exploring-nodes.md")
@click.argument("names", metavar="[NAME]...", nargs=-1)
def adapters(names: tuple[str, ...]) -> int:
    """Install third-party implementations of Raft, for `explore` and `compare`.

    You can then select one with `--node NAME`. They are releases of PySyncObj and raftos, wrappers of go.etcd.io/raft and
    hashicorp/raft, which need Go 1.27, and a wrapper of tikv's raft, which needs Rust 1.100. Without NAME, all are installed.
    If one cannot be installed, the reason is printed.

    \b
    Examples:
      kubeproof adapters
      kubeproof adapters pysyncobj                    all its releases
      kubeproof adapters tikv-raft hashicorp-raft
      kubeproof adapters raftos-0.2.6 pysyncobj-0.3.17
    """
    from kubeproof.conformance.nodes.catalogue import explain_not_installed
    from kubeproof.conformance.nodes.installed import CannotBeInstalled

    known = list_installers()
    # A name without its suffix, such as pysyncobj, stands for all releases.
    chosen = [each for each in known if not names or each in names or each.partition("-")[0] in names]
    for name in names:
        if not any(name in (each, each.partition("-")[0]) for each in chosen):
            raise click.UsageError(f"expected NAME to be one of {', '.join(known)}, got {name}")
    has_skipped = False
    for name in chosen:
        was_installed = explain_not_installed(name) is None
        try:
            known[name]()
            state = "was installed already" if was_installed else "installed"
        except CannotBeInstalled as error:
            has_skipped = True
            state = f"skipped: {error}"
        print_text([f"{name:16}  {state}"])
    return 2 if names and has_skipped else 0


def list_installers() -> dict[str, Callable[[], None]]:
    """Return the installer of each implementation, by the name that `--node` accepts."""
    from kubeproof.conformance.nodes.catalogue import PYSYNCOBJ, RAFTOS
    from kubeproof.conformance.nodes.programs import PROGRAMS
    from kubeproof.conformance.nodes.pysyncobj import versions
    from kubeproof.conformance.nodes.raftos.release import RELEASE

    releases = {f"{PYSYNCOBJ}{version}": versions.get_release(version).install for version in versions.SHA256}
    programs = {name: program.build for name, program in PROGRAMS.items()}
    return {**programs, RAFTOS: RELEASE.install, **releases}
