"""Invents the images of a rollout for which the user has given no new version.

An invariant such as "all pods run the same image" must fail in a rollout, and one such as "every image is pinned and comes from
our registry" must not. So the new image keeps the repository and the form of the tag or digest.
"""

import re
from hashlib import sha256

from kubeproof.conformance.systems.kubernetes.objects.references import Json

LAST_NUMBER = re.compile(r"[0-9]+(?=[^0-9]*\Z)")


def advance_images(workload: Json, steps: int) -> Json:
    """Return a workload in which each container has the image that is so many releases newer."""
    template = workload["spec"]["template"]
    spec = {**template["spec"]}
    for name in spec.keys() & {"containers", "initContainers"}:
        spec[name] = [container | {"image": advance_image(container["image"], steps)} for container in spec[name]]
    return workload | {"spec": workload["spec"] | {"template": template | {"spec": spec}}}


def advance_image(image: str, steps: int) -> str:
    """Return the image so many releases later: after one, `web:1.4.2` is `web:1.4.3`, and `web:stable` is `web:stable-1`."""
    reference, _, digest = image.partition("@")
    path, slash, last = reference.rpartition("/")
    name, _, tag = last.partition(":")
    if LAST_NUMBER.search(tag):
        tag = LAST_NUMBER.sub(lambda number: str(int(number[0]) + steps).zfill(len(number[0])), tag)
    elif tag or not digest:
        tag = f"{tag or 'latest'}-{steps}"
    advanced = f"{path}{slash}{name}:{tag}" if tag else reference
    return f"{advanced}@sha256:{sha256(f'{digest} {steps}'.encode()).hexdigest()}" if digest else advanced
