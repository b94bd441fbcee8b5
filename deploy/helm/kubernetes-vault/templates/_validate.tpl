{{- /* Checks that the schema cannot express. Reports all problems at once. */ -}}
{{- define "kubernetes-vault.validate" -}}
{{- $problems := concat
  (include "kubernetes-vault.problems.required" . | fromJsonArray)
  (include "kubernetes-vault.problems.twice" . | fromJsonArray)
  (include (include "kubernetes-vault.hasControllers" . | empty | ternary "kubernetes-vault.problems.alone" "kubernetes-vault.problems.token") . | fromJsonArray)
  (include "kubernetes-vault.problems.ca" . | fromJsonArray)
  (include "kubernetes-vault.problems.metrics" . | fromJsonArray)
  (include "kubernetes-vault.problems.monitoring" . | fromJsonArray)
  (include "kubernetes-vault.problems.cluster" . | fromJsonArray)
  (include "kubernetes-vault.problems.injection" . | fromJsonArray)
  (include "kubernetes-vault.problems.loginType" . | fromJsonArray)
  (include "kubernetes-vault.problems.versions" . | fromJsonArray)
  (include "kubernetes-vault.problems.rollouts" . | fromJsonArray)
  (include "kubernetes-vault.problems.writer" . | fromJsonArray)
  (include "kubernetes-vault.problems.patterns" . | fromJsonArray)
  (include "kubernetes-vault.problems.typed" . | fromJsonArray)
  (include "kubernetes-vault.problems.others" . | fromJsonArray)
-}}
{{- if $problems -}}
{{- $count := ternary "1 problem" (printf "%d problems" (len $problems)) (eq 1 (len $problems)) -}}
{{- fail (printf "\n\n%s with the values:\n  %s\n" $count (join "\n  " $problems)) -}}
{{- end -}}
{{- end -}}

{{- define "kubernetes-vault.problems.required" -}}
{{- $problems := list -}}
{{- if not .Values.vault.addr -}}
{{- $problems = append $problems "vault.addr: is required; write the address at which pods reach Vault, such as https://vault.vault:8200" -}}
{{- end -}}
{{- if not .Values.watchNamespace -}}
{{- $problems = append $problems "watchNamespace: is required; write the namespace whose pods are served, a list of them, or ~REGEX, such as ~^team-" -}}
{{- end -}}
{{- if not (or .Values.serviceAccount.create .Values.serviceAccount.name) -}}
{{- $problems = append $problems "serviceAccount.name: is required when serviceAccount.create is false" -}}
{{- end -}}
{{- toJson $problems -}}
{{- end -}}

{{- /* Keys of `config` that have their own value in the chart. */ -}}
{{- define "kubernetes-vault.problems.twice" -}}
{{- $problems := list -}}
{{- range $key, $instead := dict
  "vault.addr" "set vault.addr"
  "vault.tls.serverName" "set vault.tlsServerName"
  "kubernetes.watchNamespace" "set watchNamespace"
  "kubernetes.serviceNamespace" "it is the namespace of the release"
  "kubernetes.service" "it is the Service of the release, whose name fullnameOverride sets"
  "authorization" "set authorization.rules"
  "namespaceRoles" "set namespaceRoles"
  "rollouts" "set rollouts"
  "healing" "set healing"
  "realSecrets" "set realSecrets"
  "prometheus.port" "set metrics.port"
  "health.port" "set health.port"
  "status.port" "set status.port"
  "peerPort" "set peerPort"
  "tokens.keepAlive" "set tokens.keepAlive"
  "election" "set election"
  "cluster.keyFile" "set cluster.existingSecret"
  "cluster.gossipPort" "set cluster.gossipPort"
  "cluster.raftPort" "set cluster.raftPort"
-}}
{{- if include "kubernetes-vault.isSet" (list $.Values.config (splitList "." $key)) -}}
{{- $problems = append $problems (printf "config.%s: cannot be set here; %s" $key $instead) -}}
{{- end -}}
{{- end -}}
{{- toJson $problems -}}
{{- end -}}

{{- /* "yes" if the path is set: (list dict path). */ -}}
{{- define "kubernetes-vault.isSet" -}}
{{- $at := index . 0 -}}
{{- range index . 1 -}}
{{- if kindIs "map" $at -}}
{{- $at = index $at . -}}
{{- else -}}
{{- $at = "" -}}
{{- end -}}
{{- end -}}
{{- if not (or (kindIs "invalid" $at) (eq (toJson $at) "\"\"") (eq (toJson $at) "[]") (eq (toJson $at) "{}")) -}}
yes
{{- end -}}
{{- end -}}

