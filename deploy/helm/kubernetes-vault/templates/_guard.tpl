{{- /*
A feature's roles for the controllers, with the guard that limits them: (list $ feature roles). `roles` maps the suffix of each role's name to
its rules. docs/adr/0027-rollouts.md explains the order and the hooks.
*/ -}}
{{- define "kubernetes-vault.guardedRight" -}}
{{- $controllers := list (include "kubernetes-vault.serviceAccountName" (first .)) (include "kubernetes-vault.watchedNamespace" (first .)) -}}
{{- include "kubernetes-vault.guardedRightOf" (concat . $controllers) -}}
{{- end -}}

{{- /* The same for any service account of the release: (list $ feature roles account namespace). An empty namespace means all. */ -}}
{{- define "kubernetes-vault.guardedRightOf" -}}
{{- $root := index . 0 -}}
{{- $feature := index . 1 -}}
{{- $account := index . 3 -}}
{{- $namespace := index . 4 -}}
{{- /* Each service account gets objects of its own, so that a guard never moves away from an account that has the right. */ -}}
{{- $fullname := include "kubernetes-vault.fullname" $root -}}
{{- $name := list $fullname $account | uniq | join "." -}}
{{- $name = printf "%s%s-%s" $name (ternary "" (printf ".%s" $root.Release.Namespace) (eq $fullname $root.Release.Namespace)) $feature -}}
{{- $keep := dict "helm.sh/resource-policy" "keep" -}}
{{- /* An uninstall reads this annotation on the List, and an upgrade on the items. `helm lint` takes the latter for a mistake. */ -}}
{{- $guard := include "kubernetes-vault.guard" (list $root $feature $name "" (ternary dict $keep (include "kubernetes-vault.knowsCluster" $root | empty)) $account) | fromJsonArray -}}
{{- $role := ternary "ClusterRole" "Role" (empty $namespace) -}}
# Helm applies Lists after the known kinds, and in their order, so the guard comes before the bindings of the roles.
# Helm never deletes the guard, because it would do so even if the right could not be deleted.
apiVersion: v1
kind: List
metadata:
  name: {{ $name | quote }}
  annotations:
    {{- toYaml $keep | nindent 4 }}
items:
  {{- toYaml $guard | nindent 2 }}
{{- if $root.Values.rbac.create }}
{{- /* Each policy has a role of its own. A rule that an upgrade added to a bound role would hold before its policy exists. */ -}}
{{- range $suffix, $rules := index . 2 }}
{{- $roleName := print $name $suffix }}
{{- $metadata := dict "name" $roleName "labels" (include "kubernetes-vault.labels" $root | fromYaml) }}
{{- if $namespace }}{{ $_ := set $metadata "namespace" $namespace }}{{ end }}
---
apiVersion: v1
kind: List
metadata:
  name: {{ printf "%s-right" $roleName | quote }}
items:
  - apiVersion: rbac.authorization.k8s.io/v1
    kind: {{ $role }}Binding
    metadata:
      {{- toYaml $metadata | nindent 6 }}
    subjects:
      - kind: ServiceAccount
        name: {{ $account | quote }}
        namespace: {{ $root.Release.Namespace | quote }}
    roleRef:
      apiGroup: rbac.authorization.k8s.io
      kind: {{ $role }}
      name: {{ $roleName | quote }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $role }}
metadata:
  {{- toYaml $metadata | nindent 2 }}
rules:
  {{- toYaml $rules | nindent 2 }}
{{- end }}
{{- end }}

{{- /* Without a cluster, as in `helm template`, lookup returns no list. There are then no hooks, which kubectl would apply. */ -}}
{{- $found := dict -}}
{{- $hasCluster := false -}}
{{- range $object := $guard -}}
{{- $list := lookup $object.apiVersion $object.kind "" "" -}}
{{- $hasCluster = not (empty $list) -}}
{{- range $list.items }}{{ $_ := set $found (printf "%s/%s" $object.kind .metadata.name) true }}{{ end -}}
{{- end -}}
{{- $isGuarded := true -}}
{{- range $guard }}{{ $isGuarded = and $isGuarded (hasKey $found (printf "%s/%s" .kind .metadata.name)) }}{{ end -}}
{{- if $isGuarded -}}
{{- /* The copy has served. A hook is the only way to delete what a hook has created. */ -}}
{{- $hook := dict "helm.sh/hook" "post-install,post-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" -}}
{{- range include "kubernetes-vault.guard" (list $root $feature $name "-first" $hook $account) | fromJsonArray -}}
{{- if hasKey $found (printf "%s/%s" .kind .metadata.name) }}
---
{{ toYaml . }}
{{- end -}}
{{- end -}}
{{- else if $hasCluster -}}
{{- /* Helm goes on after it has failed to create an object, but stops after a hook. So a copy of the guard comes first. */ -}}
{{- range include "kubernetes-vault.guard" (list $root $feature $name "-first" (dict "helm.sh/hook" "pre-install,pre-upgrade") $account) | fromJsonArray -}}
{{- if not (hasKey $found (printf "%s/%s" .kind .metadata.name)) }}
---
{{ toYaml . }}
{{- end -}}
{{- end -}}
{{- end }}
{{- end -}}

{{- /*
The policies and bindings of files/FEATURE, for one service account: (list $ feature name suffix annotations account).
`name` replaces kubernetes-vault-FEATURE in each object's name, and `suffix` is appended.
*/ -}}
{{- define "kubernetes-vault.guard" -}}
{{- $root := index . 0 -}}
{{- $feature := index . 1 -}}
{{- $user := printf "system:serviceaccount:%s:%s" $root.Release.Namespace (index . 5) -}}
{{- $objects := list -}}
{{- range $root.Files.Get (printf "files/%s/guard.yaml" $feature) | splitList "\n---" -}}
{{- $object := fromYaml . -}}
{{- $name := print (index $ 2) (trimPrefix (print "kubernetes-vault-" $feature) $object.metadata.name) (index $ 3) -}}
{{- $labels := include "kubernetes-vault.labelsWith" (list $root (omit $object.metadata.labels "app")) | fromYaml -}}
{{- $metadata := dict "name" $name "labels" $labels "annotations" (merge dict (index $ 4) $object.metadata.annotations) -}}
{{- if eq $object.kind "ValidatingAdmissionPolicy" -}}
{{- $_ := set (first $object.spec.matchConditions) "expression" (printf "request.userInfo.username == %q" $user) -}}
{{- else -}}
{{- $_ := set $object.spec "policyName" $name -}}
{{- end -}}
{{- $objects = append $objects (set $object "metadata" $metadata) -}}
{{- end -}}
{{- toJson $objects -}}
{{- end -}}
