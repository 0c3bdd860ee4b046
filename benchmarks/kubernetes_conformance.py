"""Runs Kubernetes' own conformance tests of the control plane against `kubeproof serve --authorization RBAC`.

    python -m benchmarks.kubernetes_conformance E2E_TEST [NAME ...]

E2E_TEST is the binary `e2e.test` of the release that `serve` models by default. Kubernetes publishes it with each release, as
kubernetes/test/bin/e2e.test in an archive such as https://dl.k8s.io/v1.36.3/kubernetes-test-linux-amd64.tar.gz. A smaller Ginkgo
suite with the same flags and the tests of the four SIGs works too. Some tests call kubectl, which must be on the PATH.

The binary lists the tests. Each then runs against a new server on loopback, so that tests which are marked as serial can run in
parallel, and no failure causes another. A test that is skipped, or stopped at the time limit, counts as failed.

Some tests are known to fail, because they need a container that really runs: a shell script in a Job, a pod that responds to
HTTP, a conversion webhook, an `exec`, or a program that reads its token. Two need a registry that lacks an image, and pass if
the server gets `--image foo:non-existent=unpullable` or `--image webserver:404=unpullable`. The test of a Job whose tasks
"sometimes fail and are locally restarted" passes, but no task fails in it.
"""

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from textwrap import shorten
from typing import NamedTuple

from benchmarks.exiting import run_and_exit
from benchmarks.provenance import print_provenance
from kubeproof.impl.release import DEFAULT_RELEASE

CONFORMANCE = r"\[sig-(api-machinery|apps|auth|scheduling)\] .*\[Conformance\]"
EXCLUSIONS = {
    "[sig-api-machinery] AdmissionWebhook ": "an admission webhook must run in a pod",
    "[sig-api-machinery] CustomResourceConversionWebhook ": "a conversion webhook must run in a pod",
    "[sig-api-machinery] Aggregator ": "an API server must run in a pod",
    "[Slow]": "Kubernetes marks the test as slow",
}
"""The parts of names by which tests are excluded, each with its reason."""

TIME_LIMIT_S = 420
"""The longest tests wait five minutes: for a pod to stay pending, and for the resynchronization of a quota."""
EXIT_LIMIT_S = 120
"""How long the binary may take beyond the time limit, for its start and its report."""
SERVE = (sys.executable, "-m", "kubeproof", "serve", "--authorization=RBAC")


class Spec(NamedTuple):
    """A test in a report of Ginkgo. Its state is `passed`, `skipped`, `failed`, `timedout` or another kind of failure."""

    name: str
    state: str
    message: str


def read_report(path: Path) -> list[Spec]:
    """Return the tests in a JSON report, without the steps that set up the suite. It lists unselected tests as skipped."""
    [suite] = json.loads(path.read_bytes())
    specs = []
    for spec in suite["SpecReports"]:
        if spec["LeafNodeType"] == "It":
            texts = [*(spec["ContainerHierarchyTexts"] or ()), spec["LeafNodeText"]]
            message = spec.get("Failure", {}).get("Message", "")
            specs.append(Spec(" ".join(filter(None, texts)), spec["State"], message))
    return specs


def run_suite(binary: Path, folder: Path, focus: str, *flags: str) -> int:
    """Run the tests that match a regular expression, with the kubeconfig in a folder, and return the exit code.

    The folder gets `report.json` and `output.log`. Raises TimeoutExpired if the binary ignores its time limit.
    """
    command = [
        str(binary),
        f"--kubeconfig={folder / 'kubeconfig'}",
        "--provider=skeleton",
        "--dump-logs-on-failure=false",
        f"--ginkgo.focus={focus}",
        f"--ginkgo.timeout={TIME_LIMIT_S}s",
        "--ginkgo.grace-period=5s",
        f"--ginkgo.json-report={folder / 'report.json'}",
        "--ginkgo.no-color",
        *flags,
    ]
    environment = os.environ | {"KUBECACHEDIR": str(folder / "cache")}
    with open(folder / "output.log", "wb") as log:
        done = subprocess.run(command, env=environment, stdout=log, stderr=log, timeout=TIME_LIMIT_S + EXIT_LIMIT_S, check=False)
    return done.returncode


def list_tests(binary: Path) -> list[str]:
    """Return the names of the conformance tests of the four SIGs, including the excluded ones."""
    with TemporaryDirectory(prefix="kubeproof-") as name:
        folder = Path(name)
        run_suite(binary, folder, CONFORMANCE, "--ginkgo.dry-run")
        if not (folder / "report.json").exists():
            sys.exit(f"{binary}: expected Kubernetes' e2e.test, but it wrote no list of tests")
        return sorted(spec.name for spec in read_report(folder / "report.json") if re.match(CONFORMANCE, spec.name))


