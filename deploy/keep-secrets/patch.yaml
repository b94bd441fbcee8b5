# For `kubectl patch --type merge`: protects a Secret at once. policy.yaml has the reasons, and keeps the operator from undoing it.
metadata:
  ownerReferences: null
  labels:
    secret.boostport.com/keep: 'true'
    reconcile.external-secrets.io/created-by: null
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    argocd.argoproj.io/compare-options: IgnoreExtraneous
