# WHAT THE POD ASKS FOR with the annotations of the Vault Agent Injector, here without their prefix.
- name: agent
  expression: |-
    variables.annotations.map(key, string(key)).filter(key, key.startsWith('vault.hashicorp.com/')).sort()
      .transformMapEntry(i, key, {key.substring(size('vault.hashicorp.com/')): string(variables.annotations[key])})
- name: agentFlags
  expression: variables.agent.filter(key, variables.agent[key] in ['true', 'True', 'TRUE', 't', 'T', '1'])
# The label is checked here, too: the warnings cover all namespaces, and an overlay may replace the selector. Any other
# annotation of ours leaves the pod to our own policy or, like vault-agent-annotations: disabled, to the injector.
- name: asksAgent
  expression: |-
    variables.canInject && variables.ourAnnotations.all(key, key in ${workWithInjector}) &&
    'agent-inject' in variables.agentFlags && variables.agent[?'agent-inject-status'].orValue('') != 'injected' &&
    dyn(namespaceObject).metadata.?labels[?'pod.boostport.com/vault-agent-annotations'].orValue('') == 'enabled'
- name: role
  expression: |-
    variables.agent[?(variables.agent[?'role'].orValue('') != '' ? 'role' : 'auth-config-role')].orValue('').lowerAscii()
- name: isSidecar
  expression: "!('agent-pre-populate-only' in variables.agentFlags)"
# Where the apps find their files.
- name: folder
  expression: variables.agent[?'secret-volume-path'].orValue('/vault/secrets')
- name: listedContainers
  expression: variables.agent[?'agent-inject-containers'].orValue('').findAll(r'[^,\s]+', 100)
# include pieces/mesh-containers.yaml
# The containers that get the secrets. As with the injector, the init containers always do.
- name: apps
  expression: variables.containers.filter(c, size(variables.listedContainers) == 0 || c.name in variables.listedContainers || c.isInit)
- name: appsWithFolder
  expression: variables.apps
# include pieces/port.yaml
# include pieces/role-id.yaml
# How the pod logs in. An app that has moved to an AppRole stays there, and the others keep their role, if they can.
- name: loginMethod
  expression: "variables.roleId == '' && size(variables.login) > 0 ? 'role' : 'approle'"
# No such app has the role of a group or a service account.
- name: assignedRole
  expression: '{}'
- name: keepsRole
  expression: variables.loginMethod == 'role'
# The mounts of the injector's own volume that the pod has declared: [{'path': '/spec/…/volumeMounts/0', 'subPath': 'db'}]
- name: injectorVolumeMounts
  expression: |-
    variables.pod.spec.?volumes.orValue([]).exists(one, one.name == 'vault-secrets') ? []
    : variables.containers.map(c, c.spec.?volumeMounts.orValue([]).transformList(i, one, one.name != 'vault-secrets' ? []
      : [{'path': c.path + '/volumeMounts/' + string(i), 'subPath': string(one.?subPath.orValue(''))}]).flatten()).flatten()

# include pieces/agent-role.yaml

# THE FILES that have a mode of their own. All others can be read by everyone.
- name: files
  expression: |-
    variables.agent.filter(key, key.startsWith('agent-inject-perms-') && variables.agent[key] != '').sort()
      .map(key, {'name': key.substring(size('agent-inject-perms-')), 'mode': string(variables.agent[key])}) +
    ('agent-inject-token' in variables.agentFlags ? [{'name': 'the token', 'mode': '0640'}] : [])
# Our container has the user and group of the agent, whose defaults are 100 and 1000. Without a security context, it has
# those of the settings, or else those of the pod, unless the pod's user is root.
# OpenShift assigns users itself, and refuses user 100. There, as with HashiCorp's chart, an annotation has to ask for one.
- name: setsContext
  expression: |-
    'agent-set-security-context' in variables.agent ? 'agent-set-security-context' in variables.agentFlags
    : !variables.isOpenShift || ['user', 'group', 'same-user'].exists(id, ('agent-run-as-' + id) in variables.agent)
- name: fixedIds
  expression: |-
    ['User', 'Group'].filter(id, variables.setsContext ? 'agent-run-as-' + id.lowerAscii() in variables.agent
      : 'runAs' + id in variables.securityContext).map(id, 'runAs' + id)
- name: presetUser
  expression: |-
    !variables.setsContext
      ? (variables.podSecurityContext.?runAsUser.orValue(-1) == 0 && !('runAsUser' in variables.fixedIds) ? variables.imageUser : -1)
    : int('agent-run-as-same-user' in variables.agentFlags
      ? variables.pod.spec.containers[?0].?securityContext.?runAsUser
        .orValue(variables.keepsRole ? variables.podSecurityContext.?runAsUser.orValue(100) : 100)
      : dyn(variables.agent[?'agent-run-as-user'].orValue('100')))
