{{- /* What the cluster's version of Kubernetes allows: docs/how-to/older-clusters.md. */ -}}

{{- /*
The best API version in which the cluster takes our MutatingAdmissionPolicies, or nothing. 1.34 can serve v1beta1 too, but
lacks functions of CEL that they use. Argo CD passes the cluster's kinds to Helm, and `helm template` takes them with --api-versions.
*/ -}}
{{- define "kubernetes-vault.policyApi" -}}
{{- if .Capabilities.APIVersions.Has "admissionregistration.k8s.io/v1/MutatingAdmissionPolicy" -}}
v1
{{- else if and (.Capabilities.APIVersions.Has "admissionregistration.k8s.io/v1beta1/MutatingAdmissionPolicy") (not (include "kubernetes-vault.isBefore" (list . "1.35"))) -}}
v1beta1
{{- end -}}
{{- end -}}

{{- /* "yes" if the cluster is known to be older than a version: (list $ "1.35"). */ -}}
{{- define "kubernetes-vault.isBefore" -}}
{{- $root := first . -}}
{{- if and (include "kubernetes-vault.knowsCluster" $root) (semverCompare (printf "<%s.0-0" (last .)) $root.Capabilities.KubeVersion.Version) }}yes{{ end -}}
{{- end -}}

{{- define "kubernetes-vault.problems.versions" -}}
{{- $problems := list -}}
{{- $version := .Capabilities.KubeVersion.Version -}}
{{- $injection := .Values.injection -}}
{{- $api := include "kubernetes-vault.policyApi" . -}}
{{- /* The list of --api-versions may be incomplete, so a missing kind counts only in an old version, or beside another of its group. */ -}}
{{- $knowsGroup := .Capabilities.APIVersions.Has "admissionregistration.k8s.io/v1/MutatingWebhookConfiguration" -}}
{{- $lacksPolicies := and (not $api) (or $knowsGroup (include "kubernetes-vault.isBefore" (list . "1.36"))) -}}
{{- if and (include "kubernetes-vault.injection.isUsed" .) (include "kubernetes-vault.isBefore" (list . "1.30")) -}}
{{- $problems = append $problems (printf "injection: enabled needs Kubernetes 1.36 and manual 1.30, and this cluster has %s; turn both off, and give kubernetes-vault inject the policies in a file: docs/how-to/older-clusters.md#take-the-policies-from-a-file" $version) -}}
{{- else if and $injection.enabled $lacksPolicies -}}
{{- $problems = append $problems (printf "injection.enabled: needs Kubernetes 1.36, or 1.35 with the beta API of the mutating admission policies, and this cluster (%s) is neither; set injection.enabled=false and injection.manual=true, and pass each app through kubernetes-vault inject: docs/how-to/older-clusters.md" $version) -}}
{{- else if and $injection.enabled .Release.IsUpgrade (not (.Capabilities.APIVersions.Has "admissionregistration.k8s.io/v1beta1/MutatingAdmissionPolicy")) -}}
{{- if eq (include "kubernetes-vault.installedPolicyApi" .) "v1beta1" -}}
{{- $problems = append $problems (printf "injection.enabled: the release has its policies as v1beta1, which this cluster (%s) no longer serves, so Helm cannot upgrade it. The policies still work. Keep your values, delete the release's history with `kubectl -n %s delete secret -l owner=helm,name=%s`, and run helm upgrade --install (with Helm 3, add --force), which takes the objects over: docs/how-to/older-clusters.md#switch-to-the-admission-policies-of-kubernetes-136" $version .Release.Namespace .Release.Name) -}}
{{- end -}}
{{- end -}}
{{- toJson $problems -}}
{{- end -}}

{{- /* The version in which Helm has last written the policies. It is noted only once they have been v1beta1. */ -}}
{{- define "kubernetes-vault.installedPolicyApi" -}}
{{- with include "kubernetes-vault.policyApi" . -}}
{{- $policy := lookup (printf "admissionregistration.k8s.io/%s" .) "MutatingAdmissionPolicy" "" (include "kubernetes-vault.injection.name" $) -}}
{{- dig "metadata" "annotations" "pod.boostport.com/vault-policy-api" "" $policy -}}
{{- end -}}
{{- end -}}

{{- /* The lines of NOTES.txt about what is different in this cluster. */ -}}
{{- define "kubernetes-vault.versionNotes" -}}
{{- $injection := .Values.injection -}}
{{- if and $injection.manual (not $injection.enabled) }}

!! injection.manual: an app gets its secrets only if you deploy it with
     kubernetes-vault inject -f app.yaml | kubectl apply -f -
{{- if include "kubernetes-vault.policyApi" . }}
   This cluster serves the admission policies, so injection.enabled=true would spare you that.
{{- end }}
{{- end }}
{{- if and $injection.enabled (eq (include "kubernetes-vault.policyApi" .) "v1beta1") }}

!! The admission policies are v1beta1. Keep that API on until you have run helm upgrade on Kubernetes 1.36:
   docs/how-to/older-clusters.md#switch-to-the-admission-policies-of-kubernetes-136
{{- end }}
{{- if and (include "kubernetes-vault.injection.isUsed" .) (include "kubernetes-vault.isBefore" (list . "1.35")) }}

!! Variables from Vault (vault-env, or a secretKeyRef to from-vault.NAME) need Kubernetes 1.35, and this cluster has
   {{ .Capabilities.KubeVersion.Version }}. Ask for files, with vault-secrets or a secret volume.
{{- end }}
{{- end -}}
