{{- include "kubernetes-vault.fillValues" . -}}
{{- /*
Stores the policies for `kubernetes-vault inject`, each in an annotation of a ValidatingAdmissionPolicy that has no binding,
and so no effect. Only an administrator can create that kind, whereas a tenant could forge a ConfigMap, and so choose
the image that `inject` adds to other people's pods. An older API server also need not understand the text of an annotation.
*/ -}}
{{- if and .Values.injection.manual (not .Values.injection.enabled) -}}
{{- $files := dict "own-annotations" "policy" "warnings" "warnings" -}}
{{- if .Values.injection.agentAnnotations -}}
{{- $_ := set $files "agent-annotations" "agent-annotations/policy" -}}
{{- end -}}
{{- range $suffix, $file := $files }}
{{- $name := printf "%s-inject-%s" (include "kubernetes-vault.injection.name" $) $suffix }}
{{- $text := $.Files.Get (printf "files/injection/%s.yaml" $file) }}
{{- $policy := include "kubernetes-vault.injection.object" (list $ $text $name dict) | fromYaml }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name | quote }}
  labels:
    {{- include "kubernetes-vault.labels" $ | nindent 4 }}
  annotations:
    pod.boostport.com/vault-stored-policy: {{ toRawJson $policy.spec | quote }}
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - { apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [pods], scope: '*' }
  validations:
    - expression: 'true'
{{- end }}
{{- range list "policy" "binding" }}
{{- $text := $.Files.Get (printf "files/injection/not-injected/%s.yaml" .) }}
---
{{ include "kubernetes-vault.injection.object" (list $ $text (printf "%s-errors" (include "kubernetes-vault.injection.name" $)) dict) }}
{{- end }}
{{- end }}