{{- define "kubernetes-vault.problems.token" -}}
{{- $problems := list -}}
{{- $auth := .Values.vault.auth -}}
{{- $ways := list -}}
{{- if $auth.token.existingSecret -}}{{- $ways = append $ways "vault.auth.token" -}}{{- end -}}
{{- if or $auth.kubernetes.role $auth.kubernetes.audience -}}{{- $ways = append $ways "vault.auth.kubernetes" -}}{{- end -}}
{{- if or $auth.approle.roleId $auth.approle.existingSecret -}}{{- $ways = append $ways "vault.auth.approle" -}}{{- end -}}
{{- range list "vault.token" "vault.tokenFile" "vault.auth.kubernetes" "vault.auth.approle" -}}
{{- if include "kubernetes-vault.isSet" (list $.Values.config (splitList "." .)) -}}
{{- $ways = append $ways (printf "config.%s" .) -}}
{{- end -}}
{{- end -}}
{{- if not $ways -}}
{{- $problems = append $problems "vault.auth: no login is set; set one of vault.auth.token.existingSecret, vault.auth.kubernetes.role, and vault.auth.approle.roleId with existingSecret" -}}
{{- else if gt (len $ways) 1 -}}
{{- $problems = append $problems (printf "vault.auth: %s contradict each other; keep one" (join " and " $ways)) -}}
{{- end -}}
{{- if and $auth.kubernetes.audience (not $auth.kubernetes.role) -}}
{{- $problems = append $problems "vault.auth.kubernetes.role: is required with audience" -}}
{{- end -}}
{{- if and $auth.approle.roleId (not $auth.approle.existingSecret) -}}
{{- $problems = append $problems "vault.auth.approle.existingSecret: is required with roleId: the Secret that holds the secret_id" -}}
{{- end -}}
{{- if and $auth.approle.existingSecret (not $auth.approle.roleId) -}}
{{- $problems = append $problems "vault.auth.approle.roleId: is required with existingSecret" -}}
{{- end -}}
{{- $token := dig "vault" "token" "" .Values.config | default "" | toString -}}
{{- if and $token (not (contains "$" $token)) -}}
{{- $problems = append $problems "config.vault.token: would be readable in a ConfigMap; put the token into a Secret and set vault.auth.token.existingSecret" -}}
{{- end -}}
{{- toJson $problems -}}
{{- end -}}

{{- /* The policies without controllers. */ -}}
{{- define "kubernetes-vault.problems.alone" -}}
{{- $problems := list -}}
{{- if not (and (include "kubernetes-vault.injection.isUsed" .) .Values.injection.login.mount) -}}
{{- $problems = append $problems "controllers.enabled: without controllers, pods must log in by themselves; set injection.enabled and injection.login.mount" -}}
{{- end -}}
{{- range $key, $isOn := dict "namespaceRoles.enabled" .Values.namespaceRoles.enabled "rollouts.enabled" .Values.rollouts.enabled "tokens.keepAlive" .Values.tokens.keepAlive -}}
{{- if $isOn }}{{ $problems = append $problems (printf "%s: needs the controllers; turn it off, or set controllers.enabled" $key) }}{{ end -}}
{{- end -}}
{{- toJson $problems -}}
{{- end -}}

{{- /* No default is safe: a token of a year is too long for a JWT mount, and one of ten minutes ends the renewals on a Kubernetes mount. */ -}}
{{- define "kubernetes-vault.problems.loginType" -}}
{{- $problems := list -}}
{{- $login := .Values.injection.login -}}
{{- if and (include "kubernetes-vault.injection.isUsed" .) $login.mount (not $login.type) -}}
{{- $problems = append $problems (printf "injection.login.type: is required with mount; run `vault auth list`, and write the Type of %s/: kubernetes, or jwt for jwt and oidc" (trimSuffix "/" (toString $login.mount))) -}}
{{- end -}}
{{- toJson $problems -}}
{{- end -}}

