# Whether the policy for the injector's annotations is installed.
- name: agentAnnotations
  expression: 'true'

# include pieces/pod.yaml

# include pieces/own-request.yaml

# include pieces/agent-request.yaml as injector_

# OVERSIGHTS: the pod starts, but not with what its author meant. First, annotations that are almost ours.
- name: misspelt
  expression: |-
    variables.annotations.map(key, string(key)).filter(key,
      !key.matches(r'^pod\.boostport\.com/vault-(approle|env|secrets|renew|keep-alive|role-id|containers|on-change)$') &&
      !key.matches(r'^pod\.boostport\.com/(vault-init-port|vault-init-container|warnings)$') &&
      (key.lowerAscii().matches(r'^pod\.boostport\.com/|\bb[ost]{2,5}p[a-z.]*[/._-]v[aul]+t|^(pod.*/)?vault.?app.?role$') ||
        (key.lowerAscii().matches('(^|/)vault.?(env|secrets)$') && variables.annotations[key].matches(r'^[^{]*=\s*\S+/'))))
# Our annotations, each with what a misspelling of it tends to keep. The first that matches is the nearest.
- name: likenesses
  expression: |-
    [['role-id', 'role.?id'], ['approle', 'app|rol'], ['env', 'env|evn|var'], ['secrets', 'sec|crets?$|file'],
      ['on-change', 'cha|restart'], ['renew', 'ren'], ['keep-alive', 'ke+p|live'], ['init-container', 'init.*con'],
      ['containers', 'con|ainer'], ['init-port', 'port']]
- name: unknown
  expression: |-
    variables.misspelt.sort().join(' ').findAll(r'\S+', 8).map(key, key + ' is unknown: ' +
      variables.likenesses.filter(one, key.lowerAscii().findAll('[^/]+$', 1)[0].matches(one[1]))
        .map(one, 'the nearest name is pod.boostport.com/vault-' + one[0])[?0]
        .orValue('use vault-approle, -env, -secrets, -renew, -on-change, -role-id or -containers'))
# The variables of our init container, if a policy or `inject` has added it and found no problem.
- name: injectedEnv
  expression: |-
    variables.containers.filter(c, c.name == 'kubernetes-vault' && c.name == variables.ours[?'init-container'].orValue('') &&
      'VAULT_APPROLE' in c.env && !('INJECTION_PROBLEMS' in c.env) &&
      c.spec.?volumeMounts.orValue([]).exists(one, one.name == 'kubernetes-vault')).map(c, c.spec.env).flatten()
- name: isInjected
  expression: size(variables.injectedEnv) > 0
- name: projected
  expression: |-
    variables.pod.spec.?volumes.orValue([]).filter(one, one.name == 'kubernetes-vault-annotations')
      .map(one, one.?downwardAPI.?items.orValue([]).map(item, item.path)).flatten()
# The apps, without the containers that others have added to the pod after ours.
- name: served
  expression: |-
    variables.apps.filter(c, c.name != 'kubernetes-vault' && (!variables.isInjected || request.kind.kind != 'Pod' ||
      c.name in variables.chosen || c.spec.?volumeMounts.orValue([]).exists(one, one.name == 'kubernetes-vault')))
# The annotations that have changed since that container was added, as in a copy of a pod.
- name: outdated
  expression: |-
    !variables.isInjected ? [] : [
      variables.injectedEnv.exists(one, one.name == 'VAULT_APPROLE' && one.?value.orValue('') != variables.role &&
        variables.role.matches(r'^[\w.-]+$')) ? 'vault-approle' : '',
      variables.served.exists(c, variables.names.exists(name, !(name in c.env))) ? 'vault-env' : '',
      size(variables.lines.secrets) > 0 && !('pod.boostport.com/vault-secrets' in variables.projected) ? 'vault-secrets' : '',
      variables.restarts != variables.injectedEnv.exists(one, one.name == 'RESTART_CONTAINERS') ? 'vault-on-change' : '',
      'renew' in variables.ours && variables.isSidecar != variables.injectedEnv.exists(one, one.name == 'KEEP_RENEWING')
        ? 'vault-renew' : '',
      variables.projected.exists(key, key.startsWith('vault.hashicorp.com/'))
        ? variables.injector_agent.filter(key, key.matches('^agent-inject-(secret|template|file|perms)-') &&
          !('vault.hashicorp.com/' + key in variables.projected)).sort()[?0].orValue('') : ''
    ].filter(key, key != '')
- name: oversights
  expression: |-
    variables.unknown +
    (variables.agentAnnotations && variables.injector_asksAgent
      ? (variables.injector_unsupported.map(what, what + ' is not supported') + variables.injector_problems)
        .map(why, 'left to the Vault Agent Injector, because ' + why)
      : variables.asksUs ? []
      : !('approle' in variables.ours)
        ? (variables.pod.?metadata.?labels[?'pod.boostport.com/vault-approle'].hasValue()
          ? ['pod.boostport.com/vault-approle has no effect as a label: move it to the annotations']
          : size(variables.ours) > 0 ? ['the pod names no AppRole: add pod.boostport.com/vault-approle'] : [])
      : size(variables.outdated) > 0
        ? ['our init container was added before the last change of ' + variables.outdated.join(' and ') +
          ', and does not follow it: create the pod from its original manifest, or run `kubernetes-vault inject` again']
      : variables.hasSecrets && !variables.containers.exists(c, 'ANNOTATIONS_PATH' in c.env)
        ? ['vault-env and vault-secrets have no effect with an init container of your own: remove it, and vault-init-container']
      : [])
# The variables of vault-env that an app sets itself. An entry is ours if it or the next one reads its name from a file.
- name: overridden
  expression: |-
    variables.served.filter(c, size(variables.names) > 0 && (variables.asksUs || variables.isInjected)).map(c,
      c.env.transformList(i, name,
        [int(i), int(i) + 1].exists(at, at < size(c.env) && c.spec.env[at].?valueFrom.?fileKeyRef.?key.orValue('') == name) ||
          !(name in variables.names) ? []
        : ['the container ' + c.name + ' sets ' + name + ' in its own env, which replaces the secret' +
          (c.spec.env[i].?value.orValue('').contains('$(' + name + ')')
            ? ', and $(' + name + ') is not expanded there: give the secret another name in vault-env'
            : ': remove that entry')]).flatten()).flatten()
