{{- /* The settings of the policies in files/injection: a CEL expression for each name. */ -}}
{{- define "kubernetes-vault.injection.settings" -}}
{{- $injection := .Values.injection -}}
{{- $pem := include "kubernetes-vault.injection.pem" . -}}
{{- $roleIds := list -}}
{{- range .Values.authorization.rules -}}
{{- $namespaces := include "kubernetes-vault.injection.regex" (list .namespaces "^(?:%s)$") -}}
{{- range $approle, $roleId := .roleIds -}}
{{- $roleIds = append $roleIds (dict "approle" (lower $approle) "namespaces" $namespaces "roleId" $roleId) -}}
{{- end -}}
{{- end -}}
{{- $watched := include "kubernetes-vault.injection.regex" (list .Values.watchNamespace (ternary "(?i:%s)" "(?:%s)" (toString .Values.watchNamespace | regexMatch "[A-Z]"))) -}}
{{- $isWatched := printf "request.namespace.matches(%s)" (toRawJson $watched) -}}
{{- $resources := dict -}}
{{- range $kind, $sizes := $injection.resources -}}
{{- $_ := set $resources $kind (include "kubernetes-vault.injection.texts" $sizes | fromJson) -}}
{{- end -}}
{{- $login := $injection.login -}}
{{- $roles := .Values.namespaceRoles -}}
{{- $rolesForPods := pick $roles "mount" "loginMount" "audience" "folder" -}}
{{- with include "kubernetes-vault.reversePort" . -}}
{{- $_ := printf "%s.%s.svc:%s" (include "kubernetes-vault.fullname" $) $.Release.Namespace . | set $rolesForPods "controllers" -}}
{{- end -}}
{{- $groups := list -}}
{{- range $group := $roles.groups -}}
{{- range include "kubernetes-vault.injection.names" (list .namespaces) | fromJsonArray -}}
{{- $groups = append $groups (dict "namespace" . "name" (toString $group.name) "folder" (trimAll "/" $group.folder)) -}}
{{- end -}}
{{- end -}}
{{- $accounts := list -}}
{{- range $grant := $roles.grants -}}
{{- range $account := include "kubernetes-vault.injection.names" (list .serviceAccounts) | fromJsonArray -}}
{{- range include "kubernetes-vault.injection.names" (list $grant.namespaces) | fromJsonArray -}}
{{- $accounts = append $accounts (printf "sa_%s_%s" . $account) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- $layout := default "secret/apps" $roles.folder | trimAll "/" -}}
{{- if not (contains "{namespace}" $layout) }}{{ $layout = printf "%s/{namespace}" $layout }}{{ end -}}
{{- /* An empty setting leaves the default in the policy. */ -}}
{{- dict
  "watched" $isWatched
  "watched-workload" $isWatched
  "image" (include "kubernetes-vault.image" (list . .Values.initImage) | toRawJson)
  "env" (include "kubernetes-vault.injection.env" .)
  "roleIds" (toRawJson $roleIds)
  "agentAnnotations" (toRawJson $injection.agentAnnotations)
  "renew" (toRawJson $injection.renew)
  "caConfigMap" (ternary (default .Values.vault.ca.existingConfigMap $injection.ca.configMap) "" (empty $pem) | toRawJson)
  "caKey" (toRawJson .Values.vault.ca.key)
  "clientCertificateSecret" (toRawJson $injection.clientCertificateSecret)
  "resources" (toRawJson $resources)
  "matchingLimits" (and $injection.matchingLimits (include "kubernetes-vault.injection.texts" $injection.matchingLimits))
  "minRefresh" (and $injection.minRefresh (toRawJson $injection.minRefresh))
  "login" (and $login.mount (dict "mount" $login.mount "audience" $login.audience "type" $login.type | toRawJson))
  "namespaceRoles" (and $roles.enabled (toRawJson $rolesForPods))
  "groups" (and $roles.enabled (toRawJson $groups))
  "serviceAccounts" (and $roles.enabled (uniq $accounts | toRawJson))
  "fromVault" (and $injection.fromVault (toRawJson $layout) | default "")
  "kvEngines" (toRawJson $injection.kvEngines)
  "mesh" (toRawJson $injection.mesh)
  "meshOptions" (include "kubernetes-vault.injection.texts" $injection.meshOptions)
  "imagePullSecrets" (include "kubernetes-vault.pullSecrets" (list . $injection.imagePullSecrets))
  "isOpenShift" (ternary "true" "" (.Capabilities.APIVersions.Has "security.openshift.io/v1"))
  "derivesPodLimits" (and (include "kubernetes-vault.isBefore" (list . "1.37")) "false")
  "rollouts" (toRawJson .Values.rollouts.enabled)
  "healing" (toRawJson .Values.healing.enabled)
  "controllersNamespace" (toRawJson .Release.Namespace)
  "securityContext" (include "kubernetes-vault.injection.cel" (list $injection.securityContext))
  | toJson -}}
{{- end -}}

