# Written by `make generate` from deploy/policies/not-injected.yaml and its pieces. Change those.
#
# For a cluster that uses `kubernetes-vault inject`: denies a workload that requests secrets, but wasn't injected. It
# denies only the request that introduces this. Its CEL must compile on Kubernetes 1.30, so it shares no variables with
# the other policies.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: kubernetes-vault-errors
  labels:
    app: kubernetes-vault
spec:
  failurePolicy: Ignore
  matchConstraints:
    matchPolicy: Equivalent
    objectSelector: {}
    namespaceSelector:
      matchExpressions:
        - { key: kubernetes.io/metadata.name, operator: NotIn, values: [kubernetes-vault] }
    # Pods are never denied, so that an evicted one always returns.
    resourceRules:
      - { apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments, statefulsets, daemonsets], scope: '*' }
      - { apiGroups: [argoproj.io], apiVersions: [v1alpha1], operations: [CREATE, UPDATE], resources: [rollouts], scope: '*' }
      - { apiGroups: [batch], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [jobs, cronjobs], scope: '*' }
  matchConditions:
    # `kubernetes-vault inject` takes a policy with a condition named `watched` for the one that warns.
    - name: watched-workload
      expression: 'true'
    # The denial of an owned object would only reach its controller. A restore brings back what has run before, and its label
    # stays on the object. Helm takes the hooks of a deletion or rollback from the stored release, which nobody can correct.
    - name: applied-by-a-user
      expression: |-
        !has(object.metadata.ownerReferences) &&
        object.metadata.?labels[?'velero.io/restore-name'].orValue('') in
          ['', request.operation == 'CREATE' ? '' : oldObject.metadata.?labels[?'velero.io/restore-name'].orValue('')] &&
        !object.metadata.?annotations[?'helm.sh/hook'].orValue('').matches('delete|rollback')
    # If `kubectl apply --force` has deleted a workload and can't create the new one, it puts the old one back. Only such an
    # object arrives with a manager of its status, because `kubectl get` omits the managers.
    - name: not-put-back
      expression: |-
        request.operation != 'CREATE' || !dyn(object).metadata.?managedFields.orValue([]).exists(entry, entry.?subresource.orValue('') == 'status')
    # Helm doesn't always pass its hooks to a post-renderer.
    - name: no-hook
      expression: "!('helm.sh/hook' in object.metadata.?annotations.orValue({}))"
  variables:
    # A setting: not empty if the names from-vault.NAME are served.
    - name: fromVault
      expression: "''"
    # For the workload, and for what it was before an update.
    - name: lacksContainer
      expression: |-
        (request.operation == 'CREATE' ? [dyn(object)] : [dyn(object), dyn(oldObject)])
          .map(one, has(one.spec.jobTemplate) ? one.spec.jobTemplate.spec.template : one.spec.template)
          .map(pod, !('pod.boostport.com/vault-init-container' in pod.?metadata.?annotations.orValue({})) && (
            ['approle', 'role', 'env', 'secrets', 'templates', 'as-secret'].exists(key, 'pod.boostport.com/vault-' + key in pod.?metadata.?annotations.orValue({})) ||
            variables.fromVault != '' && (
              [pod.spec.?initContainers.orValue([]), pod.spec.containers].exists(containers, containers.exists(c,
                c.?env.orValue([]).exists(e, e.?valueFrom.?secretKeyRef.?name.orValue('').startsWith('from-vault.')))) ||
              pod.spec.?volumes.orValue([]).exists(v, v.?secret.?secretName.orValue('').startsWith('from-vault.') ||
                v.?projected.?sources.orValue([]).exists(s, s.?secret.?name.orValue('').startsWith('from-vault.'))))))
  validations:
    - expression: "!variables.lacksContainer[0] || (request.operation == 'UPDATE' && variables.lacksContainer[1])"
      # The default is Invalid, on which `kubectl apply --force`, Flux and Argo CD may delete the running workload.
      reason: Forbidden
      message: >-
        the workload requests secrets from Vault, but has no init container to fetch them: pass its manifest through
        `kubernetes-vault inject` (docs/how-to/older-clusters.md)
