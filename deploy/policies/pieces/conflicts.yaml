# The names that we need and the pod has taken. A pod may declare our volume in memory, to mount single files from it.
- name: takenNames
  expression: |-
    variables.containers.map(c, c.name.matches('^kubernetes-vault(-sidecar)?$'), 'container ' + c.name) +
    variables.pod.spec.?volumes.orValue([]).filter(volume, has(volume.name) && volume.name.startsWith('kubernetes-vault'))
      .filter(volume, volume.name.matches('^kubernetes-vault-(annotations|templates|login|state)$') ||
        (volume.name == 'kubernetes-vault' && volume.?emptyDir.?medium.orValue('') != 'Memory') ||
        (volume.name == 'kubernetes-vault-ca' && variables.caConfigMap != '') ||
        (volume.name == 'kubernetes-vault-client' && variables.clientCertificateSecret != ''))
      .map(volume, 'volume ' + volume.name)
- name: osProblems
  expression: |-
    variables.podOs != 'windows' && variables.pod.spec.?nodeSelector[?'kubernetes.io/os'].orValue('') != 'windows' ? []
    : ['this is a Windows pod, and the init container that gets secrets from Vault runs only on Linux: use a real Secret (create a VaultSecret: docs/how-to/real-secrets.md)']
# Where the request doesn't fit the settings, or the rest of the pod.
- name: conflicts
  expression: |-
    variables.osProblems +
    (variables.loginMethod != 'approle' || variables.roleId != '' ? []
      : ['the AppRole ' + strings.quote(variables.role) + ' has no role_id in the namespace ' + request.namespace +
        ': ask your platform team to add it to roleIds in the authorization rule that allows the role' + variables.roleIdAdvice]) +
    variables.takenNames.map(taken, 'the pod already has a ' + taken + ', and kubernetes-vault reserves that name: rename yours') +
    variables.listedContainers.filter(name, !variables.containers.exists(c, c.name == name))
      .map(name, 'the pod has no container ' + strings.quote(name) + ': correct the annotation that lists it') +
    [[variables.folder, variables.folder + '/']].map(paths,
      variables.appsWithFolder.filter(c, c.spec.?volumeMounts.orValue([]).exists(mount, mount.mountPath in paths)))[0]
      .map(c, 'the container ' + c.name + ' already has a volume at ' + variables.folder + ': remove that mount, or choose another directory') +
    (variables.port in variables.takenPorts ? variables.containers : [])
      .filter(c, c.spec.?ports.orValue([]).exists(port, port.containerPort == variables.port))
      .map(c, 'the container ' + c.name + ' uses the port of the sidecar, ' + string(variables.port) +
        ': choose another one with pod.boostport.com/vault-init-port')
