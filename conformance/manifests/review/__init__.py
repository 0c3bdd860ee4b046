"""Finds what is wrong with manifests, or is not known about them, without a search.

- `review` collects the `risks`: what pods will lack (`resolving`, `ordering`), likely typos (`slips`), and all `fields/` that the
  search does not read. `citing` finds their lines.
- `wiring` and `traffic` check autoscalers and Services, and `releases` what the user's release of Kubernetes rejects.
"""
