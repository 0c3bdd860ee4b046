"""Cuts the suspicious part out of a very long history of etcd, so that the Python checker can decide and explain it.

The compiled pass (../compiled) only says where it has doubts. An *excerpt* has just enough operations and watch events around
them to give the same verdict as the whole history.

excerpt.py is the entry point. answers.py handles suspected violations of linearizability, states.py suspicious watches and
reads of past revisions, and objects.py turns the selected array records back into Python objects.
"""