{{- /* The variables that the policy gives the init container, as JSON. */ -}}
{{- define "kubernetes-vault.injection.env" -}}
{{- $vault := .Values.config.vault | default dict -}}
{{- $env := dict -}}
{{- range $name, $value := merge (deepCopy .Values.injection.env) (dict
  "VAULT_ADDR" .Values.vault.addr
  "VAULT_NAMESPACE" $vault.namespace
  "VAULT_APPROLE_MOUNT" $vault.appRoleMount
  "VAULT_TLS_SERVER_NAME" .Values.vault.tlsServerName
  "VAULT_CACERT_BYTES" (include "kubernetes-vault.injection.pem" .)) -}}
{{- with include "kubernetes-vault.injection.text" (list $value) }}{{ $_ := set $env $name . }}{{ end -}}
{{- end -}}
{{- toRawJson $env -}}
{{- end -}}

{{- /* The CA certificates that the policy writes into pods, if any. */ -}}
{{- define "kubernetes-vault.injection.pem" -}}
{{- $ca := .Values.injection.ca -}}
{{- $ca.pem | default (ternary .Values.vault.ca.pem "" (empty $ca.configMap)) | default "" -}}
{{- end -}}

{{- /* A value as text: (list value). Unlike `toString`, `toJson` writes a long number without an exponent. */ -}}
{{- define "kubernetes-vault.injection.text" -}}
{{- $value := first . -}}
{{- if kindIs "string" $value }}{{ $value }}{{ else if not (kindIs "invalid" $value) }}{{ toJson $value }}{{ end -}}
{{- end -}}

{{- /* A list of names as JSON: (list value). As in the controllers' configuration, the value can also be one text with commas. */ -}}
{{- define "kubernetes-vault.injection.names" -}}
{{- $names := list -}}
{{- range kindIs "slice" (first .) | ternary (first .) . -}}
{{- $names = include "kubernetes-vault.injection.text" (list .) | nospace | splitList "," | compact | concat $names -}}
{{- end -}}
{{- toRawJson $names -}}
{{- end -}}

{{- /* A map as JSON, with texts as values: a quantity can also be a number. */ -}}
{{- define "kubernetes-vault.injection.texts" -}}
{{- $texts := dict -}}
{{- range $name, $value := . }}{{ $_ := set $texts $name (include "kubernetes-vault.injection.text" (list $value)) }}{{ end -}}
{{- toRawJson $texts -}}
{{- end -}}

{{- /* A policy or a binding from files/injection, with its name and the settings: (list $ text name labels). */ -}}
{{- define "kubernetes-vault.injection.object" -}}
{{- $root := index . 0 -}}
{{- $object := index . 1 | fromYaml -}}
{{- $name := index . 2 -}}
{{- $labels := include "kubernetes-vault.labelsWith" (list $root (index . 3)) | fromYaml -}}
{{- if $object.spec.policyName -}}
{{- $_ := set $object.spec "policyName" $name -}}
{{- else -}}
{{- $settings := include "kubernetes-vault.injection.settings" $root | fromJson -}}
{{- range concat $object.spec.variables $object.spec.matchConditions -}}
{{- $_ := set . "expression" (get $settings .name | default .expression) -}}
{{- end -}}
{{- range $skipped := $object.spec.matchConstraints.namespaceSelector.matchExpressions -}}
{{- $_ := set $skipped "values" (append (without $skipped.values "kubernetes-vault") $root.Release.Namespace | uniq) -}}
{{- end -}}
{{- end -}}
{{- $metadata := dict "name" $name "labels" $labels -}}
{{- $api := include "kubernetes-vault.policyApi" $root | default "v1" -}}
{{- if hasPrefix "Mutating" $object.kind -}}
{{- $_ := set $object "apiVersion" (printf "admissionregistration.k8s.io/%s" $api) -}}
{{- end -}}
{{- if and (eq $object.kind "MutatingAdmissionPolicy") $root.Values.injection.enabled -}}
{{- /* Helm 3 leaves an annotation in place when it takes an object over, so the note has to be overwritten. */ -}}
{{- if or (eq $api "v1beta1") (include "kubernetes-vault.installedPolicyApi" $root) -}}
{{- $_ := set $metadata "annotations" (dict "pod.boostport.com/vault-policy-api" $api) -}}
{{- end -}}
{{- end -}}
{{- set $object "metadata" $metadata | toYaml -}}
{{- end -}}

