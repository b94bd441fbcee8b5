# A reference is a place where the pod names a Secret that we serve from Vault: docs/how-to/charts.md. Each reference
# is pointed at a volume in memory, and the init container gets a description of what to write there.
#
# A setting: the folder in Vault that holds the secrets for the names from-vault.NAME, such as 'secret/apps/{namespace}'.
# If it is empty, those names are left alone.
- name: fromVault
  expression: "''"
# The other names that we serve. Each line of vault-as-secret begins with one: `NAME/ = PATH` or `NAME/KEY = PATH#FIELD`.
- name: definedSecrets
  expression: |-
    !('as-secret' in variables.ourAnnotations) ? []
    : ('\n' + variables.ourAnnotations['as-secret']).findAll(r'\n[ \t]*[a-z0-9][a-z0-9.-]*/', 100)
      .map(start, start.findAll('[a-z0-9.-]+', 1)[0])
# The pod's `secret` and `projected` volumes, both in the form of a projected one. A source of another kind has no name.
# Kubernetes' default mode is 0644, which is 420 in decimal.
- name: secretVolumes
  expression: |-
    variables.pod.spec.?volumes.orValue([]).transformList(i, v, !has(v.secret) && !has(v.projected) ? [] : [{
      'name': dyn(v.?name.orValue('')),
      'path': dyn('/spec/volumes/' + string(i)),
      'kind': dyn(has(v.secret) ? 'secret' : 'projected'),
      'defaultMode': dyn((has(v.secret) ? v.secret : v.projected).?defaultMode.orValue(420)),
      'owner': dyn(dyn(has(v.secret) ? v.secret : v.projected).?defaultUser.orValue(-1)),
      'sources': dyn((has(v.secret) ? [dyn(v.secret)] : v.projected.?sources.orValue([]).map(s, dyn(s.?secret.orValue({})))).map(s, {
        'name': dyn(has(v.secret) ? s.?secretName.orValue('') : s.?name.orValue('')),
        'optional': dyn(s.?optional.orValue(false)),
        'items': dyn(s.?items.orValue([]))}))
    }]).flatten()
# The Secrets that the pod's variables and volumes name, those of them that are meant to be virtual, and those that we serve.
- name: namedSecrets
  expression: |-
    variables.containers.map(c,
      c.spec.?env.orValue([]).map(e, has(e.valueFrom) && has(e.valueFrom.secretKeyRef), e.valueFrom.secretKeyRef.?name.orValue('')) +
      c.spec.?envFrom.orValue([]).map(e, e.?secretRef.?name.orValue(''))).flatten() +
    variables.pod.spec.?volumes.orValue([]).map(v, has(v.secret) || has(v.projected), has(v.secret) ? [v.secret.?secretName.orValue('')]
      : v.projected.?sources.orValue([]).map(s, s.?secret.?name.orValue(''))).flatten()
- name: virtualSecrets
  expression: |-
    [variables.definedSecrets].map(defined, variables.namedSecrets.filter(name, name in defined || name.startsWith('from-vault.')))[0]
- name: vaultSecrets
  expression: |-
    variables.fromVault != '' ? variables.virtualSecrets : variables.virtualSecrets.filter(name, name in variables.definedSecrets)
# No pod gets two init containers, so an app that has moved here with the Vault Agent Injector's annotations keeps those.
# The Event with which the controllers probe this policy has no spec, and uses an annotation to stand for a reference.
- name: hasReferences
  expression: |-
    request.kind.kind == 'Event'
      ? 'as-secret' in variables.ourAnnotations && (variables.ourAnnotations['as-secret'] == '' || variables.fromVault != '')
    : size(variables.vaultSecrets) > 0 && !('vault.hashicorp.com/agent-inject' in variables.annotations &&
      variables.ourAnnotations.all(key, key in ${workWithInjector}) &&
      dyn(namespaceObject).metadata.?labels[?'pod.boostport.com/vault-agent-annotations'].orValue('') == 'enabled')

