apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  # The chart, and kustomization.yaml in this folder, replace the name and remove the namespace.
  name: kubernetes-vault
  namespace: errors
  labels:
    app: kubernetes-vault
spec:
  policyName: kubernetes-vault-errors
  validationActions: [Deny]
