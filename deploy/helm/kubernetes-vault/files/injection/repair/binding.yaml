apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  # The chart, and kustomization.yaml in this folder, replace the name and remove the namespace.
  name: kubernetes-vault
  namespace: repair
  labels:
    app: kubernetes-vault
spec:
  policyName: kubernetes-vault-repair
