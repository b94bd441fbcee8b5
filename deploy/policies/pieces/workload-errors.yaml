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
    size(variables.misspelt) == 0 ? [] : variables.typos.transformList(i, typo,
      variables.canInject && typo.key.lowerAscii().matches('b[ost]{2,5}p.*/') && (string(variables.annotations[typo.key]).matches('=.*[/{]') ||
        (variables.getsNoSecrets && typo.key.lowerAscii().matches('/(v[aul]+t|(env|secrets?|templates?|(app)?role)$)') &&
          typo.nearest in ${askForAnything})) ? [variables.unknownAnnotations[i]] : []).flatten()
- name: requestWithoutLogin
  expression: |-
    variables.getsNoSecrets && (${askForSecrets} + ['role']).exists(key, key in variables.ourAnnotations) ? [variables.whyNoLogin] : []
# The Injector reads its annotations from the pod too.
- name: misplacesInjectorRequest
  expression: |-
    request.kind.kind != 'Pod' && variables.canInject && !variables.asksUs && !('agent-annotations' in variables.ourAnnotations) &&
    [dyn(object), dyn(object).spec.?jobTemplate.orValue({})].map(outer, outer.?metadata.?annotations.orValue({})).exists(outer,
      'vault.hashicorp.com/agent-inject' in variables.annotations
        ? 'agent-inject' in variables.injector_agentFlags &&
          outer.exists(key, key.startsWith('vault.hashicorp.com/agent-inject-secret-') && !(key in variables.annotations))
        : string(outer[?'vault.hashicorp.com/agent-inject'].orValue('')).matches('^(?i)(1|t|true)$'))
# That is our error only where we stand in for the Injector.
- name: misplacedInjectorRequests
  expression: |-
    dyn(namespaceObject).metadata.?labels[?'pod.boostport.com/vault-agent-annotations'].orValue('') == 'enabled' &&
    variables.agentAnnotations && variables.misplacesInjectorRequest ? variables.misplacedAnnotations : []
# A setting: the controllers' namespace, which the mutating policies skip like kube-system.
- name: controllersNamespace
  expression: "'kubernetes-vault'"
# `kubernetes-vault inject`, whose request has no operation, can serve these namespaces.
- name: requestInSkippedNamespace
  expression: |-
    has(request.operation) && request.namespace in ['kube-system', variables.controllersNamespace] && variables.asksUs
      ? ['pods in ' + request.namespace + ' get no secrets from Vault: move the workload to another namespace, or use a real Secret (docs/how-to/real-secrets.md)']
      : []
# A variable of vault-env that no container gets. One that reads its name from a file is the app's own copy of our entry.
- name: overriddenVariables
  expression: |-
    !variables.asksUs || size(variables.apps) == 0 ? [] : variables.envNames.filter(name, variables.apps.all(c, name in c.env &&
      !c.spec.env.exists(entry, entry.?valueFrom.?fileKeyRef.?key.orValue('') == name)))
      .map(name, 'every container that would get ' + name + ' sets it in its own env, which overrides the secret' +
        (variables.apps.exists(c, c.spec.env.exists(entry, entry.?name.orValue('') == name && entry.?value.orValue('').contains('$(' + name + ')')))
          ? ', and $(' + name + ') is not expanded there: give the secret another name in vault-env'
          : ': remove that entry, or remove ' + name + ' from vault-env'))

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
    variables.misplacedRequests + variables.misspeltRequests + variables.requestWithoutLogin +
    variables.misplacedInjectorRequests + variables.requestInSkippedNamespace + variables.overriddenVariables +
    (!variables.asksUs ? [] : variables.problems + variables.malformedLines + variables.tooLittleMemory)
