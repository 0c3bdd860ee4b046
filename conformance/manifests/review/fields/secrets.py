"""Explains why a Secret is rejected.

The server's message may quote a value. Neither is a key quoted that the user wrote, since a typo can make a value a key.
"""

from base64 import b64decode

from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import get_field
from kubeproof.conformance.systems.kubernetes.inputs.mending.defects import Defect
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import get_mapping
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.apiserver.registry.data import KEY
from kubeproof.impl.apiserver.registry.secret import KEYS

FIELDS = ("data", "stringData", "metadata", "type", "immutable")


def explain_rejected_secret(secret: Json, defect: Defect) -> tuple[str, str]:
    """Return the problem with a field of a Secret, and its fix."""
    if defect.is_unknown:
        return "it has an unknown field", "remove that field, or correct its name or indentation"
    field = str(defect.keys[0]).partition("[")[0] if defect.keys else ""
    written = get_field(secret, defect.keys) if len(defect.keys) == 2 else None
    if field == "stringData" and not isinstance(written, str | None):
        return "a value under `stringData` is not a string", "put the value in quotes"
    if field == "data" and written is not None and not _is_base64(written):
        return "a value under `data` is not a string in base64", "encode the value, or move it to `stringData`, in quotes"
    if field == "data" and isinstance(secret.get("data"), dict | None):
        keys = [*get_mapping(secret, "data"), *get_mapping(secret, "stringData")]
        if not all(KEY.fullmatch(str(key)) for key in keys):
            return "one of its keys is invalid", "name each key like a file, with at most 253 letters, digits, `-`, `_` and `.`"
        if missing := [key for key in KEYS.get(str(secret.get("type")), ()) if key not in keys]:
            return f"it lacks {join_with_and(missing)}, which the type {secret['type']} requires", "add that, or change the type"
    what = f"its `{field}`" if field in FIELDS else "it"
    return f"the API server rejects {what}", "`kubectl apply --dry-run=server` says what to correct, but may print a value"


def _is_base64(value: object) -> bool:
    if not isinstance(value, str):
        return False
    try:
        b64decode(value.replace("\r", "").replace("\n", ""), validate=True)  # Go's decoder skips line breaks.
    except ValueError:
        return False
    return True