{{- /* "yes" if the API server or `kubernetes-vault inject` applies the policies. */ -}}
{{- define "kubernetes-vault.injection.isUsed" -}}
{{- if or .Values.injection.enabled .Values.injection.manual }}yes{{ end -}}
{{- end -}}

{{- /* The policies are cluster-wide, and their name is in every warning, so it is as short as it can be unique. */ -}}
{{- define "kubernetes-vault.injection.name" -}}
{{- list (include "kubernetes-vault.fullname" .) .Release.Namespace | uniq | join "." -}}
{{- end -}}

{{- /* One regular expression for names, globs and ~REGEX, as the controllers read them: (list patterns regexFormat). */ -}}
{{- define "kubernetes-vault.injection.regex" -}}
{{- $patterns := first . -}}
{{- if not (kindIs "slice" $patterns) -}}
{{- $text := include "kubernetes-vault.injection.text" (list $patterns) | trim -}}
{{- $patterns = ternary (list $text) (splitList "," $text) (hasPrefix "~" $text) -}}
{{- end -}}
{{- $regexes := list -}}
{{- range $patterns -}}
{{- $pattern := include "kubernetes-vault.injection.text" (list .) | trim -}}
{{- if hasPrefix "~" $pattern -}}
{{- $regexes = append $regexes (printf (last $) (trimPrefix "~" $pattern | trimPrefix "(?i)")) -}}
{{- else -}}
{{- $regexes = append $regexes (lower $pattern | replace "?" "." | replace "*" ".*" | printf "^%s$") -}}
{{- end -}}
{{- end -}}
{{- join "|" $regexes -}}
{{- end -}}

{{- /* A value in CEL, which is JSON with dyn() around the values of maps: (list value). */ -}}
{{- define "kubernetes-vault.injection.cel" -}}
{{- $value := first . -}}
{{- if kindIs "map" $value -}}
{{- $entries := list -}}
{{- range $key, $one := $value -}}
{{- $entries = append $entries (printf "%q: dyn(%s)" $key (include "kubernetes-vault.injection.cel" (list $one))) -}}
{{- end -}}
{{- printf "{%s}" (join ", " $entries) -}}
{{- else -}}
{{- toRawJson $value -}}
{{- end -}}
{{- end -}}

{{- /* Settings of the controllers that the pods cannot share. */ -}}
{{- define "kubernetes-vault.problems.injection" -}}
{{- $problems := list -}}
{{- if include "kubernetes-vault.injection.isUsed" . -}}
{{- $injection := .Values.injection -}}
{{- $vault := .Values.config.vault | default dict -}}
{{- $tls := $vault.tls | default dict -}}
{{- if has (include "kubernetes-vault.watchedNamespace" .) (list "kube-system" .Release.Namespace) -}}
{{- $problems = append $problems "injection.enabled: pods in kube-system and in the namespace of the release are never changed, and watchNamespace names no other; install the release in a namespace of its own" -}}
{{- end -}}
{{- if and (or .Values.vault.ca.existingSecret $tls.caCert $tls.vaultCABackends) (not (or $injection.ca.pem $injection.ca.configMap)) -}}
{{- $problems = append $problems "injection.ca: the pods need Vault's CA, too; use --set-file injection.ca.pem=ca.crt, or set injection.ca.configMap" -}}
{{- end -}}
{{- if and $injection.ca.pem $injection.ca.configMap -}}
{{- $problems = append $problems "injection.ca: set either pem or configMap" -}}
{{- end -}}
{{- range $name, $value := dict "VAULT_ADDR" .Values.vault.addr "VAULT_NAMESPACE" $vault.namespace "VAULT_APPROLE_MOUNT" $vault.appRoleMount "VAULT_TLS_SERVER_NAME" .Values.vault.tlsServerName -}}
{{- if and (contains "$" (toString $value)) (not (get $injection.env $name)) -}}
{{- $problems = append $problems (printf "injection.env.%s: is required, because the pods do not have the variable in %s" $name $value) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- toJson $problems -}}
{{- end -}}
