# Lets the controllers start rollouts of Argo Rollouts too: docs/how-to/rollouts.md#argo-rollouts. List it after the component rollouts.
# kubectl goes on after an error, and would grant the right even if its guard is refused. So apply the guard first:
#   kubectl apply -k overlay -l app.kubernetes.io/component=rollouts-guard && kubectl apply -k overlay
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - ../../helm/kubernetes-vault/files/argo-rollouts
patches:
  - target:
      kind: (Cluster)?Role
      name: kubernetes-vault-pods
    patch: |
      - op: add
        path: /rules/-
        value: { apiGroups: [argoproj.io], resources: [rollouts], verbs: [get, patch] }
