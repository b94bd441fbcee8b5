# Whether the policy for the injector's annotations is installed.
- name: agentAnnotations
  expression: 'true'
# include pieces/rollouts-setting.yaml

# include pieces/pod.yaml
# include pieces/assigned-role.yaml

# include pieces/secret-references.yaml

# include pieces/own-request.yaml

# include pieces/own-files.yaml

# include pieces/own-problems.yaml

# include pieces/agent-request.yaml as injector_

# IGNORED ANNOTATIONS: the pod starts, but not with what its author meant. First, annotations that are almost ours.
- name: misspelt
  expression: |-
    variables.annotations.filter(key,
      !(key in ${knownKeys}) &&
      (key.lowerAscii().matches(r'^pod\.boostport\.com/|\bb[ost]{2,5}p[a-z.]*[/._-]v[aul]+t|^(pod.*/)?vault.?app.?role$') ||
        (key.lowerAscii().matches('(^|/)vault.?(env|secrets)$') && variables.annotations[key].matches(r'^[^{]*=\s*\S+/'))))
      .map(key, string(key))
# Our annotations, each with a regular expression for its usual misspellings. The first that matches is suggested.
- name: spellingHints
  expression: |-
    ${spellingHints}
- name: typos
  expression: |-
    variables.misspelt.sort().join(' ').findAll(r'\S+', 8).map(key, {'key': key,
      'nearest': variables.spellingHints.filter(one, key.lowerAscii().findAll('[^/]+$', 1)[0].matches(one[1])).map(one, one[0])[?0].orValue('')})
- name: unknownAnnotations
  expression: |-
    size(variables.misspelt) == 0 ? [] : variables.typos.map(typo, typo.key + ' is unknown: ' + (typo.nearest != ''
      ? 'the nearest name is pod.boostport.com/vault-' + typo.nearest
      : 'use vault-approle, -role, -env, -secrets, -templates, -folder, -renew, -on-change or -containers'))
# Our init container, if a policy or `inject` has added it and found no problem. Then its variables, and their names.
- name: injected
  expression: |-
    variables.containers.filter(c, c.name == 'kubernetes-vault' && c.name == variables.ourAnnotations[?'init-container'].orValue('') &&
      ['VAULT_APPROLE', 'VAULT_ROLE', 'VAULT_ROLE_ID_LOGIN'].exists(name, name in c.env) &&
      !('INJECTION_PROBLEMS' in c.env) &&
      c.spec.?volumeMounts.orValue([]).exists(one, one.name == 'kubernetes-vault'))
- name: injectedEnv
  expression: variables.injected.map(c, c.spec.env).flatten()
- name: injectedNames
  expression: variables.injected.map(c, c.env).flatten()
- name: isInjected
  expression: size(variables.injected) > 0
# The annotations that our container needs. It also has a file for vault-refresh-at, which may stay empty.
- name: projectedAnnotations
  expression: |-
    variables.pod.spec.?volumes.orValue([]).filter(one, one.name == 'kubernetes-vault-annotations')
      .map(one, one.?downwardAPI.?items.orValue([]).map(item, item.path)).flatten()
      .filter(path, path != 'pod.boostport.com/vault-refresh-at')
# The apps, without the containers that others have added to the pod after ours.
- name: injectedApps
  expression: |-
    variables.apps.filter(c, !c.name.matches('^kubernetes-vault(-sidecar)?$') && (!variables.isInjected || request.kind.kind != 'Pod' ||
      c.name in variables.listedContainers || c.spec.?volumeMounts.orValue([]).exists(one, one.name == 'kubernetes-vault')))
# The annotations that have changed since that container was added, as in a copy of a pod.
- name: changedAnnotations
  expression: |-
    !variables.isInjected ? [] : [
      variables.role.matches(r'^[\w.-]+$') && !variables.injectedEnv.exists(one,
        one.name in ['VAULT_APPROLE', 'VAULT_ROLE'] && one.?value.orValue('') == variables.role)
        ? ('approle' in variables.ourAnnotations ? 'vault-approle' : 'vault-role') : '',
      ('APP_FOLDER' in variables.injectedNames
        ? variables.injectedEnv.map(one, one.name == 'APP_FOLDER', one.?value.orValue('')).join('') : '') !=
        ('folder' in variables.ourAnnotations ? variables.folder : '') ? 'vault-folder' : '',
      ('templates' in variables.ourAnnotations) != ('TEMPLATES_PATH' in variables.injectedNames) ? 'vault-templates' : '',
      variables.injectedApps.exists(c, variables.envNames.exists(name, !(name in c.env))) ? 'vault-env' : '',
      size(variables.lines.secrets) > 0 && !('pod.boostport.com/vault-secrets' in variables.projectedAnnotations) ? 'vault-secrets' : '',
      variables.restartsOnChange != ('RESTART_CONTAINERS' in variables.injectedNames) ||
        variables.rollsOutOnChange != ('REPORT_VERSIONS' in variables.injectedNames) ? 'vault-on-change' : '',
      'renew' in variables.ourAnnotations && variables.isSidecar != ['KEEP_RENEWING', 'STATE_PATH'].exists(name, name in variables.injectedNames)
        ? 'vault-renew' : '',
      variables.projectedAnnotations.exists(key, key.startsWith('vault.hashicorp.com/'))
        ? variables.injector_agent.filter(key, key.matches('^agent-inject-(secret|template|file|perms)-') &&
          !('vault.hashicorp.com/' + key in variables.projectedAnnotations)).sort()[?0].orValue('') : ''
    ].filter(key, key != '')
