# Keeps the Secrets that have the label secret.boostport.com/keep while they move from an operator to a writer:
# docs/how-to/from-external-secrets.md. It leaves all other Secrets alone, and never changes a Secret's data.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  name: keep-secrets.boostport.com
spec:
  matchConstraints:
    resourceRules:
      - { apiGroups: [''], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [secrets] }
    objectSelector:
      matchExpressions: [{ key: secret.boostport.com/keep, operator: Exists }]
  failurePolicy: Fail
  reinvocationPolicy: IfNeeded
  mutations:
    # Kubernetes deletes a Secret along with its owner, and External Secrets names itself as the owner at every refresh.
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          has(object.metadata.ownerReferences) ? [JSONPatch{op: 'remove', path: '/metadata/ownerReferences'}] : []
    # If an ExternalSecret is given another target, the operator finds the former one by this label, and deletes it.
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          object.metadata.?labels['reconcile.external-secrets.io/created-by'].hasValue()
            ? [JSONPatch{op: 'remove', path: '/metadata/labels/reconcile.external-secrets.io~1created-by'}] : []
    # A Secret can inherit Argo CD's tracking label from its ExternalSecret. Without an owner, it would then be pruned.
    - patchType: ApplyConfiguration
      applyConfiguration:
        expression: >-
          Object{metadata: Object.metadata{annotations: {
            'argocd.argoproj.io/sync-options': 'Prune=false,Delete=false',
            'argocd.argoproj.io/compare-options': 'IgnoreExtraneous'}}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: keep-secrets.boostport.com
spec:
  policyName: keep-secrets.boostport.com
