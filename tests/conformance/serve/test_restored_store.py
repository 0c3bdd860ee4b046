"""After a restore, a real ReplicaSet controller waits for a write of its own that is gone."""

import re
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from kubeproof.conformance.record.etcd.server import find_free_ports
from kubeproof.conformance.systems.kubernetes.model.objects import LABELS, TEMPLATE
from kubeproof.impl.client.requests import CONFIG_MAPS, PODS, REPLICA_SETS, SERVICE_ACCOUNTS
from tests.conformance.serve.real_components import CONTROLLER_MANAGER, component, find
from tests.conformance.serve.server import Cluster
from tests.timing import TIMEOUT_S

pytestmark = pytest.mark.xdist_group("processes")


SERVER = Path(__file__).with_name("ending_server.py")
LOST = 100
"""Writes that the backup lacks, besides that of the controller."""
REPLACED_S = 20
WAITS = re.compile(r"read version: (\d+) is not as new as written version: (\d+)")


class Api:
    """Sends requests to a server that is restarted."""

    def __init__(self, folder: Path) -> None:
        self.folder, (self.port,) = folder, find_free_ports(1)

    @contextmanager
    def served(self, *options: str) -> Iterator[subprocess.Popen[str]]:
        """Run the server until the block ends, unless it has ended itself."""
        command = [sys.executable, SERVER, str(self.folder), str(self.port), *options]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
            assert process.stdout
            assert "ready" in process.stdout.readline()
            yield process
            process.terminate()

    def send(self, method: str, path: str, value: object = None) -> dict[str, object]:
        cluster = Cluster(self.folder / "kubeconfig")
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        with cluster.client() as client:
            return cluster.send(client, method, path, value, kind)[1]

    def pods(self) -> list[str]:
        return [each["metadata"]["name"] for each in self.send("GET", PODS.path("default"))["items"]]

    def has_pods(self, within_s: float) -> bool:
        end = time.monotonic() + within_s
        while not (found := self.pods()) and time.monotonic() < end:
            time.sleep(0.5)
        return bool(found)


@pytest.mark.slow
@pytest.mark.parametrize("is_restarted", [False, True], ids=["runs on", "is restarted"])
def test_a_pod_is_replaced_after_a_restore_only_if_the_controllers_are_restarted(tmp_path: Path, *, is_restarted: bool) -> None:
    version = subprocess.run([find(CONTROLLER_MANAGER), "--version"], capture_output=True, text=True, check=True).stdout
    if tuple(map(int, version.split()[-1].lstrip("v").split(".")[:2])) < (1, 36):
        pytest.skip(f"{version.strip()} does not wait for its own writes")
    api, web = Api(tmp_path), REPLICA_SETS.path("default", "web")
    with api.served():
        api.send("POST", SERVICE_ACCOUNTS.path("default"), {"metadata": {"name": "default"}})
        spec = {"replicas": 1, "selector": {"matchLabels": LABELS}, "template": TEMPLATE}
        api.send("POST", REPLICA_SETS.path("default"), {"metadata": {"name": "web"}, "spec": spec})
        with component(CONTROLLER_MANAGER, tmp_path, tmp_path / "kubeconfig"):
            assert api.has_pods(60)
            time.sleep(5)  # until the controllers are at rest
    shutil.copytree(tmp_path / "data", tmp_path / "backup")

    def restore() -> None:
        shutil.rmtree(tmp_path / "data")
        shutil.copytree(tmp_path / "backup", tmp_path / "data")

    with api.served("ends") as server, component(CONTROLLER_MANAGER, tmp_path, tmp_path / "kubeconfig"):
        time.sleep(5)
        for number in range(LOST):
            api.send("POST", CONFIG_MAPS.path("default"), {"metadata": {"name": f"lost-{number}"}})
        api.send("PATCH", web, {"spec": {"replicas": 2}})
        server.wait(TIMEOUT_S)
        restore()
        if not is_restarted:
            with api.served():
                assert not is_replaced(api)
            log = (tmp_path / f"{CONTROLLER_MANAGER}.log").read_text()
            assert any(int(read) < LOST < int(written) for read, written in WAITS.findall(log))
    if is_restarted:
        with api.served(), component(CONTROLLER_MANAGER, tmp_path, tmp_path / "kubeconfig"):
            assert is_replaced(api)


def is_replaced(api: Api) -> bool:
    """Delete the only pod, and wait for another one."""
    time.sleep(10)
    (pod,) = api.pods()
    api.send("DELETE", f"{PODS.path('default', pod)}?gracePeriodSeconds=0")
    return api.has_pods(REPLACED_S)
