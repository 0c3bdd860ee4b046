"""Writes the keys of each entry of kubeproof.toml, and the files of each command, from the source."""

import re
from collections.abc import Iterator

from msgspec import inspect

from kubeproof.conformance.commands.manifests.options import ManifestsOptions
from kubeproof.conformance.commands.options import Options
from kubeproof.conformance.commands.verify.project import Project
from tools.manual.markdown import code, table
from tools.manual.packages import ROOT


def list_entry_keys(type_: inspect.Type, name: str = "") -> Iterator[tuple[str, list[str]]]:
    """Yield the name and the keys of each entry within a type that has the options of a command."""
    match type_:
        case inspect.StructType() if issubclass(type_.cls, Options | ManifestsOptions):
            yield name, [field.encode_name for field in type_.fields]
        case inspect.StructType() if name in ("", "conform"):
            for field in type_.fields:
                yield from list_entry_keys(field.type, f"{name}.{field.encode_name}".lstrip("."))
        case inspect.ListType():
            yield from list_entry_keys(type_.item_type, name)
        case inspect.UnionType():
            for alternative in type_.types:
                yield from list_entry_keys(alternative, name)


def tabulate_entries() -> str:
    """Return a row for each entry."""
    rows = [(code(name), ", ".join(map(code, keys))) for name, keys in list_entry_keys(inspect.type_info(Project))]
    return table(("entry", "keys"), rows)


def tabulate_entry_points() -> str:
    """Return a row for each folder of commands/, with the modules of the engines that its job imports."""
    folder = ROOT / "conformance/commands"
    rows = []
    for job in sorted(folder.glob("*/**/job.py")):
        imported = re.findall(r"from kubeproof\.conformance\.(?!commands|report|reuse|run)(\S+) import", job.read_text())
        modules = sorted({*imported})
        link = f"[{job.parent.relative_to(folder)}](../../{job.relative_to(ROOT)})"
        rows.append((link, ", ".join(map(code, modules)) or "the jobs of the other commands"))
    return table(("the job of this command", "calls these modules of `conformance`"), rows)
