"""Reads an application with its base, so that a pull request is not blamed for an error that it repairs or inherits.

An error is old only if the base has it for the same cause. An old or accepted one is set aside as narrowly as possible:

    reading   the entry point; leaves a whole application unchecked only if nothing narrower helps
    files     renders both versions without their broken templates, files and documents
    objects   fills in placeholders, mends fields, and omits the objects that stay invalid
    proposal  the two versions, with what has been set aside of them
"""
