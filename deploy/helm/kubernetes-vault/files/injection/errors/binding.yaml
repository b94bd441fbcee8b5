apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: kubernetes-vault-errors
  labels:
    app: kubernetes-vault
spec:
  policyName: kubernetes-vault-errors
  validationActions: [Deny]