{{- define "kubernetes-vault.problems.ca" -}}
{{- $problems := list -}}
{{- $ways := list -}}
{{- range list "existingConfigMap" "existingSecret" "pem" -}}
{{- if index $.Values.vault.ca . -}}{{- $ways = append $ways (printf "vault.ca.%s" .) -}}{{- end -}}
{{- end -}}
{{- range list "caCert" "vaultCABackends" -}}
{{- if include "kubernetes-vault.isSet" (list $.Values.config (list "vault" "tls" .)) -}}
{{- $ways = append $ways (printf "config.vault.tls.%s" .) -}}
{{- end -}}
{{- end -}}
{{- if gt (len $ways) 1 -}}
{{- $problems = append $problems (printf "vault.ca: %s contradict each other; keep one" (join " and " $ways)) -}}
{{- end -}}
{{- if and .Values.vault.clientCertificate.existingSecret (include "kubernetes-vault.isSet" (list .Values.config (list "vault" "tls" "clientCert"))) -}}
{{- $problems = append $problems "config.vault.tls.clientCert: contradicts vault.clientCertificate.existingSecret; keep one" -}}
{{- end -}}
{{- toJson $problems -}}
{{- end -}}

{{- define "kubernetes-vault.problems.metrics" -}}
{{- $problems := list -}}
{{- $tls := .Values.metrics.tls -}}
{{- $clients := .Values.metrics.clientCA -}}
{{- $ownTls := include "kubernetes-vault.isSet" (list .Values.config (list "prometheus" "tls")) -}}
{{- if ne (empty $tls.vaultMount) (empty $tls.vaultRole) -}}
{{- $problems = append $problems "metrics.tls: vaultMount and vaultRole must be set together" -}}
{{- end -}}
{{- if and $tls.existingSecret (or $tls.vaultMount $tls.vaultRole) -}}
{{- $problems = append $problems "metrics.tls: the certificate comes from existingSecret or from Vault (vaultMount, vaultRole); keep one" -}}
{{- end -}}
{{- $ways := list -}}
{{- range list "existingConfigMap" "existingSecret" "vaultMounts" -}}
{{- if index $clients . -}}{{- $ways = append $ways . -}}{{- end -}}
{{- end -}}
{{- if gt (len $ways) 1 -}}
{{- $problems = append $problems (printf "metrics.clientCA: %s contradict each other; keep one" (join " and " $ways)) -}}
{{- end -}}
{{- if and $ways (not (or $tls.existingSecret $tls.vaultMount)) -}}
{{- $problems = append $problems "metrics.clientCA: has no effect on plain http; set metrics.tls too" -}}
{{- end -}}
{{- if and $ownTls (or $ways $tls.existingSecret $tls.vaultMount) -}}
{{- $problems = append $problems "config.prometheus.tls: contradicts metrics.tls and metrics.clientCA; remove it, or them" -}}
{{- end -}}
{{- $ports := dict -}}
{{- $used := dict "metrics.port" .Values.metrics.port "health.port" .Values.health.port "peerPort" .Values.peerPort -}}
{{- if eq .Values.election "raft" -}}
{{- $_ := set $used "cluster.gossipPort" .Values.cluster.gossipPort -}}
{{- $_ := set $used "cluster.raftPort" .Values.cluster.raftPort -}}
{{- end -}}
{{- with include "kubernetes-vault.reversePort" . }}{{ $_ := set $used "namespaceRoles.reversePort" . }}{{ end -}}
{{- range $key, $port := $used -}}
{{- $twin := get $ports (toString $port) -}}
{{- if $twin -}}
{{- $problems = append $problems (printf "%s: is port %v, as is %s; give each its own" $key $port $twin) -}}
{{- end -}}
{{- $_ := set $ports (toString $port) $key -}}
{{- end -}}
{{- toJson $problems -}}
{{- end -}}

