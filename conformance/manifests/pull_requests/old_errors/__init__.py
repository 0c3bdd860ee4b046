"""Reads an application with its base, so that a pull request is not blamed for an error that it repairs or inherits.

An error is old only if the base has it for the same cause, and if the version of Helm or kustomize cannot be that cause
(inputs/rendering/build_errors.py). An old or accepted one is set aside as narrowly as possible:

    reading   the entry point; leaves a whole application unchecked only if nothing narrower helps
    files     renders both versions without their broken templates, files and documents
    objects   fills in placeholders, mends fields, and omits the objects that stay invalid
    proposal  the two versions, with what has been set aside of them

This is what is still checked after each kind of old error:

- After a placeholder, such as `${NAMESPACE}`, `<name>` or `{{ .Image }}`: everything, with a made-up value for the placeholder.
  A new placeholder is a new error if it replaces a value, or if Flux or Argo CD would apply it as it is written.
- After an invalid field on which no property depends: all other fields.
- After an invalid field that the search needs, such as `replicas: ${COUNT}`: all other fields. The search runs with a guessed
  value, so none of its properties is reported as holding, and a new violation of that object is `UNKNOWN`.
- After an invalid object, document, template or file: all the others.
- After an object that is defined in several files: the version in the changed file.
- After any other failing build, and every failing build of Flux, Argo CD or helmfile: nothing of that application.
"""
