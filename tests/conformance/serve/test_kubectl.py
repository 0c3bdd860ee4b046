"""Everyday commands of kubectl against a cluster of `kubeproof serve`, with what they print."""

import doctest
import os
import shlex
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.conformance.serve.server import served
from tests.timing import TIMEOUT_S

KUBECTL = shutil.which("kubectl")

pytestmark = [pytest.mark.long, pytest.mark.skipif(KUBECTL is None, reason="no kubectl is installed")]
pytest.importorskip("uvicorn")
pytest.importorskip("cryptography")

DEPLOYMENT = """
> create deployment web --image=nginx --replicas=4
deployment.apps/web created
> rollout status deployment/web
...deployment "web" successfully rolled out
> get deployment web --no-headers
web 4/4 4 4 ...
> scale deployment web --replicas=5
deployment.apps/web scaled
> set image deployment/web nginx=nginx:1.29
deployment.apps/web image updated
> rollout status deployment/web
...deployment "web" successfully rolled out
> get replicasets -l app=web --no-headers --sort-by=.spec.replicas
web-... 0 0 0 ...
web-... 5 5 5 ...
> rollout undo deployment/web
deployment.apps/web rolled back
> rollout history deployment/web
deployment.apps/web
REVISION CHANGE-CAUSE
2 <none>
3 <none>
> get deployment web -o jsonpath={.spec.template.spec.containers[0].image}
nginx
> delete deployment web --cascade=foreground
deployment.apps "web" deleted...
> get replicasets,pods -l app=web
No resources found in default namespace.
"""

SERVICE_AND_DRAIN = """
> create deployment shop --image=nginx --replicas=4
deployment.apps/shop created
> expose deployment shop --port=80
service/shop exposed
> create poddisruptionbudget shop --selector=app=shop --min-available=2
poddisruptionbudget.policy/shop created
> rollout status deployment/shop
...deployment "shop" successfully rolled out
> drain node-1 --ignore-daemonsets
node/node-1 cordoned
evicting pod default/shop-...
node/node-1 drained
> get pods --field-selector=spec.nodeName=node-1
No resources found in default namespace.
> rollout status deployment/shop
...deployment "shop" successfully rolled out
> get endpointslices -l kubernetes.io/service-name=shop -o jsonpath={.items[*].endpoints[*].conditions.ready}
true true true true
> get poddisruptionbudget shop --no-headers
shop 2 N/A 2 ...
> uncordon node-1
node/node-1 uncordoned
> delete deployment,service,poddisruptionbudget shop
deployment.apps "shop" deleted...
service "shop" deleted...
poddisruptionbudget.policy "shop" deleted...
"""

OTHERS = """
> create job once --image=done
job.batch/once created
> wait --for=condition=Complete --timeout=30s job/once
job.batch/once condition met
> get job once --no-headers
once Complete 1/1 ...
> create namespace team
namespace/team created
> run one -n team --image=nginx --overrides='{"spec": {"terminationGracePeriodSeconds": 1}}'
pod/one created
> wait -n team --for=condition=Ready --timeout=30s pod/one
pod/one condition met
> delete namespace team
namespace "team" deleted
> get namespaces -o name
namespace/default
namespace/kube-node-lease
namespace/kube-public
namespace/kube-system
> get pods -n team
No resources found in team namespace.
"""


class Kubectl:
    """Runs commands of kubectl, which must succeed."""

    def __init__(self, folder: Path, kubeconfig: Path) -> None:
        self._environment = {"PATH": os.environ["PATH"], "HOME": str(folder), "KUBECONFIG": str(kubeconfig), "LC_ALL": "C"}

    @contextmanager
    def started(self, command: str) -> Iterator[subprocess.Popen[str]]:
        """Run a command, at most to the end of the block."""
        words = [str(KUBECTL), *shlex.split(command)]
        with subprocess.Popen(
            words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=self._environment
        ) as process:
            try:
                yield process
            finally:
                process.terminate()

    def __call__(self, command: str) -> str:
        with self.started(command) as process:
            output, _ = process.communicate(timeout=TIMEOUT_S)
        assert process.returncode == 0, f"kubectl {command}: {output}"
        return output.strip()


@pytest.fixture(scope="module")
def kubectl(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Kubectl]:
    folder = tmp_path_factory.mktemp("kubectl")
    with served(folder) as server:
        yield Kubectl(folder, server.kubeconfig)


@pytest.mark.parametrize("session", [DEPLOYMENT, SERVICE_AND_DRAIN, OTHERS], ids=["deployment", "service and drain", "others"])
def test_session(kubectl: Kubectl, session: str) -> None:
    """`...` stands for any text."""
    for part in session.strip().removeprefix("> ").split("\n> "):
        command, _, expected = part.partition("\n")
        output = kubectl(command)
        flags = doctest.ELLIPSIS | doctest.NORMALIZE_WHITESPACE
        assert doctest.OutputChecker().check_output(expected, output, flags), f"kubectl {command}: {output}"


def test_watch(kubectl: Kubectl) -> None:
    """A pod is seen from its start to its end."""
    kubectl("run first --image=nginx")
    with kubectl.started("get pods -w --no-headers") as watch:
        assert watch.stdout
        assert watch.stdout.readline().startswith("first"), "the watch is open"
        kubectl("run one --image=nginx")
        kubectl("wait --for=condition=Ready --timeout=30s pod/one")
        kubectl("delete pod one")
        watch.terminate()
        shown = [line.split()[1:3] for line in watch.stdout if line.startswith("one")]
    assert [each for number, each in enumerate(shown) if each not in shown[:number]] == [
        ["0/1", "Pending"],
        ["1/1", "Running"],
        ["1/1", "Terminating"],
        ["0/1", "Error"],
    ]
