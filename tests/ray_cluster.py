"""A ray cluster on loopback that ends with the process that has started it: `python -m tests.ray_cluster PROCESSORS`.

The part of ray that reports its use to others is not started: it would look up the cloud's metadata even if reports are off.
"""

import os
import subprocess
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

STORE_BYTES = 100 << 20


@contextmanager
def running(processors: int) -> Iterator[tuple[str, Mapping[str, str]]]:
    """The address of a cluster, and the environment of those that use it."""
    with TemporaryDirectory(prefix="ray-") as home:
        variables = {
            **os.environ,
            "HOME": home,  # ray keeps the password of the cluster there
            "RAY_TMPDIR": home,
            "RAY_USAGE_STATS_ENABLED": "0",
            "RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER": "0",  # it would look for an address that other machines can reach
            "RAY_worker_niceness": "0",  # workers would wait for all other tests
        }
        command = [sys.executable, "-m", "tests.ray_cluster", str(processors)]
        place = {"cwd": Path(__file__).parent.parent, "env": variables}
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, **place) as process:
            assert process.stdin is not None
            assert process.stdout is not None
            try:
                yield process.stdout.readline().strip(), variables
            finally:
                process.stdin.close()


def main(processors: int) -> None:
    """Start a cluster, print its address, and end it with standard input."""
    import ray
    from ray._private.node import Node

    Node.start_api_server = lambda _self, **_: None
    ray.init(
        num_cpus=processors,
        num_gpus=0,
        include_dashboard=False,
        object_store_memory=STORE_BYTES,
        log_to_driver=False,
        _node_ip_address="127.0.0.1",
    )
    print(ray.get_runtime_context().gcs_address, flush=True)
    sys.stdin.read()


if __name__ == "__main__":
    main(int(sys.argv[1]))
