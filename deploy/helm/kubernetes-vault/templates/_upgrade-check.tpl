{{- /*
The images that this upgrade changes, as a list in JSON. Each has `role`, `image`, and `skipped`, which is empty or says why
a pod in the release's namespace may be unable to pull an image that works. docs/adr/0012-deployment.md has the reasons.
*/ -}}
{{- define "kubernetes-vault.upgradeCheck" -}}
{{- $changed := list -}}
{{- if and .Values.upgradeCheck.enabled .Release.IsUpgrade (include "kubernetes-vault.hasControllers" .) -}}
{{- /* Without a cluster, as in `helm template` and Argo CD, lookup finds nothing. */ -}}
{{- with lookup "apps/v1" "Deployment" .Release.Namespace (include "kubernetes-vault.fullname" .) -}}
{{- $installed := .spec.template.spec -}}
{{- $installedImages := list -}}
{{- range $installed.containers }}{{ $installedImages = append $installedImages .image }}{{ end -}}
{{- $skipped := include "kubernetes-vault.upgradeCheck.awaitedSecret" (list $ $installed) -}}

{{- $image := include "kubernetes-vault.image" (list $ $.Values.image) -}}
{{- if not (has $image $installedImages) -}}
{{- $changed = append $changed (dict "role" "controller" "image" $image "skipped" $skipped) -}}
{{- end -}}

{{- $initImage := include "kubernetes-vault.image" (list $ $.Values.initImage) -}}
{{- if and (include "kubernetes-vault.injection.isUsed" $) (ne (toRawJson $initImage) (include "kubernetes-vault.upgradeCheck.injectedImage" $)) -}}
{{- /* The whole path counts, because a registry can have separate credentials for each project. */ -}}
{{- if ne (dir $initImage) (dir $image) -}}
{{- $skipped = "the controllers' image has another registry or path, which may require other pull secrets" -}}
{{- end -}}
{{- $changed = append $changed (dict "role" "init" "image" $initImage "skipped" $skipped) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- toJson $changed -}}
{{- end -}}

{{- /* The init image of the installed policy, which is stored for `inject` or in effect, as a CEL string. Empty without a policy. */ -}}
{{- define "kubernetes-vault.upgradeCheck.injectedImage" -}}
{{- $name := include "kubernetes-vault.injection.name" . -}}
{{- $stored := lookup "admissionregistration.k8s.io/v1" "ValidatingAdmissionPolicy" "" (print $name "-inject-own-annotations") -}}
{{- $spec := dig "metadata" "annotations" "pod.boostport.com/vault-stored-policy" "{}" $stored | fromJson -}}
{{- $api := include "kubernetes-vault.policyApi" . -}}
{{- if and $api (not $spec) -}}
{{- $spec = lookup (print "admissionregistration.k8s.io/" $api) "MutatingAdmissionPolicy" "" $name | dig "spec" dict -}}
{{- end -}}
{{- range $spec.variables }}{{ if eq .name "image" }}{{ .expression }}{{ end }}{{ end -}}
{{- end -}}

{{- /* Not empty if a parent chart may create a pull secret in this upgrade, after the hooks: (list $ installedPodSpec). */ -}}
{{- define "kubernetes-vault.upgradeCheck.awaitedSecret" -}}
{{- $root := first . -}}
{{- $known := (last .).imagePullSecrets | default list -}}
{{- $reason := "" -}}
{{- if not $root.Chart.IsRoot -}}
{{- range include "kubernetes-vault.pullSecrets" (list $root $root.Values.imagePullSecrets) | fromJsonArray -}}
{{- if not (has . $known) -}}
{{- if not (lookup "v1" "Secret" $root.Release.Namespace .name) -}}
{{- $reason = printf "the pull secret %s did not exist before the upgrade" .name -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- $reason -}}
{{- end -}}
