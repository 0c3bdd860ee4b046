import gzip
import json
import re
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory

import click

from kubeproof.conformance.check.coverage.claims import FOLDER
from kubeproof.conformance.systems.kubernetes.logs.policy import AUDIT_POLICY, WRITES
from tests.models.unfenced.cluster import EXECUTABLES, Cluster, start_plane
from tools.audit_logs import two_leaders
from tools.audit_logs.recorder import begins_cluster
from tools.audit_logs.two_leaders.scripts import SCRIPTS

LEASE_S = 15
HOST = re.compile(rb'(?<="holderIdentity":")[^"_]+(?=_)')
"""An identity starts with the name of the machine."""


def _read_lines(log: Path, start: int) -> list[bytes]:
    return [line for line in log.read_bytes()[start:].splitlines(keepends=True) if line.endswith(b"\n")]


def _is_kept(line: bytes, namespace: str) -> bool:
    event = json.loads(line)
    target = event.get("objectRef") or {}
    if event["verb"] not in WRITES or target.get("resource") in ("events", "serviceaccounts"):
        return False
    if target.get("resource") == "leases":
        return target.get("name") in EXECUTABLES and event["user"]["username"] != "admin"
    return target.get("resource") == "nodes" or namespace in (target.get("namespace"), target.get("name"))


@click.command(help=two_leaders.__doc__)
@click.argument("names", nargs=-1, required=True, type=click.Choice(sorted(SCRIPTS)))
@click.option("--folder", type=click.Path(exists=True, file_okay=False, path_type=Path), default=FOLDER / "audit")
def main(names: tuple[str, ...], folder: Path) -> None:
    with ExitStack() as stack:
        log = Path(stack.enter_context(TemporaryDirectory())) / "audit.log"
        policy = log.with_name("policy.yaml")
        policy.write_text(AUDIT_POLICY)
        plane = stack.enter_context(start_plane({"audit-policy-file": str(policy), "audit-log-path": str(log)}))
        beginning = [*filter(begins_cluster, _read_lines(log, 0))]
        for name in names:
            start = sum(map(len, _read_lines(log, 0)))
            with ExitStack() as script_stack:
                SCRIPTS[name](Cluster(script_stack, plane, name, LEASE_S))
                lines = beginning + [line for line in _read_lines(log, start) if _is_kept(line, name)]
            path = folder / f"two-leaders-{name}.log.gz"
            path.write_bytes(gzip.compress(HOST.sub(b"master", b"".join(lines)), mtime=0))
            print(f"recorded  {path.name}: {len(lines)} events", flush=True)


main()
