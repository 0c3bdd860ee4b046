"""The types of `Result.details`: one msgspec Struct for each kind of result, with its nested parts.

Engines build these types and reports read their attributes, so mypy checks both sides. They are also the definition of `--json`:
`make docs` generates result-v1.schema.json and docs/generated/results.md from the fields and their docstrings. kinds.py says
which kind has which type.

To add a field, declare it with a docstring, set it in the engine, and run `make docs`. A field that is UNSET is absent from the
JSON, and None is null. Reports print the numbers of a result in the order of its fields, where keyword-only ones come last.
"""
