"""The entry point: prepares the cluster once, and runs tests on copies of it."""

from __future__ import annotations

import asyncio
import ssl
import time
from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Self

from kubeproof.conformance.operators.harness.cluster import Cluster
from kubeproof.conformance.operators.harness.deployment import Site
from kubeproof.conformance.operators.harness.event_loop import EventLoop
from kubeproof.conformance.operators.harness.in_process import REFERENCE
from kubeproof.conformance.operators.harness.inputs import Operator, OperatorTest
from kubeproof.conformance.operators.harness.play import Play
from kubeproof.conformance.operators.harness.preparation import Prepared, prepare
from kubeproof.conformance.operators.harness.process import Guard
from kubeproof.conformance.operators.harness.record import Judge, Key, Record
from kubeproof.conformance.serve.credentials import write_certificate
from kubeproof.impl.apiserver.strategy import Object


class Harness:
    """Runs the tests of an operator, one at a time. Raises InvalidInput if it has to apply the setup, and that is rejected."""

    def __init__(self, operator: Operator, prepared: Prepared | None = None) -> None:
        self._operator, self._prepared = operator, prepared or prepare(operator)
        self._identity = self._prepared.identity
        self._guard = Guard()
        self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._tls.load_cert_chain(*write_certificate(self._identity, self._guard.folder))
        self._tls.num_tickets = 0

    @property
    def objects(self) -> Mapping[Key, Object]:
        """The objects of the cluster after the setup."""
        return self._prepared.snapshot.objects

    def run(self, test: OperatorTest, judge: Judge | None = None, command: tuple[str, ...] = ()) -> Record:
        """Run a test, with the operator's command or another one. No process of it is left afterwards.

        Raises InvalidInput if the command cannot be executed.
        """
        operator = self._operator._replace(command=command or self._operator.command)
        begun, prepared = time.process_time(), self._prepared
        cluster = Cluster(operator, prepared.snapshot, self._identity.certificate.decode(), test.order, test.seed)
        cluster.converge()
        loop = EventLoop(cluster.wall if operator.command[0] == REFERENCE else None)
        with (
            TemporaryDirectory(dir=self._guard.folder, ignore_cleanup_errors=True) as folder,
            asyncio.Runner(loop_factory=lambda: loop) as runner,
        ):
            site = Site(operator, self._guard, Path(folder), self._identity, self._tls)
            play = Play(loop, site, cluster, prepared.token, test, judge)
            runner.run(play.run())
        record = play.record()
        processor_s = record.processor_s + time.process_time() - begun
        return record._replace(warnings=(*prepared.warnings, *record.warnings), processor_s=processor_s)

    def close(self) -> None:
        """Remove the files of the harness."""
        self._guard.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
