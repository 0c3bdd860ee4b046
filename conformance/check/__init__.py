"""The engine behind `kubeproof check`: did a recorded trace, log or client history obey the specification?

check.py detects the format of the input and runs its checker. The checkers themselves are in systems/, and catalogue.py lists
their formats. grouping.py decides which named files are one input. other_formats.py checks the files of a folder that have
another format, and skipped.py names those that were not checked.
vocabularies.py recognises stored traces of a specification that has changed since, and earlier/ has their vocabularies.
"""

from kubeproof.conformance.check.check import check_file, check_merged

__all__ = ["check_file", "check_merged"]
