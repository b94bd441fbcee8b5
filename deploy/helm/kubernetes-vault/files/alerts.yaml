# Prometheus rules with the alerts about kubernetes-vault. docs/reference/metrics.md explains the metrics.
# Each rule keeps apart the clusters that share a store. That page also says what to do if your label for them has another name.
#
# When the cause of a problem changes, so does a label, and Prometheus begins a new alert, which waits for its `for` again.
# The clauses with ALERTS close that gap: an alert that is firing goes on while one with another cause is pending.
groups:
  - name: kubernetes-vault
    rules:
      - alert: KubernetesVaultAbsent
        # absent() is silent while any cluster reports, so the first part finds those that have stopped.
        # Series without the label also stop when it is added. The second `unless` sees the same target under two values, and
        # as its result has no labels, it never hides a cluster that has a name.
        expr: |
          max by (cluster) (max_over_time(kubernetesvault_build_info[1d]))
            unless max by (cluster) (kubernetesvault_build_info)
            unless max(count by (instance, pod) (
              max by (cluster, instance, pod) (max_over_time(kubernetesvault_build_info[1d]))
            ) > 1)
          or absent(kubernetesvault_build_info)
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: No kubernetes-vault controller is being scraped
          description: >-
            New pods may not get a Vault credential. Check that the controllers are running, and that
            Prometheus can read their metrics (certificate, network policy). If you have removed or
            relabeled the cluster, this alert resolves a day later.

      - alert: KubernetesVaultNoLeader
        expr: sum by (cluster) (kubernetesvault_election_acting) == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: kubernetes-vault has no leader
          description: >-
            New pods get no Vault credential. /readyz?verbose and the log of each controller show why
            it cannot become the leader: it cannot write the Lease, cannot reach the API server, or
            has no Vault token.

      - alert: KubernetesVaultLeaderChanging
        expr: sum by (cluster) (increase(kubernetesvault_election_terms_total[15m])) > 5
        labels:
          severity: warning
        annotations:
          summary: 'The leader of kubernetes-vault changed {{ $value | humanize }} times in 15 minutes'
          description: >-
            Controllers are crashing, short of CPU, or unable to renew their Lease in time. The `cause`
            label of kubernetesvault_election_terms_total shows why each became the leader, and the
            `end` label of kubernetesvault_election_terms_ended_total shows why it stopped leading.

      - alert: KubernetesVaultRaftLeaderless
        expr: sum by (cluster) (kubernetesvault_raft_leading) == 0
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: The Raft cluster of kubernetes-vault has no leader
          description: >-
            Most voting controllers are gone, or cannot connect to each other on cluster.gossipPort
            and cluster.raftPort. `kubernetes-vault members` shows what each controller sees of the
            others, and their logs show the cause.

      - alert: KubernetesVaultClusterStrangers
        expr: |
          sum by (cluster, protocol, reason) (
            increase(kubernetesvault_cluster_dropped_total{reason=~"unreadable|label|replayed|stranger"}[15m])
          ) > 0
        labels:
          severity: warning
        annotations:
          summary: 'The controllers are receiving {{ $labels.protocol }} messages without a valid key ({{ $labels.reason }})'
          description: >-
            The messages are dropped. Either the controllers have different keys (cluster.keyFile),
            or something else can connect to their ports, which a network policy should prevent. The
            controllers' logs identify the sender.

      - alert: KubernetesVaultPodsWaiting
        expr: max by (cluster, reason) (kubernetesvault_oldest_wait_seconds) > 60
        labels:
          severity: warning
        annotations:
          summary: 'A pod has waited {{ $value | humanizeDuration }} for its Vault credential or a secret ({{ $labels.reason }})'
          description: >-
            Pods have waited for their credential or a secret for more than a minute: {{ $labels.reason }}. The
            controller's log and the Events of the pods show the affected pods, the cause and the fix.

      # Alerts are routed by the label namespace, which in the series is that of the controllers.
      - alert: KubernetesVaultPodsStuck
        expr: |
          max by (cluster, namespace, fixed_by, reason) (
            label_replace(max_over_time(kubernetesvault_pods_stuck[1m]), "namespace", "$1", "app_namespace", "(.*)")
          ) > 0
          or max by (cluster, namespace, fixed_by, reason) (
            label_replace(max_over_time(kubernetesvault_pods_stuck[5m]), "namespace", "$1", "app_namespace", "(.*)")
          ) > 0
            and max by (cluster, namespace, fixed_by, reason) (ALERTS{alertname="KubernetesVaultPodsStuck",alertstate="firing"})
            and ignoring (reason) max by (cluster, namespace, fixed_by) (ALERTS{alertname="KubernetesVaultPodsStuck",alertstate="pending"})
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: 'Pods{{ with $labels.namespace }} in {{ . }}{{ end }} cannot start: {{ $value }} ({{ $labels.reason }})'
          description: >-
            {{ if eq $labels.reason "init-image-unavailable" "init-image-broken" -}}
            The image of the init container of kubernetes-vault cannot be pulled, or does not run. If it came with an
            upgrade, roll that back.
            {{ else if eq $labels.reason "init-container-obsolete" -}}
            The init container of kubernetes-vault is failing with an image or Vault address that new pods no longer get.
            {{ end -}}
            The Events of the pods show the cause and the fix. `kubernetes-vault status` lists the pods.

      - alert: KubernetesVaultAppSecretsStale
        expr: |
          max by (cluster, namespace, reason) (
            label_replace(max_over_time(kubernetesvault_app_stale_secrets[1m]), "namespace", "$1", "app_namespace", "(.*)")
          ) > 0
          or max by (cluster, namespace, reason) (
            label_replace(max_over_time(kubernetesvault_app_stale_secrets[5m]), "namespace", "$1", "app_namespace", "(.*)")
          ) > 0
            and max by (cluster, namespace, reason) (ALERTS{alertname="KubernetesVaultAppSecretsStale",alertstate="firing"})
            and ignoring (reason) max by (cluster, namespace) (ALERTS{alertname="KubernetesVaultAppSecretsStale",alertstate="pending"})
        for: 3m
        labels:
          severity: warning
          fixed_by: app
        annotations:
          summary: 'Running pods{{ with $labels.namespace }} in {{ . }}{{ end }} have a secret that is not being kept up to date ({{ $labels.reason }})'
          description: >-
            The VaultSecretStale Events of the pods or Secrets show the affected secrets and the fix.

      - alert: KubernetesVaultPodsRefused
        expr: max by (cluster) (kubernetesvault_pods_hindered{reason="not-authorized"}) > 0
        for: 1m
        labels:
          severity: info
        annotations:
          summary: '{{ $value }} pods are requesting an AppRole that no authorization rule allows'
          description: >-
            A rule is missing, an annotation is wrong, or someone is trying to gain unauthorized
            access. The controller's log lists the pods and the roles.

      - alert: KubernetesVaultPodsWithoutSecrets
        # The counter catches short Jobs, which end between two scrapes.
        expr: |
          max by (cluster) (kubernetesvault_pods_without_init_container) > 0
          or sum by (cluster) (increase(kubernetesvault_missing_init_containers_total[10m])) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Pods request secrets, but have no init container to fetch them
          description: >-
            These pods run without their secret files and environment variables, or wait for a Secret. `kubernetes-vault status`
            and the VaultSecretFailed Events show the affected pods, the cause and the fix.

      - alert: KubernetesVaultInterceptionSuspected
        expr: sum by (cluster) (increase(kubernetesvault_interceptions_total{certainty="suspected"}[15m])) > 0
        labels:
          severity: critical
        annotations:
          summary: A wrapping token was used by someone other than its init container
          description: >-
            The controller's log shows the pod, the role and the accessor of the secret_id. Search
            for the accessor in Vault's audit log, and revoke the tokens that were created with it.

      - alert: KubernetesVaultMintsFailing
        expr: |
          sum by (cluster, approle) (rate(kubernetesvault_vault_secret_id_requests_failures_total[10m]))
            / sum by (cluster, approle) (rate(kubernetesvault_vault_secret_id_requests_total[10m])) > 0.5
          and sum by (cluster, approle) (increase(kubernetesvault_vault_secret_id_requests_failures_total[10m])) >= 3
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'Vault is rejecting most secret_id requests for {{ with $labels.approle }}role {{ . }}{{ else }}roles that it has never accepted{{ end }}'
          description: >-
            {{ $value | humanizePercentage }} of the requests in the last 10 minutes failed. The
            controller's log shows Vault's error: the role is missing, or the controller's policy denies it.


      - alert: KubernetesVaultPushesFailing
        expr: |
          sum by (cluster, approle) (rate(kubernetesvault_server_secret_push_failures_total[10m]))
            / sum by (cluster, approle) (rate(kubernetesvault_server_secret_pushes_total[10m])) > 0.5
          and sum by (cluster, approle) (increase(kubernetesvault_server_secret_push_failures_total[10m])) >= 3
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'Most init containers of role {{ $labels.approle }} are failing to get their credential'
          description: >-
            {{ $value | humanizePercentage }} of the pushes in the last 10 minutes failed. The
            controller's log shows the responses of the init containers. Often the pods cannot
            connect to Vault.

      - alert: KubernetesVaultVaultUnavailable
        expr: max by (cluster) (max_over_time(kubernetesvault_vault_up[1m])) == 0
        labels:
          severity: critical
        annotations:
          summary: kubernetes-vault cannot use Vault
          description: >-
            Vault is unreachable, sealed or overloaded, or its audit disk is full. New pods get no
            credential until it works again, so don't delete running pods. See
            docs/how-to/vault-outage.md.

      - alert: KubernetesVaultRateLimited
        expr: max by (cluster) (kubernetesvault_vault_rate_limited) == 1
        for: 15m
        labels:
          severity: info
        annotations:
          summary: A rate limit slows the requests of kubernetes-vault to Vault
          description: >-
            The leader's log shows the paths and the rate. If pods or checks are late, raise the quota
            that `vault list sys/quotas/rate-limit` shows, or the limit of a proxy in front of Vault.

      - alert: KubernetesVaultTokenExpiring
        expr: kubernetesvault_vault_token_ttl_seconds / kubernetesvault_vault_token_lifetime_seconds < 0.25
        labels:
          severity: critical
        annotations:
          summary: 'The Vault token of {{ $labels.instance }} has less than a quarter of its lifetime left'
          description: >-
            The controller keeps failing to renew it. When the token
            expires, no pod gets a credential. The controller's log shows Vault's response.

      - alert: KubernetesVaultPodTokensAtRisk
        expr: |
          max by (cluster, reason) (max_over_time(kubernetesvault_pod_tokens_at_risk[1m])) > 0
          or max by (cluster, reason) (max_over_time(kubernetesvault_pod_tokens_at_risk[4m])) > 0
            and max by (cluster, reason) (ALERTS{alertname="KubernetesVaultPodTokensAtRisk",alertstate="firing"})
            and ignoring (reason) max by (cluster) (ALERTS{alertname="KubernetesVaultPodTokensAtRisk",alertstate="pending"})
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'Some pod tokens cannot be kept alive: {{ $labels.reason }}'
          description: >-
            The leader's log shows the affected pods and the fix.

      # A new leader needs a moment to find the pods again, and max_over_time bridges that.
      - alert: KubernetesVaultSecretsBroken
        expr: |
          max by (cluster, reason) (max_over_time(kubernetesvault_pods_with_stale_secrets{impact="broken"}[1m])) > 0
          or max by (cluster, reason) (max_over_time(kubernetesvault_pods_with_stale_secrets{impact="broken"}[4m])) > 0
            and max by (cluster, reason) (ALERTS{alertname="KubernetesVaultSecretsBroken",alertstate="firing"})
            and ignoring (reason) max by (cluster) (ALERTS{alertname="KubernetesVaultSecretsBroken",alertstate="pending"})
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'Running pods hold a secret that no longer works: {{ $value }} ({{ $labels.reason }})'
          description: >-
            `kubernetes-vault status` and the VaultSecretStale Events of the pods show the affected pods
            and secrets, and the fix.

      # The subject is often a pod, which comes and goes, so the annotations look up the latest one.
      # The last two clauses are for controllers before 1.0.0-rc.5, which only count these pods.
      - alert: KubernetesVaultSecretsExpiring
        expr: |
          max by (cluster, app_namespace, workload, secret, reason) (
            max_over_time(kubernetesvault_pods_not_replaced[1m])
          ) > 0
          or max by (cluster, app_namespace, workload, secret, reason) (
            max_over_time(kubernetesvault_pods_not_replaced[4m])
          ) > 0
            and max by (cluster, app_namespace, workload, secret, reason) (ALERTS{alertname="KubernetesVaultSecretsExpiring",alertstate="firing"})
            and ignoring (secret, reason) max by (cluster, app_namespace, workload) (ALERTS{alertname="KubernetesVaultSecretsExpiring",alertstate="pending"})
          or max by (cluster) (
            max by (cluster, instance) (max_over_time(kubernetesvault_pods_expiring_unreplaced[1m]))
              unless max by (cluster, instance) (max_over_time(kubernetesvault_pods_not_replaced[1m]))
          ) > 0
          or max by (cluster) (max_over_time(kubernetesvault_pods_expiring_unreplaced[4m])) > 0
            and max by (cluster) (ALERTS{alertname="KubernetesVaultSecretsExpiring",alertstate="firing",reason=""})
            and max by (cluster) (ALERTS{alertname="KubernetesVaultSecretsExpiring",alertstate="pending"})
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: >-
            {{ $subject := "" -}}
            {{ range printf "sort(max_over_time(timestamp(kubernetesvault_pods_not_replaced{app_namespace=%q,workload=%q,secret=%q,reason=%q})[2m:5s]))" $labels.app_namespace $labels.workload $labels.secret $labels.reason | query -}}
            {{ if eq .Labels.cluster $labels.cluster }}{{ $subject = .Labels.subject }}{{ end }}{{ end -}}
            Running pods{{ with $labels.workload }} of {{ . }}{{ end }}{{ with $labels.app_namespace }} in {{ . }}{{ end }}
            have a secret that is {{ or $labels.secret "expiring" }}, and are not replaced: {{ $value }}
            {{- with $labels.reason }} ({{ . }}{{ with $subject }} {{ . }}{{ end }}){{ end }}
          description: >-
            {{ $subject := "" -}}
            {{ range printf "sort(max_over_time(timestamp(kubernetesvault_pods_not_replaced{app_namespace=%q,workload=%q,secret=%q,reason=%q})[2m:5s]))" $labels.app_namespace $labels.workload $labels.secret $labels.reason | query -}}
            {{ if eq .Labels.cluster $labels.cluster }}{{ $subject = .Labels.subject }}{{ end }}{{ end -}}
            {{ $kubectl := print "kubectl -n " $labels.app_namespace -}}
            {{ if not $subject -}}
            The controllers are not replacing these pods.
            {{- else if eq $labels.reason "last-pod" -}}
            The app's last ready pod may still work, and its replacement might not start. If the app has lost its access, check
            that Vault can issue a new lease, and only then run `{{ $kubectl }} delete pod {{ $subject }}`.
            {{- else if eq $labels.reason "no-secrets" -}}
            A new pod can't get its secrets. Keep the old pods until new ones start. To see why, run
            `{{ $kubectl }} describe pod {{ $subject }}`.
            {{- else if eq $labels.reason "not-ready" -}}
            Another pod doesn't become ready. Keep the old pods until it does. To see why, run
            `{{ $kubectl }} describe pod {{ $subject }}`.
            {{- else if eq $labels.reason "no-init-image" -}}
            New pods can't run the init image of kubernetes-vault. Keep the old pods until they can. To see why, run
            `{{ $kubectl }} describe pod {{ $subject }}`.
            {{- else if eq $labels.reason "budget" -}}
            The PodDisruptionBudget {{ $subject }} allows no disruption. Undo a stuck release if there is one.
            Otherwise, check that Vault can issue the secret, and relax the budget with
            `{{ $kubectl }} edit pdb {{ $subject }}`.
            {{- else if eq $labels.reason "over-quota" -}}
            The namespace exceeds its ResourceQuota, so a new pod would be rejected. To see by how much, run
            `{{ $kubectl }} describe quota {{ $subject }}`.
            {{- else -}}
            The controllers are not replacing these pods.
            {{- end }}
            `kubernetes-vault status` and the VaultSecretStale Events of the pods show when the secret expires, what blocks
            the replacement, and the fix.

      - alert: KubernetesVaultSecretsAtRisk
        expr: |
          max by (cluster, reason) (max_over_time(kubernetesvault_pods_with_stale_secrets{impact="at-risk"}[1m])) > 0
          or max by (cluster, reason) (max_over_time(kubernetesvault_pods_with_stale_secrets{impact="at-risk"}[7m])) > 0
            and max by (cluster, reason) (ALERTS{alertname="KubernetesVaultSecretsAtRisk",alertstate="firing"})
            and ignoring (reason) max by (cluster) (ALERTS{alertname="KubernetesVaultSecretsAtRisk",alertstate="pending"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ if eq $labels.reason "writer-missing" }}Writers of real Secrets are missing{{ else -}}
            Running pods have a secret that is not being kept up to date{{ end }}: {{ $value }} ({{ $labels.reason }})
          description: >-
            {{ if eq $labels.reason "writer-missing" -}}
            Nothing keeps the Secrets of these releases up to date:
            {{- range query "max by (cluster, writer_release) (max_over_time(kubernetesvault_writers_missing[1m]))" | sortByLabel "writer_release" }}
            {{- if eq .Labels.cluster $labels.cluster }} {{ .Labels.writer_release }}{{ end }}{{ end }}.
            `kubernetes-vault status` lists all of them, and shows the fix.
            {{- else -}}
            The secret may still work, but it will expire or has been replaced in Vault.
            `kubernetes-vault status` and the VaultSecretStale Events of the pods show the affected pods
            and secrets, and the fix.
            {{- end }}

      # The secret and the command change during an outage, and a change of its labels would resolve the alert. So the
      # annotations look them up in the workload's latest series.
      - alert: KubernetesVaultRolloutOutage
        expr: max by (cluster, app_namespace, workload) (max_over_time(kubernetesvault_rollout_outages[1m])) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: >-
            {{ $latest := $labels -}}
            {{ range printf "sort(max_over_time(timestamp(kubernetesvault_rollout_outages{app_namespace=%q,workload=%q})[2m:5s]))" $labels.app_namespace $labels.workload | query -}}
            {{ if eq .Labels.cluster $labels.cluster }}{{ $latest = .Labels }}{{ end }}{{ end -}}
            {{ if $labels.workload -}}
            A rollout for {{ or $latest.secret "a secret" }} has left {{ $labels.workload }} in {{ $labels.app_namespace }}
            {{- else }}Rollouts have left {{ $value }} more workloads{{ end }} without a ready pod
          description: >-
            {{ $latest := $labels -}}
            {{ range printf "sort(max_over_time(timestamp(kubernetesvault_rollout_outages{app_namespace=%q,workload=%q})[2m:5s]))" $labels.app_namespace $labels.workload | query -}}
            {{ if eq .Labels.cluster $labels.cluster }}{{ $latest = .Labels }}{{ end }}{{ end -}}
            {{ if not $latest.command -}}
            To list the rollouts that are stuck, run
            {{- else if eq $latest.reason "wrong-value" -}}
            The new pod fails. If the new value is wrong, write a good one, or run
            {{- else if eq $latest.reason "pod-to-delete" -}}
            The StatefulSet has a new template, but keeps its failed pod. Run
            {{- else if eq $latest.reason "init-image" -}}
            The secret is not the cause: the new pod cannot run the init image of kubernetes-vault. For the image and the fix, run
            {{- else if eq $latest.reason "no-new-pod" -}}
            No new pod has been created. Look for a quota, an admission policy or a pod that does not terminate, starting with
            {{- else -}}
            The new pod does not become ready. If a value is wrong, correct it in Vault. To see the pod's state, run
            {{- end }} `{{ or $latest.command "kubernetes-vault status" }}`.

      - alert: KubernetesVaultRolloutHeld
        expr: max by (cluster, app_namespace, workload) (max_over_time(kubernetesvault_rollout_held_workloads[3m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            A halted secret version is blocking the rollouts of
            {{ with $labels.workload }}{{ . }} in {{ $labels.app_namespace }}{{ else }}{{ $value }} more workloads{{ end }}
          description: >-
            {{ $latest := $labels -}}
            {{ range printf "sort(max_over_time(timestamp(kubernetesvault_rollout_held_workloads{app_namespace=%q,workload=%q})[4m:5s]))" $labels.app_namespace $labels.workload | query -}}
            {{ if eq .Labels.cluster $labels.cluster }}{{ $latest = .Labels }}{{ end }}{{ end -}}
            Any rollout would deploy the latest version of {{ or $latest.secret "a shared secret" }}, which has failed in several
            namespaces. If that value is wrong, correct it in Vault. To deploy it anyway, run
            {{ with $latest.command }}`{{ . }}`{{ else }}the command in the workload's Event{{ end }}.

      # A new leader needs up to an interval to read all versions again.
      - alert: KubernetesVaultWorkloadsOutdated
        expr: |
          max by (cluster, state) (max_over_time(kubernetesvault_rollout_workloads{state=~"stuck|outdated"}[3m])) > 0
          or max by (cluster, state) (max_over_time(kubernetesvault_rollout_workloads{state=~"stuck|outdated"}[19m])) > 0
            and max by (cluster, state) (ALERTS{alertname="KubernetesVaultWorkloadsOutdated",alertstate="firing"})
            and ignoring (state) max by (cluster) (ALERTS{alertname="KubernetesVaultWorkloadsOutdated",alertstate="pending"})
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'Workloads stay on an old version of a secret: {{ $value }} ({{ $labels.state }})'
          description: >-
            Their rollout is stuck, was undone, or cannot start.
            `kubernetes-vault status` and the Events of the
            workloads show the cause and the fix.

      - alert: KubernetesVaultAppWorkloadsOutdated
        expr: |
          max by (cluster, namespace, reason) (
            label_replace(max_over_time(kubernetesvault_app_outdated_workloads[3m]), "namespace", "$1", "app_namespace", "(.*)")
          ) > 0
          or max by (cluster, namespace, reason) (
            label_replace(max_over_time(kubernetesvault_app_outdated_workloads[19m]), "namespace", "$1", "app_namespace", "(.*)")
          ) > 0
            and max by (cluster, namespace, reason) (ALERTS{alertname="KubernetesVaultAppWorkloadsOutdated",alertstate="firing"})
            and ignoring (reason) max by (cluster, namespace) (ALERTS{alertname="KubernetesVaultAppWorkloadsOutdated",alertstate="pending"})
        for: 15m
        labels:
          severity: warning
          fixed_by: app
        annotations:
          summary: 'Workloads{{ with $labels.namespace }} in {{ . }}{{ end }} stay on an old version of a secret: {{ $value }} ({{ $labels.reason }})'
          description: >-
            Their rollout is stuck, was undone, or cannot start. The Events of the workloads show the cause and the fix.

      # The age alone proves nothing: a healthy leader needs 17 minutes for a round of 10,000 sidecars.
      - alert: KubernetesVaultChecksOverdue
        expr: |
          max by (cluster, kind) (max_over_time(kubernetesvault_oldest_check_age_seconds[3m]))
          and max by (cluster, kind) (max_over_time(kubernetesvault_oldest_check_overdue[3m])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Some {{ $labels.kind }} have not been checked for {{ $value | humanizeDuration }}'
          description: >-
            {{ if eq $labels.kind "sidecars" -}}
            A stale secret may go unreported. If the leader's log shows that it keeps losing its Lease, check the
            API server and etcd. Otherwise, give the controllers more CPU.
            {{- else -}}
            A change or revocation may go unnoticed. Look for Vault's errors or rate limits in the leader's log. If
            there are none, raise rollouts.maxChecksPerSecond.
            {{- end }}

      - alert: KubernetesVaultMemoryHigh
        expr: kubernetesvault_memory_used_bytes / kubernetesvault_memory_limit_bytes > 0.7
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its {{ $labels.kind }}'s memory limit"
          description: >-
            The controller stalls or crashes near the limit, and the next leader will need as much memory. Raise
            resources.limits.memory{{ if eq $labels.kind "heap" }}, and --max-old-space-size in NODE_OPTIONS{{ end }}.
            `kubernetes-vault status` and the controller's log suggest values.

      - alert: KubernetesVaultCertificateExpiring
        expr: |
          (kubernetesvault_metrics_certificate_not_after_timestamp_seconds - time())
            / (kubernetesvault_metrics_certificate_not_after_timestamp_seconds
              - kubernetesvault_metrics_certificate_not_before_timestamp_seconds) < 0.25
        labels:
          severity: warning
        annotations:
          summary: 'The metrics certificate of {{ $labels.instance }} has less than a quarter of its lifetime left'
          description: >-
            A certificate from Vault is renewed halfway through its lifetime. If that fails, the
            controller's log shows the cause. A certificate from files must be replaced. When it expires,
            the metrics cannot be read.

      # Each check may reach another node of Vault, so the rule looks back. The rule above covers the metrics certificate.
      - alert: KubernetesVaultCertificateChainExpiring
        expr: |
          min by (cluster, certificate) (min_over_time(kubernetesvault_certificate_not_after_timestamp_seconds[10m]))
            and max by (cluster, certificate) (max_over_time(kubernetesvault_certificate_expires_soon{certificate!="metrics"}[10m])) > 0
        labels:
          severity: warning
        annotations:
          summary: 'A certificate that kubernetes-vault depends on ({{ $labels.certificate }}) is valid only until {{ $value | humanizeTimestamp }}'
          description: >-
            After that, {{ if eq $labels.certificate "metrics-ca" }}the metrics cannot be read{{ else }}new connections
            to Vault fail, and pods get no secrets{{ end }}. `kubernetes-vault status` identifies the certificate, and
            docs/reference/expiry.md explains how to replace it.

      - alert: KubernetesVaultWatchBroken
        expr: sum by (cluster, instance) (increase(kubernetesvault_watch_restarts_total{cause!="timeout"}[5m])) > 10
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} keeps losing its pod watch'
          description: >-
            The watch breaks repeatedly. Pods get their credentials late, or not at all if the API
            server is unreachable. The controller's log shows the cause.
