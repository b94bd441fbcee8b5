# WHAT ONLY AN APP THAT KEEPS ITS ROLE CAN ASK FOR. For an app with an AppRole, there are no such options.
- name: options
  expression: |-
    variables.agent.filter(key, variables.keepsRole && variables.agent[key].trim() != '')
      .transformMapEntry(i, key, {key: variables.agent[key].trim()})
- name: address
  expression: variables.options[?'service'].orValue(variables.env[?'VAULT_ADDR'].orValue(''))
- name: isOtherVault
  expression: variables.address.findAll('[^/]+', 20) != variables.env[?'VAULT_ADDR'].orValue('').findAll('[^/]+', 20)
# The annotations about TLS that have an effect. Vault is always verified: in place of tls-skip-verify, as the chart says.
- name: tls
  expression: |-
    (['client-cert', 'client-key'] + ('tls-skip-verify' in variables.agentFlags ? [] : ['ca-cert', 'tls-server-name']))
      .filter(key, key in variables.options && variables.address.startsWith('https:'))

# The folders of single secrets, other than the main one.
- name: otherFolders
  expression: |-
    variables.options.filter(key, key.startsWith('secret-volume-path-') &&
      ['secret-', 'template-', 'template-file-'].exists(kind, ('agent-inject-' + kind + key.substring(size('secret-volume-path-'))) in variables.options))
      .map(key, '/' + variables.options[key].findAll('[^/]+', 100).join('/')).sort().distinct()
      .filter(path, path != '/' + variables.folder.findAll('[^/]+', 100).join('/'))

# The mounts of all containers. `folder` is the mountPath with exactly one slash at each end.
- name: mounts
  expression: |-
    variables.containers.map(c, c.spec.?volumeMounts.orValue([]).filter(one, one.?subPathExpr.orValue('') == '').map(one, {
      'container': string(c.name), 'name': string(one.name), 'subPath': string(one.?subPath.orValue('')),
      'folder': '/' + string(one.mountPath).findAll('[^/]+', 100).join('/') + '/'})).flatten()
- name: podVolumes
  expression: variables.pod.spec.?volumes.orValue([])
- name: automountsToken
  expression: variables.pod.spec.?automountServiceAccountToken.orValue(true)

# THE TOKEN. Ours gets the audience of the one that the agent would use, which is what the role expects.
- name: tokens
  expression: |-
    variables.podVolumes.map(volume, volume.?projected.?sources.orValue([]).filter(one, has(one.serviceAccountToken)).map(one, {
      'volume': string(volume.name), 'file': string(one.serviceAccountToken.?path.orValue('')),
      'audience': string(one.serviceAccountToken.?audience.orValue(''))})).flatten()
- name: tokenVolume
  expression: variables.options[?'agent-service-account-token-volume-name'].orValue('')
- name: tokenPath
  expression: |-
    ['path', 'token-path', 'token_path'].map(key, variables.options[?('auth-config-' + key)].orValue(''))
      .filter(path, path != '')[?0].orValue('')
# The first one counts, and '' is the API server's own. There is none if the agent reads anything but a projected token.
- name: audiences
  expression: |-
    (variables.tokenPath != '' ? variables.tokens.filter(token,
        variables.mounts.exists(one, one.name == token.volume && one.folder + token.file == variables.tokenPath) ||
        (token.volume == variables.tokenVolume &&
          variables.tokenPath == '/var/run/secrets/vault.hashicorp.com/serviceaccount/' + token.file))
      : variables.tokenVolume != '' ? variables.tokens.filter(token, token.volume == variables.tokenVolume)
      // The injector takes the first such mount, and Kubernetes gives each container one.
      : variables.mounts.filter(one, one.folder.contains('serviceaccount') &&
          (!variables.automountsToken || one.container == variables.pod.spec.containers[?0].?name.orValue('')))
        .map(one, variables.tokens.filter(token, token.volume == one.name)).flatten()
    ).map(token, string(token.audience)) +
    ((variables.tokenPath == '' ? variables.tokenVolume == ''
        : variables.tokenPath.matches(r'^(/var)?/run/secrets/kubernetes\.io/serviceaccount/token$')) &&
      variables.mounts.all(one, one.folder != '/var/run/secrets/kubernetes.io/serviceaccount/' ||
        variables.tokens.exists(token, token.volume == one.name)) ? [''] : [])