# Whether the pod has our init container only to explain a mistake.
- name: hasFailedInjection
  expression: variables.containers.exists(c, 'INJECTION_PROBLEMS' in c.env)

# The virtual Secrets that the kubelet will not find, and the names in vault-as-secret that nothing uses.
- name: pullSecretsFromVault
  expression: |-
    variables.pod.spec.?imagePullSecrets.orValue([]).map(s, s.?name.orValue(''))
      .filter(name, name.startsWith('from-vault.') || name in variables.definedSecrets)
      .map(name, 'the pull secret ' + name + ' must be a real Secret, because the kubelet needs it before any container runs: ' +
        'give it another name, and see docs/how-to/real-secrets.md')
- name: unservedSecrets
  expression: |-
    variables.virtualSecrets.filter(name, !(variables.asksUs && variables.hasReferences && name in variables.vaultSecrets))
# This is about the first of those Secrets, so it may be read only if there is one.
- name: whyUnserved
  expression: |-
    !(variables.unservedSecrets[0] in variables.vaultSecrets) ? 'ask your platform team to set injection.fromVault in the chart, or define the Secret in vault-as-secret'
    : !variables.hasReferences || variables.projectedAnnotations.exists(key, key.startsWith('vault.hashicorp.com/'))
      ? "the pod uses the Vault Agent Injector's annotations; replace those with vault-secrets"
    : variables.isInjected ? 'the reference was added after the init container was injected, by a webhook or in a copy of the pod; ' +
      'add it to the original manifest, or run `kubernetes-vault inject` again'
    : !variables.canInject ? 'virtual Secrets do not work with an init container of your own; remove that container and vault-init-container'
    : 'this cluster has no namespace roles, so add pod.boostport.com/vault-approle'
- name: unusedDefinitions
  expression: |-
    variables.definedSecrets.distinct().filter(name, !(name in variables.namedSecrets) && !variables.hasFailedInjection &&
      !variables.injectedEnv.exists(entry, entry.name == 'SECRET_REFERENCES' && entry.?value.orValue('').contains('"secret":"' + name + '"')))
      .map(name, 'vault-as-secret defines the Secret ' + name + ', which no environment variable or volume of the pod references: correct the name, or remove the line')
- name: unservedReferences
  expression: |-
    variables.pullSecretsFromVault +
    (size(variables.unservedSecrets) == 0 || variables.hasFailedInjection ? []
      : ['the Secret ' + variables.unservedSecrets[0] + ' is not served from Vault: ' + variables.whyUnserved]) +
    (size(variables.definedSecrets) == 0 ? [] : variables.unusedDefinitions)

# Why the pod's request as a whole has no effect.
- name: leftToInjector
  expression: |-
    (variables.injector_unsupported.map(what, what + ' is not supported') + variables.injector_problems)
      .map(why, 'left to the Vault Agent Injector, because ' + why)
- name: hasAppRoleAsLabel
  expression: |-
    !('approle' in variables.ourAnnotations) && variables.pod.?metadata.?labels[?'pod.boostport.com/vault-approle'].hasValue()
# A pod that only follows real Secrets needs no container of ours.
- name: followsRealSecrets
  expression: |-
    variables.rollsOutOnChange && variables.namedSecrets.exists(name, name != '') && !('vault.hashicorp.com/agent-inject' in variables.annotations) &&
    variables.ourAnnotations.all(key, key in ['on-change', 'versions', 'warnings'])
# The pod is about to be served, asks for nothing, has a warning about a reference already, or has opted out.
- name: needsNoExplanation
  expression: |-
    variables.asksUs || size(variables.ourAnnotations) == 0 || size(variables.unservedReferences) > 0 ||
    'agent-annotations' in variables.ourAnnotations || variables.followsRealSecrets
# A pod with an init container of its own can log in without an AppRole.
- name: lacksLogin
  expression: |-
    !('approle' in variables.ourAnnotations) && !variables.containers.exists(c, c.name == variables.ourAnnotations[?'init-container'].orValue('') &&
      ['VAULT_ROLE', 'VAULT_ROLE_ID_LOGIN', 'INJECTION_PROBLEMS'].exists(name, name in c.env))
