# Unit tests of the alerts that give a command for one workload's rollout, for `promtool test rules`.
rule_files:
  - ../../deploy/monitoring/alerts.yaml

evaluation_interval: 15s

tests:
  - name: an outage is one alert through a new leader and a correction, with the latest command of its own cluster
    interval: 15s
    input_series:
      - series: 'kubernetesvault_rollout_outages{cluster="eu",instance="a",app_namespace="shop",workload="statefulset/db",secret="secret/shop/db",reason="wrong-value",command="vault kv rollback -version=1 secret/shop/db",check="vault kv metadata get secret/shop/db still shows current_version 2"}'
        values: 1x15 stale
      - series: 'kubernetesvault_rollout_outages{cluster="eu",instance="b",app_namespace="shop",workload="statefulset/db",secret="secret/shop/db",reason="pod-to-delete",command="kubectl delete pod db-0 -n shop"}'
        values: _x18 1x10 stale
      - series: 'kubernetesvault_rollout_outages{cluster="us",instance="c",app_namespace="shop",workload="statefulset/db",secret="a lease",reason="no-new-pod",command="kubectl describe statefulset/db -n shop"}'
        values: _x16 1x40
    alert_rule_test:
      - { eval_time: 1m, alertname: KubernetesVaultRolloutOutage }
      - eval_time: 3m45s
        alertname: KubernetesVaultRolloutOutage
        exp_alerts:
          - exp_labels: &eu { severity: critical, cluster: eu, app_namespace: shop, workload: statefulset/db }
            exp_annotations:
              summary: A rollout for secret/shop/db has left statefulset/db in shop without a ready pod
              description: >-
                The new pod fails. If the new value is wrong, write a correct one. To restore the previous value instead, first check that
                `vault kv metadata get secret/shop/db` still shows current_version 2, and then run `vault kv rollback -version=1 secret/shop/db`.
      - eval_time: 4m15s
        alertname: KubernetesVaultRolloutOutage
        exp_alerts:
          - exp_labels: *eu
            exp_annotations:
              summary: A rollout for secret/shop/db has left statefulset/db in shop without a ready pod
              description: The outage is over, or the leader is changing. To list the rollouts that are stuck, run `kubernetes-vault status`.
      - eval_time: 4m45s
        alertname: KubernetesVaultRolloutOutage
        exp_alerts:
          - exp_labels: *eu
            exp_annotations:
              summary: A rollout for secret/shop/db has left statefulset/db in shop without a ready pod
              description: >-
                The StatefulSet has a new template, but keeps its failed pod. If that pod is still not ready, run `kubectl delete pod db-0 -n shop`.
      - eval_time: 10m30s
        alertname: KubernetesVaultRolloutOutage
        exp_alerts:
          - exp_labels: { severity: critical, cluster: us, app_namespace: shop, workload: statefulset/db }
            exp_annotations:
              summary: A rollout for a lease has left statefulset/db in shop without a ready pod
              description: >-
                No new pod has been created. Look for a quota, an admission policy or a pod that does not terminate, starting with
                `kubectl describe statefulset/db -n shop`.

  - name: the outages beyond the first 50 share an alert
    interval: 15s
    input_series:
      - { series: 'kubernetesvault_rollout_outages{instance="a"}', values: 3x20 }
    alert_rule_test:
      - eval_time: 3m
        alertname: KubernetesVaultRolloutOutage
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: Rollouts have left 3 more workloads without a ready pod
              description: To list the rollouts that are stuck, run `kubernetes-vault status`.

  - name: a held workload gets the command to go ahead
    interval: 15s
    input_series:
      - series: 'kubernetesvault_rollout_held_workloads{instance="a",app_namespace="shop",workload="deployment/web",secret="secret/shared/ca",command="kubectl rollout restart deployment/web -n shop"}'
        values: 1x30
    alert_rule_test:
      - { eval_time: 4m, alertname: KubernetesVaultRolloutHeld }
      - eval_time: 6m
        alertname: KubernetesVaultRolloutHeld
        exp_alerts:
          - exp_labels: { severity: warning, app_namespace: shop, workload: deployment/web }
            exp_annotations:
              summary: A halted secret version is blocking the rollouts of deployment/web in shop
              description: >-
                Any rollout would deploy the latest version of secret/shared/ca, which has failed in several namespaces. If that
                value is wrong, correct it in Vault. To deploy it anyway, run `kubectl rollout restart deployment/web -n shop`.

  - name: a pod that Velero restores is not described as a quota
    interval: 15s
    input_series:
      - { series: 'kubernetesvault_pods_not_replaced{secret="expiring",reason="restoring",subject="db-0"}', values: 1x20 }
    alert_rule_test:
      - eval_time: 3m
        alertname: KubernetesVaultSecretsExpiring
        exp_alerts:
          - exp_labels: { severity: critical, secret: expiring, reason: restoring }
            exp_annotations:
              summary: 'Running pods have a secret that is expiring, and are not replaced: 1 (restoring db-0)'
              description: >-
                The controllers are not replacing these pods. `kubernetes-vault status` and the VaultSecretStale Events of the pods show when
                the secret expires, what blocks the replacement, and the fix.

  - name: an init image that can't be pulled is named, for the platform team
    interval: 15s
    input_series:
      - series: 'kubernetesvault_rollout_outages{app_namespace="shop",workload="statefulset/db",secret="secret/shop/db",reason="init-image",command="kubectl describe pod db-0 -n shop"}'
        values: 1x20
      - series: 'kubernetesvault_pods_stuck{namespace="kubernetes-vault",fixed_by="platform",reason="init-image-unavailable"}'
        values: 1x20
    alert_rule_test:
      - eval_time: 4m
        alertname: KubernetesVaultRolloutOutage
        exp_alerts:
          - exp_labels: { severity: critical, app_namespace: shop, workload: statefulset/db }
            exp_annotations:
              summary: A rollout for secret/shop/db has left statefulset/db in shop without a ready pod
              description: >-
                The secret is not the cause: the new pod cannot run the init image of kubernetes-vault. For the image and the
                fix, run `kubectl describe pod db-0 -n shop`.
      - eval_time: 4m
        alertname: KubernetesVaultPodsStuck
        exp_alerts:
          - exp_labels: { severity: warning, fixed_by: platform, reason: init-image-unavailable }
            exp_annotations:
              summary: 'Pods cannot start: 1 (init-image-unavailable)'
              description: >-
                The image of the init container of kubernetes-vault cannot be pulled, or does not run. If it came with an
                upgrade, roll that back as described in docs/how-to/upgrading.md. The Events of the pods show the cause and the fix.
                `kubernetes-vault status` lists the pods.
