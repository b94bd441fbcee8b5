# Lets annotated pods use their namespace's role or an existing role: docs/how-to/named-approles.md. Your overlay lists it after
# the component injection, and a copy of settings.yaml, under another name, among its resources.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
replacements:
  - source: { name: kubernetes-vault-logins, fieldPath: data.namespaceRoles }
    targets:
      - { select: { kind: MutatingAdmissionPolicy, name: kubernetes-vault }, fieldPaths: ['spec.variables.[name=^namespaceRoles$].expression'] }
      - { select: { kind: ValidatingAdmissionPolicy, name: kubernetes-vault }, fieldPaths: ['spec.variables.[name=^namespaceRoles$].expression'] }
      - { select: { kind: ValidatingAdmissionPolicy, name: kubernetes-vault-errors }, fieldPaths: ['spec.variables.[name=^namespaceRoles$].expression'] }
  - source: { name: kubernetes-vault-logins, fieldPath: data.login }
    targets:
      - { select: { kind: MutatingAdmissionPolicy, name: kubernetes-vault }, fieldPaths: ['spec.variables.[name=^login$].expression'] }
      - { select: { kind: ValidatingAdmissionPolicy, name: kubernetes-vault }, fieldPaths: ['spec.variables.[name=^login$].expression'] }
      - { select: { kind: ValidatingAdmissionPolicy, name: kubernetes-vault-errors }, fieldPaths: ['spec.variables.[name=^login$].expression'] }
# Pods that admit no connections open one for their push.
patches:
  - target: { kind: NetworkPolicy, name: kubernetes-vault }
    patch: |-
      - op: add
        path: /spec/ingress/-
        value: { from: [{ namespaceSelector: {} }], ports: [{ port: 28200, protocol: TCP }] }
  # With REGISTRY_ONLY, Istio lets pods connect only to the ports of a Service. The prefix tcp- names the protocol.
  - target: { kind: Service, name: kubernetes-vault }
    patch: |-
      - op: add
        path: /spec/ports/-
        value: { name: tcp-reverse, port: 28200 }