# The references in `env`, with their positions, and the volumes that have a reference.
- name: envReferences
  expression: |-
    !variables.hasReferences ? [] : variables.containers.map(c, c.spec.?env.orValue([]).transformList(i, e,
      !(has(e.valueFrom) && e.valueFrom.?secretKeyRef.?name.orValue('') in variables.vaultSecrets) ? [] : [{
        'container': dyn(c.name), 'path': dyn(c.path + '/env/'), 'index': dyn(i), 'variable': dyn(e.?name.orValue('')),
        'secret': dyn(e.valueFrom.secretKeyRef.name), 'key': dyn(e.valueFrom.secretKeyRef.?key.orValue('')),
        'optional': dyn(e.valueFrom.secretKeyRef.?optional.orValue(false))
      }]).flatten()).flatten()
- name: volumeReferences
  expression: |-
    !variables.hasReferences ? [] : variables.secretVolumes.filter(v, v.sources.exists(s, s.name in variables.vaultSecrets))
# The containers that mount one of those volumes, with the init containers last.
- name: volumeReaders
  expression: |-
    size(variables.volumeReferences) == 0 ? []
    : (variables.containers.filter(c, !c.isInit) + variables.containers.filter(c, c.isInit)).filter(c,
      variables.volumeReferences.exists(v, c.spec.?volumeMounts.orValue([]).exists(mount, mount.?name.orValue('') == v.name)))
      .map(c, variables.identities[c.path])
# The owners other than root that those volumes name for their files, with `defaultUser` or an item's `user`.
- name: namedOwners
  expression: |-
    variables.volumeReferences.map(v, [string(v.owner)] + v.sources.map(s, s.items.map(item, string(item.?user.orValue(-1)))).flatten())
      .flatten().filter(user, user.matches('^[1-9][0-9]*$')).map(user, int(user))
# PostgreSQL and ssh refuse a key that belongs to another user. So if a volume has a file that others may not read (the
# mode's last octal digit is below 4), our container should run as its first reader that isn't root. -1 if there is none.
# A named owner comes first, except on OpenShift, which would refuse the pod for a user outside of the namespace's range.
- name: userForVolumes
  expression: |-
    size(variables.volumeReferences) == 0 ? -1
    : size(variables.namedOwners) > 0 && !variables.isOpenShift ? variables.namedOwners[0]
    : variables.volumeReaders.filter(c, c.user > 0 && variables.volumeReferences.exists(v,
      c.spec.volumeMounts.exists(mount, mount.?name.orValue('') == v.name) &&
      v.sources.exists(s, (size(s.items) == 0 ? [v.defaultMode] : s.items.map(item, item.?mode.orValue(v.defaultMode)))
        .exists(mode, mode % 8 < 4)))).map(c, int(c.user))[?0].orValue(-1)

# The description, as JSON: the init container's variable SECRET_REFERENCES. Nothing has validated the pod yet, so every
# text is quoted, and src/pod/secrets/plan/references.ts checks it.
- name: referencesJson
  expression: |-
    '{"folder":' + strings.quote(variables.fromVault == '' ? '' : string(dyn(variables.assignedRole)[?'folder'].orValue(variables.fromVault))) +
    ',"fsGroup":' + string(variables.podSecurityContext.?fsGroup.orValue(-1)) +
    ',"env":[' + variables.envReferences.map(r,
      '{"container":' + strings.quote(r.container) + ',"secret":' + strings.quote(r.secret) + ',"key":' + strings.quote(r.key) +
      ',"optional":' + string(r.optional) + '}').join(',') +
    '],"volumes":[' + variables.volumeReferences.map(v,
      '{"name":' + strings.quote(v.name) + ',"kind":"' + string(v.kind) + '","defaultMode":' + string(v.defaultMode) +
      (v.owner == -1 ? '' : ',"owner":' + string(v.owner)) + ',"sources":[' + v.sources.map(s,
        '{"secret":' + strings.quote(s.name) + ',"optional":' + string(s.optional) + ',"items":[' + s.items.map(item,
          '{"key":' + strings.quote(item.?key.orValue('')) + ',"path":' + strings.quote(item.?path.orValue('')) +
          (has(item.user) ? ',"owner":' + string(item.user) : '') +
          (has(item.mode) ? ',"mode":' + string(item.mode) : '') + '}').join(',') + ']}').join(',') + ']}').join(',') +
    '],"readers":[' + variables.volumeReaders.map(c,
      '{"container":' + strings.quote(c.name) + ',"user":' + string(c.user) + ',"groups":[' + c.groups.map(id, string(id)).join(',') +
      '],"runAsNonRoot":' + string(c.spec.?securityContext.?runAsNonRoot.orValue(variables.podSecurityContext.?runAsNonRoot.orValue(false))) +
      ',"rootReadsAll":' + string(c.rootReadsAll) +
      ',"mounts":[' + c.spec.volumeMounts.map(mount,
        '[' + strings.quote(mount.?name.orValue('')) + ',' + strings.quote(mount.?mountPath.orValue('')) + ']').join(',') + ']}').join(',') +
    ']}'

