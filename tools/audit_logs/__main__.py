from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory

import click

from kubeproof.conformance.check.coverage.claims import FOLDER
from tools import audit_logs
from tools.audit_logs.cloud import ManagedCloud
from tools.audit_logs.recorder import Recorder
from tools.audit_logs.scenario import list_names, load_scenario, make_policy
from tools.real_cluster.cluster import RealCluster


@click.command(help=audit_logs.__doc__)
@click.argument("names", nargs=-1, required=True, type=click.Choice(list_names()))
@click.option("--folder", type=click.Path(file_okay=False, path_type=Path), default=FOLDER / "audit")
def main(names: tuple[str, ...], folder: Path) -> None:
    scenarios = [load_scenario(name) for name in names]
    folder.mkdir(parents=True, exist_ok=True)
    with ExitStack() as stack:
        log = Path(stack.enter_context(TemporaryDirectory())) / "audit.log"
        flags = {flag: value for scenario in scenarios for flag, value in scenario.flags.items()}
        cluster = RealCluster(stack, log, make_policy(scenarios), flags)
        recorder = Recorder(cluster, ManagedCloud(stack, cluster), stack.enter_context(log.open("rb")))
        for scenario in scenarios:
            recorder.record(scenario, folder / f"{scenario.name}.log.gz")


main()
