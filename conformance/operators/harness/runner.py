"""The entry point of the operator harness: `Harness.run` takes one test and returns its record.

A `Harness` holds what the tests of one worker share: the snapshot of the cluster after the setup (control_plane/preparation.py),
the TLS context, the runtime for pods, and the watchdog. Each test gets a fresh cluster, event loop and temporary folder, and is
executed by play.py.
"""

import asyncio
import ssl
import time
from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Self

from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster
from kubeproof.conformance.operators.harness.control_plane.preparation import Prepared, prepare
from kubeproof.conformance.operators.harness.inputs import REFERENCE, Operator, OperatorTest
from kubeproof.conformance.operators.harness.play import ChooseStep, Execution
from kubeproof.conformance.operators.harness.record import Key, OnlineChecker, Record
from kubeproof.conformance.operators.harness.replicas.launcher import Site
from kubeproof.conformance.operators.harness.sandbox.pod import Runtime
from kubeproof.conformance.operators.harness.sandbox.process import Guard
from kubeproof.conformance.operators.harness.timeline.concealing import note_confidential
from kubeproof.conformance.operators.harness.timing.event_loop import EventLoop
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.serve.credentials import write_certificate
from kubeproof.impl.apiserver.strategy import Object

WITHOUT_POD = (
    "the operator runs without a pod, since this system gives no namespaces ({}): it has no service account files and no "
    "in-cluster variables, shares this machine's ports, and dials the addresses of pods on this machine's network"
)


class Harness:
    """Runs the tests of an operator, one at a time. Raises InvalidInput if it has to apply the setup, and that is rejected."""

    def __init__(self, operator: Operator, prepared: Prepared | None = None) -> None:
        prepared = prepared or prepare(operator)
        self._operator = operator
        self._lost: tuple[str, ...] = ()
        """What the operator lacks, if it gets no pod."""
        self._runtime = self._start_runtime()
        self._guard = Guard()
        self.load(operator, prepared)

    def load(self, operator: Operator, prepared: Prepared) -> None:
        """Take the plan of the following tests. The surroundings stay those of the first operator."""
        self._operator = operator
        self._prepared = prepared
        self._identity = prepared.identity
        self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._tls.load_cert_chain(*write_certificate(self._identity, self._guard.folder))
        self._tls.num_tickets = 0

    @property
    def objects(self) -> Mapping[Key, Object]:
        """The objects of the cluster after the setup."""
        return self._prepared.snapshot.objects

    def run(
        self,
        test: OperatorTest,
        judge: OnlineChecker | None = None,
        command: tuple[str, ...] = (),
        choose: ChooseStep | None = None,
    ) -> Record:
        """Run a test, with the operator's command or another one. No process of it is left afterwards.

        Raises InvalidInput if the command cannot be executed.
        """
        operator = self._operator._replace(command=command or self._operator.command)
        started = time.process_time()
        prepared = self._prepared
        cluster = Cluster(operator, prepared.snapshot, self._identity.certificate.decode(), test.order, test.seed)
        cluster.converge()
        loop = EventLoop(cluster.wall if operator.command[0] == REFERENCE else None)
        with (
            TemporaryDirectory(dir=self._guard.folder, ignore_cleanup_errors=True) as folder,
            asyncio.Runner(loop_factory=lambda: loop) as runner,
        ):
            site = Site(operator, self._guard, Path(folder), self._identity, self._tls, self._runtime)
            execution = Execution(loop, site, cluster, prepared.token, test, judge)
            runner.run(execution.run(choose))
        if crash := cluster.handler.first_crash or loop.first_crash:
            raise crash
        record = note_confidential(execution.build_record(), operator)
        if record.ending.reason == "no-start":
            lacking = (*self._lost, *(operator.container.notes if operator.container else ()))
            record = record._replace(ending=record.ending._replace(message="; ".join((record.ending.message, *lacking))))
        processor_s = record.processor_s + time.process_time() - started
        return record._replace(warnings=(*prepared.warnings, *self._lost, *record.warnings), processor_s=processor_s)

    def close(self) -> None:
        """Remove the files of the harness."""
        self._guard.close()
        if self._runtime:
            self._runtime.close()

    def _start_runtime(self) -> Runtime | None:
        """Start what makes the operator's pods, or note what it lacks without them. Raises InvalidInput if stubs need them."""
        if (surroundings := self._operator.surroundings) is None:
            return None
        try:
            return Runtime(has_host_network=surroundings.network == "host")
        except OSError as error:
            if surroundings.stubs:
                raise InvalidInput(
                    "--stub", None, f"needs namespaces, which this system does not give ({error.strerror})"
                ) from None
            self._lost = (WITHOUT_POD.format(error.strerror),)
            return None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
