{{- $account := include "vault-secrets.name" . -}}
{{- $name := printf "%s.%s" $account .Release.Namespace -}}
{{- if include "vault-secrets.hasGuard" . -}}
# Kubernetes fills a Secret of this type with the token of any service account in its namespace. So without this policy, the
# right to create one Secret in kube-system would be enough to take over the cluster.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name | quote }}
  labels:
    {{- include "vault-secrets.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - { apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [secrets], scope: '*' }
  matchConditions:
    - name: writer
      expression: request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:{{ $account }}'
  validations:
    - expression: object.type != 'kubernetes.io/service-account-token'
      message: the writer of vault-secrets may not create a service account's token
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name | quote }}
  labels:
    {{- include "vault-secrets.labels" . | nindent 4 }}
spec:
  policyName: {{ $name | quote }}
  validationActions: [Deny]
{{- end }}
