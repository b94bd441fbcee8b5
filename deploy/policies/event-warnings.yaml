# Writes the ignored annotations that `kubectl apply` warns of into the pod's annotation pod.boostport.com/warnings, one on each
# line. A controller makes an Event of them, because no one reads the warnings of a GitOps tool. Mistakes that keep a
# pod from starting are not among them: the init container reports those, except on Windows, where it can't run.
#
# It changes nothing else, and never refuses a pod, not even if one of its expressions fails.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  # The chart, and event-warnings/kustomization.yaml, replace the name and remove the namespace.
  name: kubernetes-vault
  namespace: event-warnings
  labels:
    app: kubernetes-vault
spec:
  failurePolicy: Ignore
  # It looks again after a webhook has changed the pod.
  reinvocationPolicy: IfNeeded
  matchConstraints:
    # include pieces/scope.yaml
    resourceRules:
      - { apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [pods], scope: '*' }
  matchConditions:
    - name: watched
      expression: 'true'
    - name: annotated
      expression: |-
        object.metadata.?annotations.orValue({}).exists(key, key.matches('(?i)vault|b[ost]{2,5}p')) ||
        object.metadata.?labels[?'pod.boostport.com/vault-approle'].hasValue() ||
        object.spec.?imagePullSecrets.orValue([]).exists(s, s.?name.orValue('').startsWith('from-vault.')) ||
        // A volume from Vault can name an owner that its files don't get.
        dyn(object).spec.?volumes.orValue([]).exists(v, has(v.secret) && v.secret.?secretName.orValue('').startsWith('from-vault.') ||
          has(v.projected) && v.projected.?sources.orValue([]).exists(s, s.?secret.?name.orValue('').startsWith('from-vault.')))
  variables:
    # include pieces/settings.yaml whole
    # include pieces/ignored-annotations.yaml

    # THE PATCH. A copy of a pod may have the annotation already.
    - name: text
      expression: |-
        (variables.osProblems.filter(problem, variables.asksUs || variables.hasFailedInjection) +
          variables.ignoredAnnotations + variables.ineffectiveAnnotations + variables.shadowedVariables + variables.unreadableFiles +
          variables.mountedTemplates)
          .transformList(i, line, i < 5 ? line.findAll('^.{0,600}', 1) : [])
          .flatten().join('\n')
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: |-
          variables.text == variables.annotations[?'pod.boostport.com/warnings'].orValue('') ?
            # include pieces/no-change.cel
          : variables.text == '' ? [JSONPatch{op: 'remove', path: '/metadata/annotations/pod.boostport.com~1warnings'}]
          : size(variables.annotations) == 0
            ? [JSONPatch{op: 'add', path: '/metadata/annotations', value: {'pod.boostport.com/warnings': variables.text}}]
          : [JSONPatch{op: 'add', path: '/metadata/annotations/pod.boostport.com~1warnings', value: variables.text}]
