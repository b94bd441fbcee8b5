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

# include pieces/malformed-lines.yaml

# REQUESTS THAT ARE LOST. A misplaced or misspelt annotation is an error only if the app loses secrets by it. Otherwise
# the revision works, and `kubectl rollout undo` must be able to return to it.
- name: getsNoSecrets
  expression: variables.canInject && !variables.asksUs && !('vault.hashicorp.com/agent-inject' in variables.annotations)
- name: misplacedRequests
  expression: |-
    variables.canInject && request.kind.kind != 'Pod' && [dyn(object), dyn(object).spec.?jobTemplate.orValue({})].exists(outer,
      (variables.getsNoSecrets ? ${askForAnything} : variables.asksUs ? ${askForSecrets} : []).exists(key,
        !(key in variables.ourAnnotations) && 'pod.boostport.com/vault-' + key in outer.?metadata.?annotations.orValue({})))
      ? variables.misplacedAnnotations : []
# A key without our prefix may be another tool's.
- name: misspeltRequests
  expression: |-
    variables.unknownAnnotations.filter(message, [message.split(' ')[0]].all(key,
      variables.canInject && key.lowerAscii().matches('b[ost]{2,5}p.*/') && (string(variables.annotations[key]).matches('=.*[/{]') ||
        (variables.getsNoSecrets && key.lowerAscii().matches('/(v[aul]+t|(env|secrets?|templates?|(app)?role)$)') &&
          ${askForAnything}.exists(name, message.endsWith('/vault-' + name))))))
- name: requestWithoutLogin
  expression: |-
    variables.getsNoSecrets && (${askForSecrets} + ['role']).exists(key, key in variables.ourAnnotations) ? [variables.whyNoLogin] : []
# `kubernetes-vault inject`, whose request has no operation, can serve this namespace.
- name: requestInKubeSystem
  expression: |-
    has(request.operation) && request.namespace == 'kube-system' && variables.asksUs
      ? ['pods in kube-system get no secrets from Vault: move the workload to another namespace, or use a real Secret (docs/how-to/real-secrets.md)']
      : []

# The init container requires about 16Mi, even for a token alone. A limit of 0 means none.
- name: tooLittleMemory
  expression: |-
    [variables.ourAnnotations[?'limits-memory'].orValue('0')].filter(limit, size(variables.formatProblems) == 0 &&
      quantity(limit).isGreaterThan(quantity('0')) && !quantity(limit).isGreaterThan(quantity('10Mi')))
      .map(limit, "the init container can't start with vault-limits-memory: " + limit + '; set at least 64Mi, or remove the annotation')

# include pieces/expiring-secrets.yaml

# THE ERRORS: the pods can't start, or would start without their secrets. Unlike `problems`, this list stops no pod.
- name: errors
  expression: |-
    variables.misplacedRequests + variables.misspeltRequests + variables.requestWithoutLogin + variables.requestInKubeSystem +
    (!variables.asksUs ? [] : variables.problems + variables.malformedVariables + variables.malformedFiles +
      variables.malformedDefinitions + variables.tooLittleMemory)