# What can't be served. A variable of a process holds at most 128 KiB, which limits the description.
- name: referenceProblems
  expression: |-
    !variables.hasReferences ? []
    : variables.containers.map(c, c.spec.?envFrom.orValue([]).map(e, e.?secretRef.?name.orValue(''))
        .filter(name, name in variables.vaultSecrets).map(name, 'the container ' + c.name + ' has envFrom with ' + name +
          ', but environment variables from Vault must be listed individually: use a real Secret (create a VaultSecret: docs/how-to/real-secrets.md)')).flatten() +
      variables.volumeReferences.filter(v, v.sources.exists(s, !(s.name in variables.vaultSecrets)))
        .map(v, 'the projected volume ' + v.name + ' mixes a virtual Secret with other sources: use a real Secret (create a VaultSecret: docs/how-to/real-secrets.md)') +
      variables.pod.spec.?volumes.orValue([]).filter(v, v.?name.orValue('') == 'kubernetes-vault-env')
        .map(v, 'the pod already has a volume kubernetes-vault-env, and kubernetes-vault reserves that name: rename yours') +
      (size(variables.envReferences) <= 500 && size(variables.referencesJson) <= 100 * 1024 ? []
        : ['the pod has more than 500 variables from Vault, or its references take more than 100 KiB to describe: use fewer, or mount whole Secrets'])

# The patch. A volume keeps its name, and becomes an emptyDir. That also happens in a pod with a mistake, because the
# kubelet would otherwise wait for the Secret, and never start the container that explains the mistake.
- name: referenceVolumePatch
  expression: |-
    variables.volumeReferences.map(v, {v.path + '/' + v.kind: dyn(null), v.path + '/emptyDir': dyn({'medium': 'Memory'})})
# A variable stays in its place, and comes from a file in a volume that no app mounts. The kubelet skips an empty value
# there, so a required variable is first defined as empty. Each such entry moves the later ones down by one.
- name: referenceEnvPatch
  expression: |-
    variables.envReferences.map(r, {r.path + string(r.index) + '/valueFrom': dyn({'fileKeyRef': {
      'volumeName': dyn('kubernetes-vault-env'), 'path': dyn('env'), 'key': dyn(r.secret + '#' + r.key), 'optional': dyn(true)}})}) +
    variables.containers.filter(c, variables.definesEmptyDefaults).map(c,
      variables.envReferences.filter(r, r.path == c.path + '/env/' && !r.optional)
        .transformList(moved, r, {r.path + string(r.index + moved): dyn({'name': r.variable})})).flatten()
# Our containers write to the volumes at /var/run/kubernetes-vault/volumes/NAME.
- name: referenceMounts
  expression: |-
    (variables.volumeReferences.map(v, string(v.name)) + (size(variables.envReferences) == 0 ? [] : ['kubernetes-vault-env']))
      .map(name, {'name': name, 'mountPath': '/var/run/kubernetes-vault/volumes/' + name})
