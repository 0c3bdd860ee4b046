"""Serves the interactive page from a thread of the test."""

import threading
from contextlib import contextmanager
from functools import partial

from kubeproof.conformance.commands.explore.stepping import answer_hazard
from kubeproof.conformance.interactive.page.server import PageServer
from kubeproof.conformance.interactive.page.site import Site
from kubeproof.conformance.interactive.stepper import Stepper


@contextmanager
def serve(scenario):
    with PageServer(Site(Stepper(scenario), answer_hazard=partial(answer_hazard, None))) as server:
        thread = threading.Thread(target=server.serve_forever, args=[0.01])
        thread.start()
        try:
            yield server
        finally:
            server.shutdown()
            thread.join()
