# Kubernetes fills a Secret of the first type with the token of any service account in its namespace, and one of the second
# type lets a machine join as a node. Without this policy, the right to write Secrets would be enough to take over the cluster.
# The sync wave lets Argo CD apply it before the right.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: kubernetes-vault-real-secrets
  labels:
    app.kubernetes.io/component: real-secrets-guard
  annotations:
    argocd.argoproj.io/sync-wave: '-1'
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - { apiGroups: [''], apiVersions: ['*'], operations: [CREATE, UPDATE], resources: [secrets], scope: '*' }
  matchConditions:
    # The chart puts the writer's service account here.
    - name: the-writer
      expression: 'true'
  validations:
    - expression: "!(object.type in ['kubernetes.io/service-account-token', 'bootstrap.kubernetes.io/token'])"
      message: the writer of kubernetes-vault may not write a service account's token or a bootstrap token
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: kubernetes-vault-real-secrets
  labels:
    app.kubernetes.io/component: real-secrets-guard
  annotations:
    argocd.argoproj.io/sync-wave: '-1'
spec:
  policyName: kubernetes-vault-real-secrets
  validationActions: [Deny]
