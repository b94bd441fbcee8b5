# Limits the controllers' right to delete pods to those that the admission policy has missed, those that still wait for
# the container that it has added, those that ask to be replaced before a secret expires, and a StatefulSet's pods that are
# not ready after a rollout: docs/reference/healing.md.
# The sync wave lets Argo CD apply it before the right.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: kubernetes-vault-healing
  labels:
    app.kubernetes.io/component: healing-guard
  annotations:
    argocd.argoproj.io/sync-wave: '-1'
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - { apiGroups: [''], apiVersions: ['*'], operations: [DELETE], resources: [pods], scope: '*' }
  matchConditions:
    # The chart puts the controllers' service account here.
    - name: the-controllers
      expression: 'true'
  variables:
    - name: annotations
      expression: oldObject.metadata.?annotations.orValue({})
    - name: containers
      expression: oldObject.spec.?initContainers.orValue([]) + oldObject.spec.containers
    - name: mounts
      expression: variables.containers.map(c, c.?volumeMounts.orValue([]).map(m, m.name)).flatten()
    # The Secrets that the pod's variables and mounted volumes name.
    - name: secrets
      expression: |-
        variables.containers.map(c,
          c.?env.orValue([]).map(e, e.?valueFrom.?secretKeyRef.?name.orValue('')) +
          c.?envFrom.orValue([]).map(e, e.?secretRef.?name.orValue(''))).flatten() +
        oldObject.spec.?volumes.orValue([]).filter(v, v.name in variables.mounts).map(v,
          [v.?secret.?secretName.orValue('')] + v.?projected.?sources.orValue([]).map(s, s.?secret.?name.orValue(''))).flatten()
    # Each line of vault-as-secret begins with the name of a Secret that comes from Vault.
    - name: definedSecrets
      expression: |-
        ('\n' + variables.annotations[?'pod.boostport.com/vault-as-secret'].orValue(''))
          .findAll(r'\n[ \t]*[a-z0-9][a-z0-9.-]*/', 100).map(start, start.findAll('[a-z0-9.-]+', 1)[0])
    - name: asksForSecrets
      expression: |-
        ['approle', 'role', 'templates'].exists(key, 'pod.boostport.com/vault-' + key in variables.annotations) ||
        ['env', 'secrets'].exists(key, variables.annotations[?'pod.boostport.com/vault-' + key].orValue('').trim() != '') ||
        variables.secrets.exists(name, name.startsWith('from-vault.') || name in variables.definedSecrets)
    - name: isMissed
      expression: variables.asksForSecrets && !('pod.boostport.com/vault-init-container' in variables.annotations)
    # The API server records a pod's managers before admission, so only the policy's annotation has none.
    - name: isInjected
      expression: |-
        variables.annotations[?'pod.boostport.com/vault-init-container'].orValue('') == 'kubernetes-vault' &&
        !oldObject.metadata.?managedFields.orValue([]).exists(manager,
          dyn(manager).?fieldsV1[?'f:metadata'][?'f:annotations'][?'f:pod.boostport.com/vault-init-container'].hasValue())
    # After a reboot, a pod whose app has run can be Pending again.
    - name: waitsForInjected
      expression: |-
        variables.isInjected && oldObject.status.phase == 'Pending' &&
        oldObject.status.?initContainerStatuses.orValue([]).exists(c, c.name == 'kubernetes-vault' && !c.?ready.orValue(false)) &&
        !oldObject.status.?containerStatuses.orValue([]).exists(c,
          c.?state.?running.hasValue() || c.?state.?terminated.hasValue() || c.?lastState.?terminated.hasValue())
    - name: asksForRollouts
      expression: variables.annotations[?'pod.boostport.com/vault-on-change'].orValue('') == 'rollout'
    # A policy has no clock, so it can't tell how much of the secret's life is left.
    - name: hasExpiringSecret
      expression: |-
        variables.asksForRollouts &&
        oldObject.status.?initContainerStatuses.orValue([]).exists(c,
          c.name == variables.annotations[?'pod.boostport.com/vault-init-container'].orValue('') &&
          c.?state.?terminated.?message.orValue('').matches('^delivered: token .* (secret-ttl=|use=leases)'))
    - name: isFailedMember
      expression: |-
        variables.asksForRollouts && 'pod.boostport.com/vault-versions' in variables.annotations &&
        oldObject.metadata.?ownerReferences.orValue([]).exists(owner, owner.?controller.orValue(false) && owner.kind == 'StatefulSet') &&
        !oldObject.status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True')
    # A Job's pod is recreated too, but it must not have begun its work.
    - name: isRecreated
      expression: |-
        oldObject.metadata.?ownerReferences.orValue([]).exists(owner, owner.?controller.orValue(false) &&
          (owner.apiVersion == 'apps/v1' || (owner.apiVersion == 'batch/v1' && oldObject.status.phase == 'Pending')))
    # The API server deletes a pod without a node at once, and writes that into the options.
    - name: isGraceful
      expression: |-
        !has(oldObject.spec.nodeName) || [oldObject.spec.terminationGracePeriodSeconds].all(usual,
          request.options.?gracePeriodSeconds.orValue(usual) >= usual)
  # The controllers know the guard by the beginning of these messages. Their dry run breaks the first rule.
  validations:
    - expression: request.options.?preconditions.?uid.hasValue() && variables.isGraceful
      message: the controllers of kubernetes-vault may change only a pod whose UID they name, and may not shorten its grace period
    - expression: (variables.isMissed || variables.waitsForInjected || variables.hasExpiringSecret || variables.isFailedMember) && variables.isRecreated && request.namespace != 'kube-system'
      message: the controllers of kubernetes-vault may change only a workload's pod that asks for secrets and lacks their init container or still waits for it, or that asks for rollouts and either has a secret that expires or is a StatefulSet's unready pod from a rollout
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: kubernetes-vault-healing
  labels:
    app.kubernetes.io/component: healing-guard
  annotations:
    argocd.argoproj.io/sync-wave: '-1'
spec:
  policyName: kubernetes-vault-healing
  validationActions: [Deny]
