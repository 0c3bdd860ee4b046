"""Runs curl for a download. It starts much faster than Helm, and takes neither a password nor a query to another host."""

import os
from pathlib import Path

from kubeproof.conformance.run.disk.outputs import make_scratch_folder
from kubeproof.conformance.systems.kubernetes.inputs.remote.addresses import Address
from kubeproof.conformance.systems.kubernetes.inputs.remote.programs import Program, Route
from kubeproof.conformance.systems.kubernetes.inputs.remote.transfer import DownloadError, Transfer

OPTIONS = ("--disable", "--fail", "--globoff", "--location", "--proto", "=http,https", "--silent", "--show-error")
END_MARK = "<end of the download>"


def run_curl(address: Address, transfer: Transfer) -> bytes:
    """Return the content of a URL. Raises DownloadError, OSError and LimitReached."""
    with make_scratch_folder() as scratch:
        curl = Program("curl", os.environ, Path(scratch), transfer)
        output = curl.download(lambda _: [*OPTIONS, "--write-out", END_MARK, "--", address.url], Route(address))
    if not output.endswith(END_MARK):
        raise DownloadError("the output of curl is incomplete")
    return os.fsencode(output.removesuffix(END_MARK))
