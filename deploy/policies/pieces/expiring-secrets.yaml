# SECRETS THAT EXPIRE while the app can't get a new value.
# A setting: the mounts of KV engines, in addition to the one that has the namespaces' folders.
- name: kvEngines
  expression: '[]'
# A setting: whether the controllers delete an expiring pod that no rollout replaces.
- name: healing
  expression: 'true'
- name: kvPrefixes
  expression: |-
    (dyn(variables.kvEngines) + [string(variables.namespaceRoles[?'folder'].orValue('secret')), variables.fromVault].map(folder, folder.split('/')[0]))
      .map(mount, string(mount) + '/')
# A policy can't ask Vault for an engine's type, so it goes by the shape of the path: MOUNT/creds/ROLE, for example.
# The user name of a static role and a certificate's CA outlast the secret, and the text around a template's actions is the app's own.
# A request's name is ANNOTATION/NAME, such as secrets/db.json or as-secret/db/.
- name: expiringRequests
  expression: |-
    ['env', 'secrets', 'as-secret'].filter(key, variables.ourAnnotations[?key].orValue('').matches('/(creds|static-creds?|sts|issue)/')).map(key,
      variables.lines[key].filter(line, !line.matches(r'^[^{]*/static-creds?/[^\s#]+#username$|^[^{]*/issue/[^\s#]+#(issuing_ca|ca_chain)(\s|$)')).map(line,
        (line.contains('{{') ? line.findAll(r'\{\{.*?\}\}', 100).join(' ') : line)
          .findAll(r'[=\s"`\x27][\w./$()-]{1,200}/(creds|static-creds?|sts|issue)/[\w.@$()%-]{1,200}(/[\w.@$(%-])?', 3)
          .map(found, found.findAll(r'[\w.$].*', 1)[0])
          .filter(path, !path.matches(r'^\.|^kv[\w-]*/|/data/|/(creds?|static-creds?|sts|issue)/[^/]+/.$') &&
            !variables.kvPrefixes.exists(prefix, path.startsWith(prefix)))
          .map(path, {'path': string(path), 'name': key + '/' + line.findAll(r'^[^\s=\[]*', 1)[0],
            'whyNoRollout': path.contains('/static-cred') ? "a rollout can't replace a static role's password in time"
              : !variables.rollouts ? 'rollouts are disabled in this cluster'
              : variables.healing ? ''
              : dyn(object).spec.?updateStrategy.?type.orValue('') == 'OnDelete' ? 'the strategy OnDelete prevents rollouts'
              : line.matches(r'[\s"]ttl="?(\d{1,3}s?|([1-4]?\d|5[0-8])m)("|\s|$)') ? 'a ttl of less than an hour is too short for rollouts'
              : ''})).flatten()).flatten()
- name: longRunningContainers
  expression: |-
    variables.containers.filter(c, variables.pod.spec.?restartPolicy.orValue('') in ['', 'Always'] &&
      (!c.isInit || c.spec.?restartPolicy.orValue('') == 'Always')).map(c, c.name)
# What each container gets, named as the requests are. A name that ends with a slash stands for all names that begin with it.
- name: annotatedUses
  expression: |-
    variables.apps.map(c, [{'container': string(c.name), 'name': 'env/', 'form': 'variable'}, {'container': string(c.name), 'name': 'secrets/', 'form': 'file'}]).flatten() +
    variables.containers.map(c, c.spec.?volumeMounts.orValue([]).filter(mount, mount.?name.orValue('') == 'kubernetes-vault')
      .map(mount, string(mount.?subPath.orValue(mount.?subPathExpr.orValue(''))).split('/').filter(step, !(step in ['', '.'])).join('/')).map(part,
        {'container': string(c.name), 'name': 'secrets/' + part, 'form': part == '' ? 'file' : 'subPath'})).flatten()
- name: referenceUses
  expression: |-
    variables.envReferences.map(r, {'container': string(r.container), 'name': 'as-secret/' + r.secret + '/' + r.key, 'form': 'variable'}) +
    variables.volumeReaders.map(c, c.spec.volumeMounts.map(mount, [string(mount.?subPath.orValue(mount.?subPathExpr.orValue('')))].map(part,
      variables.volumeReferences.filter(v, v.name == mount.?name.orValue('')).map(v, v.sources).flatten().map(s,
        (size(s.items) == 0 ? [part] : s.items.filter(item, part == '' || part == item.?path.orValue('')).map(item, string(item.?key.orValue(''))))
          .map(key, {'container': string(c.name), 'name': 'as-secret/' + s.name + '/' + key,
            'form': part == '' ? 'file' : 'subPath', 'inVolume': '/' + mount.name + '/' + part})
      ).flatten())[0]).flatten()).flatten()
