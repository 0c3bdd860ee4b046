"""JSON as records of integers, for compiled code: what msgspec decodes to objects, without an object for each.

A record is a piece of one long array. It has a slot for each field of its msgspec.Struct, with an integer, the number of a text,
or the place of another record. The slot is 0 where a field is absent, and there are only zeros at place 0.
"""
