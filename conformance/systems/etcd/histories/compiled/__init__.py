"""Compares histories of etcd, of any length, with what must have happened: loops over records (../records), compiled by numba.

They find what is in doubt. Whether that is wrong, the modules one folder up decide, which also explain it.
"""
