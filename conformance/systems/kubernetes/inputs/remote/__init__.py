"""Downloads remote charts, bases and files from the hosts that `download_from` lists.

`downloads` is the entry, and its `cache` keeps what the sources get: `chart_repositories`, `registries`, `git` and `files`.

A source sends no request itself. It runs Helm, git, curl or ORAS (`programs`), which have the user's credentials and
certificates, but would follow an index or a redirect to any host. So they run in a network namespace (../programs/), whose only
way out is a `proxy` that admits the listed hosts. A rendering runs in such a namespace without any way out.
"""
