{{- /* What the cluster's version of Kubernetes allows: docs/guide/older-clusters.md. */ -}}

{{- /*
The best version in which the cluster serves MutatingAdmissionPolicies, or nothing. Argo CD passes the cluster's kinds
to Helm, and `helm template` takes them with --api-versions.
*/ -}}
{{- define "kubernetes-vault.policyApi" -}}
{{- if .Capabilities.APIVersions.Has "admissionregistration.k8s.io/v1/MutatingAdmissionPolicy" -}}
v1
{{- else if .Capabilities.APIVersions.Has "admissionregistration.k8s.io/v1beta1/MutatingAdmissionPolicy" -}}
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
{{- $injection := .Values.injection | default dict -}}
{{- $lacksPolicies := and (include "kubernetes-vault.knowsCluster" .) (not (include "kubernetes-vault.policyApi" .)) -}}
{{- if and (include "kubernetes-vault.injection.isUsed" .) (include "kubernetes-vault.isBefore" (list . "1.30")) -}}
{{- $problems = append $problems (printf "injection: enabled needs Kubernetes 1.36 and manual 1.30, and this cluster has %s; turn both off, and give kubernetes-vault inject the policies in a file: docs/guide/older-clusters.md#without-access-to-the-cluster" $version) -}}
{{- else if and $injection.enabled $lacksPolicies -}}
{{- $problems = append $problems (printf "injection.enabled: needs the mutating admission policies of Kubernetes 1.36, and this cluster (%s) does not serve them; set injection.enabled=false and injection.manual=true, and pass each app through kubernetes-vault inject: docs/guide/older-clusters.md" $version) -}}
{{- end -}}
{{- toJson $problems -}}
{{- end -}}
