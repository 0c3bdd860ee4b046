"""Edits a kustomization as Flux and Argo CD do before they build it.

Both write their options into the file. An overlay around it would differ: prefixes would add up, and patches would come after
its `replicas` and `images`. The sources are `GenerateManifest` of fluxcd/pkg, and util/kustomize of Argo CD.
"""

import json
from collections.abc import Sequence
from typing import Any

from kubeproof.conformance.systems.kubernetes.inputs.kustomize.kustomizations import FIELDS
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import get_list, get_mapping, list_mappings
from kubeproof.conformance.systems.kubernetes.objects.references import Json

GENERATOR = ("name", "namespace", "behavior", "literals", "files", "envs", "env", "options")
ENTRIES = {
    "images": ("name", "newname", "newtag", "tagsuffix", "digest"),
    "patches": ("path", "patch", "target", "options"),
    "labels": ("pairs", "includeselectors", "includetemplates", "includevolumeclaimtemplates", "fields"),
    "configMapGenerator": GENERATOR,
    "secretGenerator": (*GENERATOR, "type"),
}
"""The fields of the entries of some lists, in lower case."""


def decode_leniently(written: Json) -> Json:
    """Return a kustomization as Flux writes it anew: without unknown fields, and with texts for numbers."""
    kustomization = {name: part for name, part in written.items() if name in FIELDS}
    kustomization["resources"] = kustomization.get("resources") or []
    for field, known in ENTRIES.items():
        for entry in list_mappings(kustomization, field):
            for name in [name for name in entry if name.lower() not in known]:
                del entry[name]
    mappings = [get_mapping(kustomization, field) for field in ("commonLabels", "commonAnnotations")]
    mappings += [get_mapping(entry, "pairs") for entry in list_mappings(kustomization, "labels")]
    for texts in (*mappings, *list_mappings(kustomization, "images")):
        texts.update({name: json.dumps(part) for name, part in texts.items() if isinstance(part, int | float)})
    return kustomization


def set_texts(kustomization: Json, **texts: str) -> None:
    """Replace the fields for which there is a text."""
    kustomization.update({field: text for field, text in texts.items() if text})


def append_entries(kustomization: Json, **lists: Sequence[Any]) -> None:
    """Append to some lists."""
    for field, entries in lists.items():
        if entries:
            kustomization[field] = [*get_list(kustomization, field), *entries]


def get_entry(kustomization: Json, field: str, name: object) -> Json:
    """Return the entry of `images` or `replicas` that has a name, or an empty one."""
    return next((entry for entry in list_mappings(kustomization, field) if entry.get("name") == name), {})


def set_entry(kustomization: Json, field: str, entry: Json) -> None:
    """Replace the entry with the same name, or append one."""
    if former := get_entry(kustomization, field, entry.get("name")):
        former.clear()
        former.update(entry)
    else:
        append_entries(kustomization, **{field: [entry]})


def merge_image(kustomization: Json, image: Json) -> None:
    """Override an image as Flux does: field by field, but the tag together with the digest."""
    given = {name: text for name, text in image.items() if text}
    if given.keys() & {"newTag", "digest"}:
        given = {"newTag": "", "digest": ""} | given
    set_entry(kustomization, "images", get_entry(kustomization, "images", image.get("name")) | given)


def set_image(kustomization: Json, argument: str) -> None:
    """Do what `kustomize edit set image` does: replace the whole entry, except where the argument has a star."""
    old, _, new = argument.rpartition("=")
    new, _, digest = new.partition("@")
    tag = ""
    if ":" in new.rpartition("/")[2]:
        new, _, tag = new.rpartition(":")
    former = get_entry(kustomization, "images", old or new)
    entry = {"name": old or new, "newName": new if old else "", "newTag": tag, "digest": digest}
    set_entry(kustomization, "images", {name: former.get(name, "") if text == "*" else text for name, text in entry.items()})
    kustomization["images"].sort(key=lambda image: str(get_mapping(image).get("name")))
