# For Kubernetes 1.35, if it serves the mutating admission policies as v1beta1: docs/how-to/older-clusters.md.
# Your overlay lists it after the component injection. Remove it once the cluster has 1.36.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: { kind: 'MutatingAdmissionPolicy(Binding)?', name: 'kubernetes-vault.*' }
    patch: |-
      - op: replace
        path: /apiVersion
        value: admissionregistration.k8s.io/v1beta1