- name: presetGroup
  expression: "variables.setsContext ? int(variables.agent[?'agent-run-as-group'].orValue('1000')) : -1"
- name: defaultUser
  expression: 'variables.presetUser >= 0 ? variables.presetUser : int(variables.podSecurityContext.?runAsUser.orValue(variables.imageUser))'
- name: defaultGroup
  expression: |-
    variables.presetGroup >= 0 ? variables.presetGroup
    : int(variables.securityContext[?'runAsGroup'].orValue(variables.podSecurityContext.?runAsGroup.orValue(-1)))
# include pieces/file-owner.yaml
# What the patch writes into the securityContext of our containers.
- name: runAsUser
  expression: 'variables.userForFiles >= 0 ? variables.userForFiles : variables.presetUser'
- name: runAsGroup
  expression: 'variables.groupForFiles >= 0 ? variables.groupForFiles : variables.presetGroup'

# WHY THE POD STAYS WITH THE INJECTOR: it has a problem, or asks for something unsupported.
- name: roleIdAdvice
  expression: "''"
# include pieces/conflicts.yaml
- name: problems
  expression: variables.conflicts
# The functions and keywords of src/pod/secrets/template.
- name: templateWords
  expression: |-
    '''if else with range end break continue nil true false and or secret pkiCert env mustEnv envOrDefault not eq
    ne lt le gt ge len index slice loop sprig_default sprig_quote in contains print println printf urlquery html
    toJSON toJSONPretty toUnescapedJSON toUnescapedJSONPretty toYAML sha256Hex parseJSON parseBool parseInt
    base64Encode base64Decode toUpper toLower trimSpace trim trimPrefix trimSuffix replaceAll split join indent
    add subtract multiply divide modulo'''.findAll(r'\w+', 200)
- name: templates
  expression: variables.agent.filter(key, key.startsWith('agent-inject-template-')).sort().map(key, variables.agent[key])
- name: unsupportedAnnotations
  expression: |-
    variables.agent.filter(key, [string(variables.agent[key])].exists(value,
      key.matches('^agent-run-as-(user|group)$') ? !value.matches(r'^\d{1,9}$')
      : key == 'agent-pre-populate' ? !(key in variables.agentFlags)
      : variables.keepsRole && value == '' ? key in variables.unsupportedRoleAnnotations
      : key.startsWith('agent-inject-file-') ? value.contains('..') ||
        // With an AppRole, a sidecar replaces such a folder as a whole, and the mount would keep the old one.
        (!variables.keepsRole && variables.isSidecar && variables.injectorVolumeMounts.exists(one,
          one.subPath != '' && ('/' + value).contains('/' + one.subPath + '/')))
      : key.startsWith('agent-inject-perms-') ? !value.matches('^0?[4-7][0-7]{2}$')
      : key == 'template-static-secret-render-interval' ? !(value.matches(r'^(\d+[hms])+$') && value.matches('[1-9]'))
      : variables.keepsRole ? key in variables.unsupportedRoleAnnotations
      : key == 'auth-type' ? value != 'kubernetes'
      : key == 'service' ? value != variables.address
      : key == 'namespace' ? value != variables.env[?'VAULT_NAMESPACE'].orValue('')
      : key.startsWith('agent-inject-template-file-') || !(
        key.matches('^agent-inject(-status|-token|-containers|-default-template|-secret-.+|-template-.*)?$') ||
        key.matches('^(role|secret-volume-path|preserve-secret-case.*)$') ||
        key.matches('^agent-(pre-populate-only|run-as-same-user|set-security-context|(limits|requests)-.*)$') ||
        // These configure the agent itself, and are ignored.
        key.matches('^(agent-(image|init-first|revoke-.+)|log-.+|tls-.+|ca-cert|auth-path)$'))))
- name: unsupported
  expression: |-
    variables.unsupportedAnnotations.sort().map(key, 'the annotation vault.hashicorp.com/' + key) + variables.unsupportedWithRole +
    (size(variables.templates.join('')) > 16384 ? ['more than 16 KiB of templates']
      : variables.templates.join('').findAll(r'\{\{[\s\S]*?\}\}', 16384).join('')
        .findAll(r'"(?:\\.|[^"\\])*"|`[^`]*`|/\*[\s\S]*?\*/|[.$]?\w+', 16384)
        .filter(word, word.matches('^[A-Za-z]') && !(word in variables.templateWords)).join(' ').findAll(r'\w+', 20)
        .distinct().map(word, word + ' in a template')) +
    ('agent-inject-token' in variables.agentFlags || size(variables.templates) > 0 ||
      variables.agent.exists(key, key.startsWith('agent-inject-secret-')) ? [] : ['an agent that writes no file'])
