"""Names of images, as far as the server reads them (distribution, reference.go)."""

import re

REPOSITORY_MAX = 255
_REPOSITORY = (
    r"(?:[A-Za-z0-9][-A-Za-z0-9.]*(?::\d+)?/)?[a-z0-9]+(?:(?:\.|_|__|-+)[a-z0-9]+)*(?:/[a-z0-9]+(?:(?:\.|_|__|-+)[a-z0-9]+)*)*"
)
_REFERENCE = re.compile(
    rf"(?P<repository>{_REPOSITORY})(?::(?P<tag>\w[\w.-]{{0,127}}))?(?P<digest>@[A-Za-z][\w+.-]*:[0-9a-fA-F]{{32,}})?", re.ASCII
)


def pull_policy(image: str) -> str:
    """Images that may change under their name are pulled each time."""
    found = _REFERENCE.fullmatch(image)
    if found and len(found["repository"]) > REPOSITORY_MAX:
        found = None
    is_latest = found is not None and (found["tag"] or ("" if found["digest"] else "latest")) == "latest"
    return "Always" if is_latest else "IfNotPresent"