# A running container keeps the first value of a variable, of a file with subPath, and of any file in a pod without a sidecar.
# A directory with subPath is updated, and matches no request, because its name has no final slash.
- name: fixedUses
  expression: |-
    (variables.annotatedUses + variables.referenceUses)
      .filter(use, use.container in variables.longRunningContainers && (use.form != 'file' || !variables.isSidecar))
# Each request that such a container gets. The id tells whether an update has added it.
- name: expiringSecrets
  expression: |-
    variables.expiringRequests.map(one, variables.fixedUses.filter(use, use.name == one.name ||
      (use.name.endsWith('/') && one.name.startsWith(use.name)) || (one.name.endsWith('/') && use.name.startsWith(one.name)))
      .map(use, {'id': use.form + ' ' + one.path, 'path': string(one.path), 'container': string(use.container), 'form': string(use.form),
        'whyNoRollout': string(one.whyNoRollout)})).flatten()
- name: ignoresExpiry
  expression: variables.ourAnnotations[?'on-expiry'].orValue('') == 'ignore'
# The containers that are restarted, or whose author accepts the expiry. An invalid vault-on-change is an error of its own.
- name: coveredContainers
  expression: |-
    variables.ignoresExpiry || !(variables.ourAnnotations[?'on-change'].orValue('rollout') in ['rollout', 'restart'])
      ? variables.longRunningContainers : variables.apps.filter(c, variables.restartsOnChange).map(c, c.name)
# This spares most workloads the search of their mounts: nothing expires, a sidecar updates it, or the app is replaced in time.
- name: isPlainlyCovered
  expression: |-
    size(variables.expiringRequests) == 0 || (
      variables.rollsOutOnChange ? variables.expiringRequests.all(one, one.whyNoRollout == '')
      : variables.restartsOnChange ? size(variables.listedContainers) == 0
      : variables.isSidecar && variables.expiringRequests.all(one, one.name.startsWith('secrets/')) &&
        !variables.pod.spec.?volumes.orValue([]).exists(volume, volume.?name.orValue('') == 'kubernetes-vault'))
# A rollout counts only where it replaces the secret in time.
- name: unreplacedSecrets
  expression: |-
    variables.isPlainlyCovered ? []
    : variables.expiringSecrets.filter(one, !(one.container in variables.coveredContainers) && (!variables.rollsOutOnChange || one.whyNoRollout != ''))
# A rollout needs the controllers to keep the lease alive.
- name: advisesRollout
  expression: |-
    variables.loginMethod == 'namespace' && variables.ourAnnotations[?'renew'].orValue('') != 'true' && request.kind.kind != 'Pod' &&
    variables.expiringSecrets.all(one, one.whyNoRollout == '') &&
    !['strategy', 'updateStrategy'].exists(key, dyn(object).spec[?key].?type.orValue('') in ['Recreate', 'OnDelete'])
- name: restartAdvice
  expression: |-
    (variables.isSidecar || !('renew' in variables.ourAnnotations) ? '' : 'remove vault-renew, and ') +
    (variables.rollsOutOnChange ? 'change vault-on-change to restart' : 'add pod.boostport.com/vault-on-change: restart to the pod template')
# A message for each of unreplacedSecrets.
- name: expiryMessages
  expression: |-
    variables.unreplacedSecrets.map(one,
      (one.form == 'variable' ? 'the environment variable from ' + one.path
        : 'the file from ' + one.path + (one.form == 'subPath' ? ' is never updated through subPath, and' : ' is never updated without a sidecar, and')) +
      ' will stop working while the app is running: ' +
      (variables.restartsOnChange ? 'add ' + one.container + ' to vault-containers, so that it is restarted'
        : variables.rollsOutOnChange ? one.whyNoRollout + ', so ' + variables.restartAdvice
        : !variables.advisesRollout ? variables.restartAdvice
        : 'add pod.boostport.com/vault-on-change: rollout to the pod template' +
          ('renew' in variables.ourAnnotations ? '' : ' (or restart, if the secret lasts less than an hour)')) +
      ". If the app handles that, or the secret doesn't expire, add pod.boostport.com/vault-on-expiry: ignore")
- name: expiryWarnings
  expression: "size(variables.unreplacedSecrets) == 0 ? [] : [variables.expiryMessages[0]]"