{{- define "kubernetes-vault.problems.monitoring" -}}
{{- $problems := list -}}
{{- $metrics := .Values.metrics -}}
{{- $monitor := $metrics.serviceMonitor -}}
{{- $own := dig "prometheus" "tls" dict .Values.config | default dict -}}
{{- $https := or $metrics.tls.existingSecret $metrics.tls.vaultMount $own -}}
{{- $clients := or $metrics.clientCA.existingConfigMap $metrics.clientCA.existingSecret $metrics.clientCA.vaultMounts $own.caCert $own.vaultCABackends -}}
{{- if $monitor.enabled -}}
{{- if and $monitor.tls.caConfigMap $monitor.tls.caSecret -}}
{{- $problems = append $problems "metrics.serviceMonitor.tls: caConfigMap and caSecret contradict each other; keep one" -}}
{{- end -}}
{{- if and $https (not (or $monitor.tls.caConfigMap $monitor.tls.caSecret)) -}}
{{- $problems = append $problems "metrics.serviceMonitor.tls: Prometheus cannot verify the controllers; set caConfigMap or caSecret to the CA of metrics.tls" -}}
{{- end -}}
{{- if and $clients (not $monitor.tls.clientSecret) -}}
{{- $problems = append $problems "metrics.serviceMonitor.tls.clientSecret: is required with metrics.clientCA: the certificate and key of Prometheus" -}}
{{- end -}}
{{- end -}}
{{- $known := list -}}
{{- range (.Files.Get "files/alerts.yaml" | fromYaml).groups -}}
{{- range .rules -}}{{- $known = append $known .alert -}}{{- end -}}
{{- end -}}
{{- range $metrics.prometheusRule.disabledAlerts -}}
{{- if not (has . $known) -}}
{{- $problems = append $problems (printf "metrics.prometheusRule.disabledAlerts: there is no alert %s; the alerts are %s" . (join ", " $known)) -}}
{{- end -}}
{{- end -}}
{{- toJson $problems -}}
{{- end -}}

{{- define "kubernetes-vault.problems.cluster" -}}
{{- $problems := list -}}
{{- $insecure := dig "cluster" "insecure" false .Values.config | toString | eq "true" -}}
{{- if eq .Values.election "raft" -}}
{{- if and $insecure .Values.cluster.existingSecret -}}
{{- $problems = append $problems "config.cluster.insecure: contradicts cluster.existingSecret; keep one" -}}
{{- else if not (or $insecure .Values.cluster.existingSecret) -}}
{{- $problems = append $problems "cluster.existingSecret: is required with election: raft: the Secret with the keys that the controllers share, each made with `openssl rand -base64 32`" -}}
{{- end -}}
{{- end -}}
{{- toJson $problems -}}
{{- end -}}

{{- /* "yes" if .Capabilities is that of a real cluster. What Helm makes up without one has API versions, but no kinds. */ -}}
{{- define "kubernetes-vault.knowsCluster" -}}
{{- if .Capabilities.APIVersions.Has "apps/v1/Deployment" }}yes{{ end -}}
{{- end -}}

{{- define "kubernetes-vault.problems.rollouts" -}}
{{- $problems := list -}}
{{- $version := .Capabilities.KubeVersion.Version -}}
{{- if and .Values.rollouts.enabled (include "kubernetes-vault.isBefore" (list . "1.33")) -}}
{{- $problems = append $problems (printf "rollouts.enabled: needs Kubernetes 1.33 or later for the policy that guards the right to patch workloads, and this cluster has %s; turn it off, or upgrade the cluster" $version) -}}
{{- end -}}
{{- toJson $problems -}}
{{- end -}}

{{- define "kubernetes-vault.problems.others" -}}
{{- $problems := list -}}
{{- if and .Values.authorization.allowAll .Values.authorization.rules -}}
{{- $problems = append $problems "authorization.allowAll: contradicts authorization.rules, which would have no effect; keep one" -}}
{{- end -}}
{{- with .Values.podDisruptionBudget -}}
{{- $set := list -}}
{{- range list .minAvailable .maxUnavailable -}}{{- if ne (toString .) "" -}}{{- $set = append $set . -}}{{- end -}}{{- end -}}
{{- /* minAvailable replaces the default of maxUnavailable, which Helm doesn't always let a parent chart remove. */ -}}
{{- if and .enabled (ne 1 (len $set)) (ne (toString .maxUnavailable) "1") -}}
{{- $problems = append $problems "podDisruptionBudget: needs one of maxUnavailable and minAvailable; set the other to ''" -}}
{{- end -}}
{{- end -}}
{{- $policies := list -}}
{{- range .Values.networkPolicy.apps -}}
{{- $policy := printf "%s, port %v" .namespace (default 50000 .port) -}}
{{- if has $policy $policies -}}
{{- $problems = append $problems (printf "networkPolicy.apps: names namespace %s twice; select all of its pods with one podSelector" $policy) -}}
{{- end -}}
{{- $policies = append $policies $policy -}}
{{- end -}}
{{- toJson $problems -}}
{{- end -}}
