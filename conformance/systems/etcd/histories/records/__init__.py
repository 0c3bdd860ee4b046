"""A JSON parser that fills one integer array instead of creating Python objects, for very long histories of etcd.

The checks in ../compiled are compiled by numba, and can read only arrays. The schema still comes from the msgspec Structs of
the normal reader. Each JSON object becomes a *record*: consecutive *slots* of the array, one for each field. A slot holds an
integer, the number of an interned string, or the index of another record. It is 0 if the field is absent, and the record at
index 0 is all zeros, so following an absent reference is safe.

decoding.py is the parser, and fields.py derives its tables from the Structs. texts.py interns strings, using words.py.
objects.py converts single records back into Structs.
"""
