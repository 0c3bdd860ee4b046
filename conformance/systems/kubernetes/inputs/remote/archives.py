"""Verifies and unpacks a downloaded archive."""

import gzip
import hashlib
import shutil
import tarfile
import zlib
from io import BytesIO
from pathlib import Path

from kubeproof.conformance.systems.kubernetes.inputs.remote.transfer import FILE_BYTES, DownloadError, Transfer


def compute_digest(content: bytes) -> str:
    """Return a digest as registries write it."""
    return f"sha256:{hashlib.sha256(content).hexdigest()}"


def unpack(content: bytes, target: Path, transfer: Transfer) -> None:
    """Write the regular files of a .tgz into a folder. Raises DownloadError, OSError and LimitReached."""
    size = 0
    try:
        with tarfile.open(fileobj=_decompress(content, transfer), mode="r:") as archive:
            for member in archive:
                size += member.size + FILE_BYTES
                transfer.check(size)
                path = Path(member.name)
                if path.is_absolute() or ".." in path.parts:
                    raise DownloadError("its archive has a path that leads outside")
                # Helm applies .helmignore to a folder, but not to an archive.
                if member.isfile() and path.name != ".helmignore" and (source := archive.extractfile(member)):
                    (target / path).parent.mkdir(parents=True, exist_ok=True)
                    with (target / path).open("wb") as file:
                        shutil.copyfileobj(source, file)
    except tarfile.TarError, gzip.BadGzipFile, zlib.error, EOFError, ValueError:
        raise DownloadError("it is no archive of tar and gzip") from None


def _decompress(content: bytes, transfer: Transfer) -> BytesIO:
    """Decompress all of an archive first, since tarfile would read a header of any size."""
    plain = BytesIO()
    with gzip.open(BytesIO(content)) as file:
        while plain.write(file.read(2**20)):
            transfer.check(plain.tell())
    plain.seek(0)
    return plain
