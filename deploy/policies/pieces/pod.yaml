# The user of our image, and the port on which our container listens unless the pod names another.
- name: imageUser
  expression: '65532'
- name: defaultPort
  expression: '50000'
# For the warnings and for `kubernetes-vault inject`, the pod can also be the template of a workload.
- name: pod
  expression: |-
    request.kind.kind in ['Pod', 'Event'] ? dyn(object)
    : request.kind.kind == 'CronJob' ? dyn(object).spec.jobTemplate.spec.template
    : dyn(object).spec.template
- name: annotations
  expression: variables.pod.?metadata.?annotations.orValue({})
# The annotations pod.boostport.com/vault-*, without that prefix.
# vault-refresh-at is left out, because it is meant for running pods and asks nothing of a new one.
- name: ourAnnotations
  expression: |-
    variables.annotations.filter(key, key.startsWith('pod.boostport.com/vault-') && key != 'pod.boostport.com/vault-refresh-at')
      .transformMapEntry(i, key, {key.substring(size('pod.boostport.com/vault-')): string(variables.annotations[key]).trim()})
- name: podOs
  expression: variables.pod.spec.?os.?name.orValue('')
- name: podSecurityContext
  expression: variables.pod.spec.?securityContext.orValue({})
# All containers, each with its JSON path and the names of its variables.
- name: containers
  expression: |-
    ['initContainers', 'containers'].map(kind, variables.pod.spec[?kind].orValue([]).transformList(i, c, {
      'name': dyn(c.?name.orValue('')),
      'path': dyn('/spec/' + kind + '/' + string(i)),
      'isInit': dyn(kind == 'initContainers'),
      'env': dyn(c.?env.orValue([]).map(entry, entry.?name.orValue(''))),
      'spec': dyn(c)
    })).flatten()
# By its path, each container with its user and groups. Here and below, -1 stands for a user or group that the manifest
# doesn't set. As root, a container reads any file, unless it drops that capability.
- name: identities
  expression: |-
    variables.containers.transformMapEntry(i, c, {string(c.path): [c.spec.?securityContext.orValue({})].map(own, {
      'name': dyn(c.name), 'path': dyn(c.path), 'spec': dyn(c.spec),
      'user': dyn(own.?runAsUser.orValue(variables.podSecurityContext.?runAsUser.orValue(-1))),
      'groups': dyn([own.?runAsGroup.orValue(variables.podSecurityContext.?runAsGroup.orValue(-1))].filter(id, id >= 0) +
        variables.podSecurityContext.?supplementalGroups.orValue([])),
      'rootReadsAll': dyn(own.?privileged.orValue(false) ||
        own.?capabilities.?add.orValue([]).exists(name, name in ['ALL', 'DAC_OVERRIDE', 'DAC_READ_SEARCH']) ||
        !own.?capabilities.?drop.orValue([]).exists(name, name.lowerAscii() in ['all', 'dac_override']))
    })[0]})
- name: volumeNames
  expression: variables.pod.spec.?volumes.orValue([]).map(volume, volume.?name.orValue(''))
# A pod with vault-init-container already has an init container, its own or another policy's. So no pod gets two, in
# whichever order the policies run. A mirror pod can't be changed: it only shows what a kubelet runs from a file.
- name: canInject
  expression: "!('init-container' in variables.ourAnnotations || 'kubernetes.io/config.mirror' in variables.annotations)"
# The kubelet skips an empty value in a file of variables, so the policy first defines such a variable as empty.
# `kubernetes-vault inject`, whose request has no operation, must not: server-side apply refuses a name that appears twice.
- name: definesEmptyDefaults
  expression: has(request.operation)