def find_exclusion(name: str) -> str | None:
    """Return the reason for which a test is excluded, if it is."""
    return next((reason for part, reason in EXCLUSIONS.items() if part in name), None)


def find_failure(name: str, report: Path, exit_code: int) -> str | None:
    """Return why a test has not passed, or None if both the report and the exit code say that it has."""
    try:
        specs = read_report(report)
    except FileNotFoundError, json.JSONDecodeError:
        return f"the binary exited with {exit_code}, and wrote no complete report"
    spec = next((spec for spec in specs if spec.name == name), None)
    if spec is None:
        return "the report does not contain the test"
    if spec.state != "passed":
        return shorten(f"{spec.state}: {spec.message or 'no reason is given'}", 240)
    if exit_code != 0:
        return f"the binary exited with {exit_code} after the test"
    return None


@contextmanager
def serve(kubeconfig: Path) -> Iterator[None]:
    """Run a new cluster. Raises RuntimeError if it does not start."""
    with subprocess.Popen([*SERVE, f"--kubeconfig={kubeconfig}"], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as server:
        try:
            assert server.stdout is not None
            if b"is ready" not in server.stdout.readline():
                raise RuntimeError(f"the cluster did not start; run `{' '.join(SERVE)}` for the reason")
            yield
        finally:
            server.terminate()


def run_test(binary: Path, name: str, logs: Path | None) -> str | None:
    """Run one test against a new cluster. Return why it has not passed, or None."""
    with TemporaryDirectory(prefix="kubeproof-") as temporary:
        folder = Path(temporary)
        # Go's regular expressions accept every escape that Python writes.
        focus = f" {re.escape(name)}$"
        try:
            with serve(folder / "kubeconfig"):
                exit_code = run_suite(binary, folder, focus)
            failure = find_failure(name, folder / "report.json", exit_code)
        except subprocess.TimeoutExpired:
            failure = "the binary was killed after its time limit"
        if logs is not None:
            logs.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(folder / "output.log", logs / (re.sub(r"\W+", "-", name).strip("-")[:240] + ".log"))
        return failure


def select_tests(tests: Sequence[str], parts: Sequence[str]) -> list[str]:
    """Return the tests whose names contain one of the parts, or all if there is none."""
    for part in parts:
        if not any(part in name for name in tests):
            sys.exit(f"expected a part of the name of a test that is not excluded, got {part!r}")
    return [name for name in tests if not parts or any(part in name for part in parts)]


def measure(binary: Path, parts: Sequence[str], jobs: int, logs: Path | None) -> None:
    """Print the exclusions, each failed test, and the figure."""
    listed = list_tests(binary)
    excluded = Counter(filter(None, map(find_exclusion, listed)))
    for reason, count in excluded.items():
        print(f"excluded: {count}, because {reason}", flush=True)
    included = [name for name in listed if find_exclusion(name) is None]
    selected = select_tests(included, parts)
    passed = 0
    with ThreadPoolExecutor(jobs) as pool:
        for name, failure in zip(selected, pool.map(lambda name: run_test(binary, name, logs), selected), strict=True):
            if failure is None:
                passed += 1
            else:
                print(f"FAILED {name}\n       {failure}", flush=True)
    figure = f"{passed} of {len(selected)} conformance tests pass; {excluded.total()} more are excluded"
    if len(selected) < len(included):
        figure += f", and {len(included) - len(selected)} were not selected"
    print(figure)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary", type=Path, metavar="E2E_TEST")
    parser.add_argument("names", nargs="*", metavar="NAME", help="run only the tests whose names contain this text")
    parser.add_argument("--jobs", type=int, default=8, help="how many tests run at a time; they mostly wait (default: 8)")
    parser.add_argument("--logs", type=Path, metavar="FOLDER", help="keep the output of each test in this folder")
    arguments = parser.parse_args()
    if not arguments.binary.is_file() or not os.access(arguments.binary, os.X_OK):
        sys.exit(f"{arguments.binary}: expected an executable file")
    if shutil.which("kubectl") is None:
        sys.exit("some of the tests call kubectl, which is not on the PATH")
    print_provenance(DEFAULT_RELEASE)
    measure(arguments.binary.absolute(), arguments.names, arguments.jobs, arguments.logs)


if __name__ == "__main__":
    run_and_exit(main)
