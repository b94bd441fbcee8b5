# The right to patch a workload is the right to run anything in its namespace. This policy leaves the controllers one
# annotation of it: docs/how-to/rollouts.md. The label and the sync wave let kubectl and Argo CD apply it before the right.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: kubernetes-vault-rollouts
  labels:
    app: kubernetes-vault
    app.kubernetes.io/component: rollouts-guard
  annotations:
    argocd.argoproj.io/sync-wave: '-1'
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: ['*']
        operations: ['*']
        scope: '*'
        # With their subresources, such as scale, in case another role grants those.
        resources: [deployments/*, statefulsets/*, daemonsets/*]
  matchConditions:
    # The chart puts the exact name here. This one holds in whichever namespace an overlay puts the controllers.
    - name: the-controllers
      expression: request.userInfo.username.matches('^system:serviceaccount:[^:]+:kubernetes-vault$')
  variables:
    - name: isUpdate
      expression: request.operation == 'UPDATE' && request.?subResource.orValue('') == ''
    # The old and the new object, without the annotation and without what the API server itself changes with it.
    - name: rest
      expression: |-
        [dyn(oldObject), dyn(object)].map(it, [
          dyn(it.metadata.transformMap(key, value, !(key in ['generation', 'managedFields', 'annotations']), value)),
          dyn(it.metadata.?annotations.orValue({}).transformMap(key, value, key != 'deprecated.daemonset.template.generation', value)),
          dyn(it.spec.transformMap(key, value, key != 'template', value)),
          dyn(it.spec.template.spec),
          dyn(it.spec.template.metadata.transformMap(key, value, key != 'annotations', value)),
          dyn(it.spec.template.metadata.?annotations.orValue({}).transformMap(key, value, key != 'pod.boostport.com/vault-versions', value))
        ])
  # The controllers know the guard by the beginning of these messages.
  validations:
    - expression: variables.isUpdate && variables.rest[0] == variables.rest[1]
      message: the controllers of kubernetes-vault may change only the annotation pod.boostport.com/vault-versions
    - expression: |-
        variables.isUpdate &&
          dyn(oldObject).spec.template.metadata.?annotations[?'pod.boostport.com/vault-on-change'].orValue('') == 'rollout'
      message: 'the controllers of kubernetes-vault may change only workloads with vault-on-change: rollout'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: kubernetes-vault-rollouts
  labels:
    app: kubernetes-vault
    app.kubernetes.io/component: rollouts-guard
  annotations:
    argocd.argoproj.io/sync-wave: '-1'
spec:
  policyName: kubernetes-vault-rollouts
  validationActions: [Deny]
---
# The controllers record each revision's versions in one ConfigMap of each namespace. This policy leaves them one key of it.
# With any label, they could feed that ConfigMap to another tool, and with a finalizer, keep the namespace from being deleted.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: kubernetes-vault-rollouts-record
  labels:
    app: kubernetes-vault
    app.kubernetes.io/component: rollouts-guard
  annotations:
    argocd.argoproj.io/sync-wave: '-1'
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: ['']
        apiVersions: ['*']
        operations: ['*']
        scope: '*'
        resources: [configmaps]
  matchConditions:
    - name: the-controllers
      expression: request.userInfo.username.matches('^system:serviceaccount:[^:]+:kubernetes-vault$')
  variables:
    # The old and the new object, without the key, the marks that tell Velero and Reloader to ignore it, and what the API server itself
    # sets. A new one is compared with an empty one.
    - name: rest
      expression: |-
        [request.operation == 'CREATE' ? dyn({'metadata': {}}) : dyn(oldObject), dyn(object)].map(it, [
          dyn(it.metadata.transformMap(key, value, !(key in ['name', 'namespace', 'uid', 'creationTimestamp', 'resourceVersion', 'managedFields', 'labels', 'annotations']), value)),
          dyn(it.metadata.?labels.orValue({}).transformMap(key, value, key != 'velero.io/exclude-from-backup', value)),
          dyn(it.metadata.?annotations.orValue({}).transformMap(key, value, key != 'reloader.stakater.com/ignore', value)),
          dyn(it.?data.orValue({}).transformMap(key, value, key != 'revisions', value)),
          dyn(it.?binaryData.orValue({})),
          dyn(it.?immutable.orValue(false))
        ])
  validations:
    - expression: |-
        request.operation in ['CREATE', 'UPDATE'] && request.name == 'kubernetes-vault-versions' &&
          variables.rest[0] == variables.rest[1]
      message: the controllers of kubernetes-vault may change only the key revisions of the ConfigMap kubernetes-vault-versions
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: kubernetes-vault-rollouts-record
  labels:
    app: kubernetes-vault
    app.kubernetes.io/component: rollouts-guard
  annotations:
    argocd.argoproj.io/sync-wave: '-1'
spec:
  policyName: kubernetes-vault-rollouts-record
  validationActions: [Deny]
