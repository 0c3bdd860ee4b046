"""Turns the files of an application into the problem of a search. `reading` is the entry point.

- Each side of a release is an `app_version`. `changing`, `replacements` and `helm_upgrades` work out what applying the new one
  does.
- `accepted` has the violations that the user accepts, and `left_out` what cannot be explored.
- `hidden_values` keeps the values of `--set` out of errors.
"""