- name: whyNoLogin
  expression: |-
    'role' in variables.ourAnnotations && size(variables.login) == 0
      ? 'vault-role is not enabled in this cluster: ask your platform team to set injection.login.mount in the chart, or use vault-approle'
    : size(variables.namespaceRoles) > 0 && variables.canInject
      ? 'the pod requests no secrets: add pod.boostport.com/vault-env, vault-secrets or vault-templates'
    : 'the pod specifies no AppRole: add pod.boostport.com/vault-approle'
- name: unfollowedAnnotations
  expression: |-
    size(variables.changedAnnotations) > 0
      ? ['the init container was injected before the last change of ' + variables.changedAnnotations.join(' and ') +
        ', and does not reflect that change: create the pod from its original manifest, or run `kubernetes-vault inject` again']
    : variables.hasAnnotatedSecrets && !variables.containers.exists(c, 'ANNOTATIONS_PATH' in c.env)
      ? ['vault-env and vault-secrets have no effect with an init container of your own: remove that container and vault-init-container']
    : []
- name: ignoredRequest
  expression: |-
    variables.agentAnnotations && variables.injector_asksAgent ? variables.leftToInjector
    : variables.hasAppRoleAsLabel ? ['pod.boostport.com/vault-approle has no effect as a label: move it to the annotations']
    : variables.needsNoExplanation ? []
    : variables.lacksLogin ? [variables.whyNoLogin]
    : variables.unfollowedAnnotations

- name: ignoredAnnotations
  expression: variables.unknownAnnotations + variables.unservedReferences + variables.ignoredRequest
# Annotations that give way to another one, or to the platform's settings.
- name: ineffectiveAnnotations
  expression: |-
    !variables.asksUs && !variables.isInjected && !variables.followsRealSecrets ? []
    : ('role' in variables.ourAnnotations && variables.loginMethod != 'role' ? ['vault-role has no effect when vault-approle is set: remove one'] : []) +
      (variables.rollsOutOnChange && !variables.rollouts
        ? ['vault-on-change: rollout has no effect until rollouts.enabled is set in the chart by your platform team (it requires KV v2): the pod keeps the secrets that it started with'] : []) +
      (variables.refresh == '' ? []
        : !variables.isSidecar ? ['vault-refresh has no effect, because the pod has no sidecar']
        : variables.refresh != variables.ourAnnotations.refresh
          ? ['vault-refresh is raised to ' + variables.minRefresh + ', the minimum interval that this cluster allows'] : [])
# This is a map, because searching a list for each of several thousand entries would exceed CEL's cost limit.
- name: envNameSet
  expression: 'variables.envNames.transformMapEntry(i, name, {string(name): true})'
# The variables of vault-env that an app sets itself. An entry is ours if it or the next one reads its name from a file,
# or has lost its source, which the policy kubernetes-vault-repair may yet put back.
- name: shadowedVariables
  expression: |-
    size(variables.envNames) == 0 || !(variables.asksUs || variables.isInjected) ? []
    : variables.injectedApps.map(c,
      c.env.transformList(i, name, !(name in variables.envNameSet) ||
        [int(i), int(i) + 1].exists(at, at < size(c.env) && c.spec.env[at].?valueFrom.hasValue() &&
          (size(c.spec.env[at].valueFrom) == 0 ? c.env[at] : c.spec.env[at].valueFrom.?fileKeyRef.?key.orValue('')) == name) ? []
        : ['the container ' + c.name + ' sets ' + name + ' in its own env, which overrides the secret' +
          (c.spec.env[i].?value.orValue('').contains('$(' + name + ')')
            ? ', and $(' + name + ') is not expanded there: give the secret another name in vault-env'
            : ': remove that entry')]).flatten()).flatten()
# A container that mounts the ConfigMap of vault-templates gets the text of the templates. A chart may always mount it,
# and the ConfigMap may have other keys, so this is no error.
- name: templateVolumes
  expression: |-
    variables.pod.spec.?volumes.orValue([]).filter(v,
      ([dyn(v)] + v.?projected.?sources.orValue([]).map(s, dyn(s))).exists(s, s.?configMap.?name.orValue('') == variables.ourAnnotations.templates))
      .map(v, v.?name.orValue(''))
- name: mountedTemplates
  expression: |-
    !('templates' in variables.ourAnnotations) || size(variables.templateVolumes) == 0 ? []
    : variables.injectedApps.filter(c, variables.asksUs || variables.isInjected).map(c,
      c.spec.?volumeMounts.orValue([]).filter(mount, mount.?name.orValue('') in variables.templateVolumes).map(mount,
        'the container ' + c.name + ' mounts the ConfigMap ' + variables.ourAnnotations.templates + ' at ' + string(mount.?mountPath.orValue('')) +
        ', where it reads the text of the templates instead of the secrets: remove that mount, and read the files in ' + variables.folder +
        ' or choose their directory with vault-folder')).flatten()

# include pieces/unreadable-files.yaml
