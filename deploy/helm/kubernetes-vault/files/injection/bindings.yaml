apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: kubernetes-vault
  labels:
    app: kubernetes-vault
spec:
  policyName: kubernetes-vault
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: kubernetes-vault
  labels:
    app: kubernetes-vault
spec:
  policyName: kubernetes-vault
  validationActions: [Warn]
