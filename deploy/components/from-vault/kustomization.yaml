# Serves the Secrets from-vault.NAME from Vault: docs/how-to/charts.md. Your overlay lists it after the component
# injection, and a copy of settings.yaml, under another name, among its resources.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
replacements:
  - source: { name: kubernetes-vault-from-vault, fieldPath: data.fromVault }
    targets:
      - select: { kind: MutatingAdmissionPolicy, name: kubernetes-vault }
        reject: [{ name: kubernetes-vault-agent-annotations }]
        fieldPaths: ['spec.variables.[name=^fromVault$].expression']
      - { select: { kind: ValidatingAdmissionPolicy, name: kubernetes-vault }, fieldPaths: ['spec.variables.[name=^fromVault$].expression'] }
      - { select: { kind: ValidatingAdmissionPolicy, name: kubernetes-vault-errors }, fieldPaths: ['spec.variables.[name=^fromVault$].expression'] }
