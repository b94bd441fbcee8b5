# Lets the controllers start rollouts and record their versions, in the namespaces whose pods they watch (Kubernetes 1.33 or later):
# docs/how-to/rollouts.md. List it after watch-by-regex, and set rollouts.enabled in the configuration.
# kubectl goes on after an error, and would grant the right even if its guard is refused. So apply the guard first:
#   kubectl apply -k overlay -l app.kubernetes.io/component=rollouts-guard && kubectl apply -k overlay
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - ../../helm/kubernetes-vault/files/rollouts
patches:
  - target:
      kind: (Cluster)?Role
      name: kubernetes-vault-pods
    patch: |
      - op: add
        path: /rules/-
        value: { apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list] }
      - op: add
        path: /rules/-
        value: { apiGroups: [''], resources: [resourcequotas], verbs: [list] }
      - op: add
        path: /rules/-
        value: { apiGroups: [apps], resources: [deployments, statefulsets, daemonsets], verbs: [get, patch] }
      - op: add
        path: /rules/-
        value: { apiGroups: [""], resources: [configmaps], resourceNames: [kubernetes-vault-versions], verbs: [list, create, patch] }
