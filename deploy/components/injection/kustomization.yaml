# Adds the init container to annotated pods (Kubernetes 1.36 or later): docs/reference/annotations.md. Your overlay lists
# a copy of settings.yaml among its resources.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - ../../helm/kubernetes-vault/files/injection
  - rbac.yaml
# The doctor then fails while the policy is not in effect.
patches:
  - target: { kind: Deployment, name: kubernetes-vault }
    patch: |-
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: { name: KUBERNETES_VAULT_INJECTION, value: 'true' }
# Each setting goes into all policies.
replacements:
  - source: { name: kubernetes-vault-injection, fieldPath: data.watched }
    targets:
      - { select: { kind: MutatingAdmissionPolicy, name: kubernetes-vault }, fieldPaths: ['spec.matchConditions.[name=watched].expression'] }
      - { select: { kind: ValidatingAdmissionPolicy, name: kubernetes-vault }, fieldPaths: ['spec.matchConditions.[name=watched].expression'] }
      - { select: { kind: ValidatingAdmissionPolicy, name: kubernetes-vault-errors }, fieldPaths: ['spec.matchConditions.[name=watched-workload].expression'] }
  - source: { name: kubernetes-vault-injection, fieldPath: data.image }
    targets:
      - { select: { kind: MutatingAdmissionPolicy, name: kubernetes-vault }, fieldPaths: ['spec.variables.[name=^image$].expression'] }
      - { select: { kind: ValidatingAdmissionPolicy, name: kubernetes-vault }, fieldPaths: ['spec.variables.[name=^image$].expression'] }
      - { select: { kind: ValidatingAdmissionPolicy, name: kubernetes-vault-errors }, fieldPaths: ['spec.variables.[name=^image$].expression'] }
  - source: { name: kubernetes-vault-injection, fieldPath: data.env }
    targets:
      - { select: { kind: MutatingAdmissionPolicy, name: kubernetes-vault }, fieldPaths: ['spec.variables.[name=^env$].expression'] }
      - { select: { kind: ValidatingAdmissionPolicy, name: kubernetes-vault }, fieldPaths: ['spec.variables.[name=^env$].expression'] }
      - { select: { kind: ValidatingAdmissionPolicy, name: kubernetes-vault-errors }, fieldPaths: ['spec.variables.[name=^env$].expression'] }
  - source: { name: kubernetes-vault-injection, fieldPath: data.roleIds }
    targets:
      - { select: { kind: MutatingAdmissionPolicy, name: kubernetes-vault }, fieldPaths: ['spec.variables.[name=^roleIds$].expression'] }
      - { select: { kind: ValidatingAdmissionPolicy, name: kubernetes-vault }, fieldPaths: ['spec.variables.[name=^roleIds$].expression'] }
      - { select: { kind: ValidatingAdmissionPolicy, name: kubernetes-vault-errors }, fieldPaths: ['spec.variables.[name=^roleIds$].expression'] }
  - source: { name: kubernetes-vault-injection, fieldPath: data.caConfigMap }
    targets:
      - { select: { kind: MutatingAdmissionPolicy, name: kubernetes-vault }, fieldPaths: ['spec.variables.[name=^caConfigMap$].expression'] }
      - { select: { kind: ValidatingAdmissionPolicy, name: kubernetes-vault }, fieldPaths: ['spec.variables.[name=^caConfigMap$].expression'] }
      - { select: { kind: ValidatingAdmissionPolicy, name: kubernetes-vault-errors }, fieldPaths: ['spec.variables.[name=^caConfigMap$].expression'] }
  - source: { name: kubernetes-vault-injection, fieldPath: data.renew }
    targets:
      - { select: { kind: MutatingAdmissionPolicy, name: kubernetes-vault }, fieldPaths: ['spec.variables.[name=^renew$].expression'] }
      - { select: { kind: ValidatingAdmissionPolicy, name: kubernetes-vault }, fieldPaths: ['spec.variables.[name=^renew$].expression'] }
      - { select: { kind: ValidatingAdmissionPolicy, name: kubernetes-vault-errors }, fieldPaths: ['spec.variables.[name=^renew$].expression'] }
