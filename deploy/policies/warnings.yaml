# Makes `kubectl apply` print what is wrong with the annotations, ours and those of the Vault Agent Injector. It never
# changes or refuses anything, not even if one of its expressions fails.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: kubernetes-vault
  labels:
    app: kubernetes-vault
spec:
  failurePolicy: Ignore
  matchConstraints:
    # include pieces/all-namespaces.yaml
    resourceRules:
      - { apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [pods], scope: '*' }
      - { apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments, statefulsets, daemonsets], scope: '*' }
      - { apiGroups: [argoproj.io], apiVersions: [v1alpha1], operations: [CREATE, UPDATE], resources: [rollouts], scope: '*' }
      - { apiGroups: [batch], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [jobs, cronjobs], scope: '*' }
  matchConditions:
    - name: watched
      expression: 'true'
    # Warnings about an object that has an owner would only reach its controller.
    - name: applied-by-a-user
      expression: '!has(object.metadata.ownerReferences)'
    # include pieces/concerns-vault.yaml
  # `kubernetes-vault inject` reads these variables by name.
  # keep errors warnings remarks
  variables:
    # include pieces/settings.yaml whole
    # include pieces/workload-errors.yaml

    # REMARKS, which don't make `kubernetes-vault inject` refuse a manifest.
    - name: lateAnnotations
      expression: |-
        has(request.operation) && request.kind.kind == 'Pod' && variables.asksUs && size(variables.requestInSkippedNamespace) == 0
          ? ['the pod has no init container, probably because a webhook added its annotations after the admission ' +
            'policies had run: add the annotations to the manifest'] : []
    # The controllers push only to a pod with annotations, and our container reads from them which secrets to get.
    - name: missingAnnotations
      expression: |-
        request.kind.kind == 'Pod' && size(variables.ourAnnotations) == 0 && variables.containers.exists(c, c.name == 'kubernetes-vault' &&
          ('VAULT_APPROLE' in c.env || 'VAULT_ROLE_ID_LOGIN' in c.env || size(variables.projectedAnnotations) > 0))
          ? ['the pod has the kubernetes-vault init container without its annotations, and will not start: if it is a copy from `kubectl debug`, ' +
            'add --keep-annotations'] : []
    - name: hasSidecar
      expression: |-
        (variables.asksUs && variables.isSidecar) || variables.containers.exists(c, 'KEEP_RENEWING' in c.env) ||
        (variables.agentAnnotations && variables.injector_asksAgent && variables.injector_isSidecar)
    # Two such pods would share one port on the node, and the scheduler would leave the second one Pending.
    - name: sharedHostPort
      expression: |-
        variables.pod.spec.?hostNetwork.orValue(false) && !('init-port' in variables.ourAnnotations) && variables.hasSidecar
          ? ["with hostNetwork, the sidecar uses the node's port 50000, and no other such pod can run on that node: give " +
            'each workload its own port, for example with the annotation pod.boostport.com/vault-init-port: "61000"'] : []
    # A workload's pod comes back from a backup without its owner, which adopts it later.
    - name: isPodOfWorkload
      expression: |-
        request.kind.kind == 'Pod' &&
        ['pod-template-hash', 'controller-revision-hash', 'rollouts-pod-template-hash'].exists(key, key in variables.pod.?metadata.?labels.orValue({}))
    - name: impossibleRollout
      expression: |-
        !variables.rollsOutOnChange || !variables.rollouts || variables.isPodOfWorkload ? []
        : request.kind.kind in ['Pod', 'Job', 'CronJob']
          ? ['vault-on-change: rollout works only for a Deployment, StatefulSet, DaemonSet or Argo Rollout: remove it from this ' + request.kind.kind]
        : ['strategy', 'updateStrategy'].map(key, dyn(object).spec[?key].?type.orValue(''))
          .filter(name, name in ['Recreate', 'OnDelete'])
          .map(name, 'vault-on-change: rollout does not work with the strategy ' + name + ': use RollingUpdate, or restart')

    - name: harmlessAnnotations
      expression: (variables.misplacedAnnotations + variables.unknownAnnotations).filter(message, !(message in variables.errors))
    - name: ineffectiveOnExpiry
      expression: |-
        variables.ourAnnotations[?'on-expiry'].orValue('ignore') == 'ignore' ? [] : ['vault-on-expiry has no effect unless it is "ignore"']

    # THE WARNINGS. `kubernetes-vault inject` refuses a manifest with these if it requests secrets, and only prints the
    # remarks. A pod arrives here after its mutation, with its problems in the init container.
    - name: warnings
      expression: |-
        (variables.errors + variables.unservedReferences + variables.ignoredRequest +
          (variables.asksUs ? []
            : variables.containers.filter(c, c.name.matches('^kubernetes-vault(-error)?$')).map(c, c.spec.?env.orValue([])).flatten()
              .filter(one, one.name == 'INJECTION_PROBLEMS').map(one, string(one.value)) +
              variables.malformedLines + variables.tooLittleMemory) +
          (request.kind.kind == 'Pod' ? [] : variables.expiryWarnings)).distinct()
    - name: remarks
      expression: |-
        variables.harmlessAnnotations + variables.lateAnnotations + variables.missingAnnotations + variables.sharedHostPort +
        variables.impossibleRollout + variables.ineffectiveAnnotations + variables.ineffectiveOnExpiry +
        (size(variables.overriddenVariables) > 0 ? [] : variables.shadowedVariables) +
        variables.unreadableFiles + variables.mountedTemplates + (request.kind.kind == 'Pod' ? variables.expiryWarnings : [])
    - name: messages
      expression: variables.warnings + variables.remarks
    # The policy for errors admits an update of a workload that already has one. But a forced apply deletes it first.
    - name: recreationWarning
      expression: |-
        request.operation == 'UPDATE' && (size(variables.errors) > 0 || (variables.asksUs && size(variables.unreplacedSecrets) > 0))
          ? ["with such an error, this " + request.kind.kind + " can't be created again, so correct it before a forced apply or a reinstallation"] : []
  validations:
    - expression: size(variables.messages) == 0
      # The API server drops a message of more than 5 KiB.
      messageExpression: |-
        (variables.messages.slice(0, [8, size(variables.messages)].min()) + variables.recreationWarning).join('; ')
      message: the kubernetes-vault annotations are invalid; run `kubernetes-vault inject` for details
