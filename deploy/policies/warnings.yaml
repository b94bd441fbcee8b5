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
    # include pieces/scope.yaml
    resourceRules:
      - { apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [pods], scope: '*' }
      - { apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments, statefulsets, daemonsets], scope: '*' }
      - { apiGroups: [argoproj.io], apiVersions: [v1alpha1], operations: [CREATE, UPDATE], resources: [rollouts], scope: '*' }
      - { apiGroups: [batch], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [jobs, cronjobs], scope: '*' }
  matchConditions:
    - name: watched
      expression: 'true'
    # Warnings about an object that has an owner would only reach its controller. A pod that has nothing to do with
    # Vault is left out too, because the checks below take several milliseconds.
    - name: applied-by-a-user
      expression: |-
        !has(object.metadata.ownerReferences) && (request.kind.kind != 'Pod' ||
          object.metadata.?annotations.orValue({}).exists(key, key.matches('(?i)vault|b[ost]{2,5}p')) ||
          object.metadata.?labels[?'pod.boostport.com/vault-approle'].hasValue() ||
          dyn(object).spec.?initContainers[?0].?name.orValue('') == 'kubernetes-vault' ||
          dyn(object).spec.?imagePullSecrets.orValue([]).exists(s, s.?name.orValue('').startsWith('from-vault.')) ||
          # include pieces/names-from-vault.cel
        )
  # `kubernetes-vault inject` reads these variables by name.
  # keep warnings remarks
  variables:
    # include pieces/settings.yaml whole
    # include pieces/ignored-annotations.yaml

    # ANNOTATIONS IN THE WRONG PLACE: on a workload or its job template, and not on its pods.
    - name: misplacedAnnotations
      expression: |-
        (request.kind.kind == 'Pod' ? [] : [dyn(object), dyn(object).spec.?jobTemplate.orValue({})])
          .transformList(i, outer, outer.?metadata.?annotations.orValue({}).exists(key, !(key in variables.annotations) && (
            key in ${misplacedKeys} ||
            (key.matches(r'^vault\.hashicorp\.com/agent-inject(-secret-.+)?$') && variables.agentAnnotations &&
              dyn(namespaceObject).metadata.?labels[?'pod.boostport.com/vault-agent-annotations'].orValue('') == 'enabled')))
            ? ['the annotations have no effect on the ' + request.kind.kind + (i == 0 ? ' itself' : "'s jobTemplate") +
              ': move them to its pod template'] : []).flatten()

    # MISTAKES that keep the pod from starting. A pod arrives here after its mutation, with its problems in the init
    # container. A folded line has swallowed the next one: after a path, after a comma, or after a template.
    - name: foldedLine
      expression: |-
        [r'^[^=]+= *[\w-]+/[^"\x27{]* = ', r'^[^{]*#[^\s#]*[,;] ?[\w.-]+ ?= ?[^\s#]+/[^\s#]+#',
          r'\}\}[^{}]*\s[\w./-]+ *(\[[^\]]*\] *)?(= *[\w-]+/[^\s#{]+#\w|= +[\w-]+/[\w-]+/)',
          r'\}\}[^{}]*\s([A-Z][A-Z\d_]*|[\w/-]+\.[\w.-]+) +(\[[^\]]*\] *)?= +[^\s{]*\{\{[^}]*(secret|pkiCert) '].join('|')
    - name: foldedLineAdvice
      expression: "'this looks like several lines in one, so give each its own line, and in YAML write | instead of >'"
    # A path for examples, in the folder that the pod may read.
    - name: examplePath
      expression: |-
        [string(variables.namespaceRoles[?'folder'].orValue('secret/apps'))]
          .map(layout, layout + (layout.contains('{namespace}') ? '/db' : '/{namespace}/db'))[0].split('{namespace}').join(request.namespace)
    # The cases are a line that asks for all fields, a line with several names, and a line with one name.
    - name: malformedVariables
      expression: |-
        variables.lines.env.map(line,
          (!line.contains('{{') && line.matches(r'^\*|^[^=]*\*\s*=|#\*(\s|$)|^[^\s=#]*/[^\s=#]*$|^[A-Za-z_][\w.-]*\s*=\s*[^\s#]*/[^\s#]*$')
            ? ['each environment variable must be listed by name, so write NAME = PATH#FIELD, or A, B = PATH for the fields A and B; ' +
              'for all fields, request a .env file in vault-secrets']
            : line.matches(r'^[A-Za-z_][\w.-]*(\s*,\s*[A-Za-z_][\w.-]*)+\s*(\[.*\])?\s*=')
              && !line.findAll('^.{0,400}', 1)[0].matches(variables.foldedLine)
            ? (line.matches(r'^[^=]*=\s*[^\s/#{]*/[^\s#]+(\s|$)') ? [] : ['write A, B = PATH, without #FIELD, for the fields A and B'])
            : !line.matches(r'^[A-Za-z_][\w.-]*(\s*,\s*[\w.-]+)*\s*(\[.*\])?\s*=\s*([^\s/]*/\S+#\S|.*\{\{)')
            ? ['write NAME = PATH#FIELD, such as DB_PASSWORD = ' + variables.examplePath + '#password']
            : line.findAll('^.{0,400}', 1)[0].matches(variables.foldedLine) ? [variables.foldedLineAdvice] : []
          ).map(advice, 'vault-env has the line ' + strings.quote(line.findAll('^.{0,120}', 1)[0]) + ': ' + advice)).flatten()
    - name: malformedFiles
      expression: |-
        variables.lines.secrets.map(line,
          (!line.matches(r'^[^\s=]+\s*(\[.*\])?\s*=\s*([^\s/]*/\S|.*\{\{)') ? ['write FILE = PATH, such as db.json = ' + variables.examplePath]
            : line.findAll('^.{0,400}', 1)[0].matches(variables.foldedLine) ? [variables.foldedLineAdvice] : []
          ).map(advice, 'vault-secrets has the line ' + strings.quote(line.findAll('^.{0,120}', 1)[0]) + ': ' + advice)).flatten()
    - name: malformedDefinitions
      expression: |-
        ('\n' + variables.ourAnnotations[?'as-secret'].orValue('')).findAll(r'\n[ \t]*[^#\s][^\n]*', 100).map(line, line.trim())
          .map(line, (!line.matches(r'^[a-z0-9][a-z0-9.-]*/[\w.-]*\s*(\[.*\])?\s*=\s*([^\s/]*/\S|.*\{\{)')
            ? ['write SECRET/ = PATH, or SECRET/KEY = PATH#FIELD, such as payments-db/ = ' + variables.examplePath]
            : line.findAll('^.{0,400}', 1)[0].matches(variables.foldedLine) ? [variables.foldedLineAdvice] : []
          ).map(advice, 'vault-as-secret has the line ' + strings.quote(line.findAll('^.{0,120}', 1)[0]) + ': ' + advice)).flatten()

    # REMARKS, which don't make `kubernetes-vault inject` refuse a manifest.
    - name: lateAnnotations
      expression: |-
        has(request.operation) && request.kind.kind == 'Pod' && variables.asksUs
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

    # THE WARNINGS. `kubernetes-vault inject` refuses a manifest with these, and only prints the remarks.
    - name: warnings
      expression: |-
        variables.misplacedAnnotations + variables.ignoredAnnotations +
        (variables.asksUs ? variables.problems
          : variables.containers.filter(c, c.name.matches('^kubernetes-vault(-error)?$')).map(c, c.spec.?env.orValue([])).flatten()
            .filter(one, one.name == 'INJECTION_PROBLEMS').map(one, string(one.value))) +
        variables.malformedVariables + variables.malformedFiles + variables.malformedDefinitions
    - name: remarks
      expression: |-
        variables.lateAnnotations + variables.missingAnnotations + variables.sharedHostPort + variables.impossibleRollout +
        variables.ineffectiveAnnotations + variables.shadowedVariables + variables.unreadableFiles
    - name: messages
      expression: variables.warnings + variables.remarks
  validations:
    - expression: size(variables.messages) == 0
      # The API server drops a message of more than 5 KiB.
      messageExpression: |-
        variables.messages.slice(0, [8, size(variables.messages)].min()).join('; ')
      message: the kubernetes-vault annotations are invalid; run `kubernetes-vault inject` for details
