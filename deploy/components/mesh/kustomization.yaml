# Keeps Istio or Linkerd out of our container's way: docs/how-to/network-policies.md#run-in-a-service-mesh. Your overlay lists it after the component
# injection, and a copy of settings.yaml, under another name, among its resources.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
replacements:
  - source: { name: kubernetes-vault-mesh, fieldPath: data.mesh }
    targets:
      - { select: { kind: MutatingAdmissionPolicy, name: kubernetes-vault }, fieldPaths: ['spec.variables.[name=^mesh$].expression'] }
  - source: { name: kubernetes-vault-mesh, fieldPath: data.meshOptions }
    targets:
      - { select: { kind: MutatingAdmissionPolicy, name: kubernetes-vault }, fieldPaths: ['spec.variables.[name=^meshOptions$].expression'] }
