"""Checks the reference implementation against recorded responses of real Kubernetes components.

What kubeproof finds in the reference is only meaningful if the reference behaves like Kubernetes. So the inputs and outputs of
real components are recorded (the format `kubernetes-answers`), and `kubeproof check` gives the same inputs to the reference and
reports where the outputs differ. A replacement for a component can be compared in the same way.

There is a package for each component: apiserver/, scheduler/ and controllers/.
"""