# THE FILES THAT THE AGENT READS: the annotations that name one, other than in the folder that every container gets.
- name: fileKeys
  expression: |-
    variables.tls.filter(key, key != 'tls-server-name' && !(variables.automountsToken &&
      variables.options[key].matches(r'^(/var)?/run/secrets/kubernetes\.io/serviceaccount/[\w.-]+$'))) +
    variables.options.filter(key, key.startsWith('agent-inject-template-file-') &&
      !(('agent-inject-template-' + key.substring(size('agent-inject-template-file-'))) in variables.options))
# The agent's mounts that hold those files. A volume that the app's init containers may fill would still be empty for ours.
- name: borrowed
  expression: |-
    size(variables.fileKeys) == 0 ? [] : (
      [['tls-secret', '/vault/tls/'], ['agent-extra-secret', '/vault/custom/']].filter(one, one[0] in variables.options).map(one,
        {'secret': string(variables.options[one[0]]), 'name': 'kubernetes-vault-' + one[0], 'subPath': '', 'folder': one[1]}) +
      variables.mounts.filter(one, one.container == variables.options[?'agent-copy-volume-mounts'].orValue('') &&
        variables.podVolumes.exists(volume, volume.name == one.name &&
          (has(volume.configMap) || has(volume.secret) || has(volume.projected) || has(volume.hostPath))))
    ).filter(one, variables.fileKeys.exists(key, (variables.options[key] + '/').startsWith(one.folder)))

# The annotations that keep such an app with the injector. All others only tune the agent, or mean nothing to the injector.
- name: unsupportedRoleAnnotations
  expression: |-
    variables.agent.filter(key, [string(variables.agent[key])].exists(value,
      key.startsWith('secret-volume-path')
        ? (value != '' || key == 'secret-volume-path') && !value.matches(r'^/*(\.?[\w@+-][\w.@+-]*(/+|$))+$')
      : !(key in variables.options) ? false
      : key == 'auth-type' ? !(value in ['kubernetes', 'jwt'])
      : key == 'auth-path' ? !value.matches(r'^/?auth(/\w[\w.-]*)+/?$')
      : key == 'service' ? !value.matches(r'^https?://([\w.-]+|\[[\da-fA-F:]+\])(:\d{1,5})?(/[\w.-]+)*/?$')
      : key == 'namespace' ? !value.matches(r'^[\w./-]+$')
      : key == 'tls-server-name' ? !value.matches(r'^[\w.-]+$')
      : key == 'tls-skip-verify' ? key in variables.agentFlags && variables.isOtherVault && variables.address.startsWith('https:')
      : key == 'ca-key' ? !('ca-cert' in variables.options)
      : key.matches('^client-(cert|key)$') ? !('client-cert' in variables.options && 'client-key' in variables.options)
      : key.matches('^agent-(cache-enable|enable-quit|share-process-namespace)$') ? key in variables.agentFlags
      : key.matches(r'^(agent-(configmap|(init-)?json-patch|(inject-command|template-(left|right)-delim|telemetry)-.+)|proxy-address)$')))
- name: unsupportedWithRole
  expression: |-
    !variables.keepsRole ? []
    : (variables.role.matches(r'^\w([\w.-]{0,500}\w)?$') ? [] : ['a login without a valid vault.hashicorp.com/role']) +
      (size(variables.audiences) > 0 ? [] : ['a login with anything but a projected service account token']) +
      variables.fileKeys.sort().filter(key, variables.options[key].contains('..') ||
        !variables.borrowed.exists(one, (variables.options[key] + '/').startsWith(one.folder)))
        .map(key, 'vault.hashicorp.com/' + key + ' with a file outside of tls-secret and the ' +
          'ConfigMaps and Secrets of the container in agent-copy-volume-mounts') +
      variables.otherFolders.filter(path, variables.mounts.exists(one, one.folder == path + '/'))
        .map(path, 'a secret-volume-path at which the pod has a volume, ' + path + ',') +
      variables.podVolumes.filter(one, one.name.matches(r'^kubernetes-vault-(tls-secret|agent-extra-secret|folder-\d+)$'))
        .map(one, 'a volume named ' + one.name)
