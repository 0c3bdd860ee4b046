"""Reads the client histories of Jepsen, Maelstrom and porcupine, so that `kubeproof check` can check their linearizability.

formats.py recognizes the files, and store.py the folders of tests. edn.py and json_entries.py parse the text. entries.py pairs
invocations with completions, helped by values.py and versions.py. check.py then runs the checker of conformance/histories.
"""
