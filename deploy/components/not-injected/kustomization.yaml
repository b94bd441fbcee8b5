# For a cluster that uses `kubernetes-vault inject` instead of the component injection: denies a workload that requests
# secrets, but wasn't injected. Your overlay lists its copy of ../injection/settings.yaml among its resources.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - ../../helm/kubernetes-vault/files/injection/not-injected
replacements:
  - source: { name: kubernetes-vault-injection, fieldPath: data.watched }
    targets:
      - { select: { kind: ValidatingAdmissionPolicy, name: kubernetes-vault-errors }, fieldPaths: ['spec.matchConditions.[name=watched-workload].expression'] }
