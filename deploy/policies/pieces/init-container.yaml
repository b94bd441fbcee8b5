# A sidecar with secrets also follows vault-refresh-at. Its file is empty until someone annotates the running pod.
- name: annotationFiles
  expression: |-
    variables.projectedAnnotations +
    (variables.isSidecar && variables.initEnv.ANNOTATIONS_PATH != '' ? ['pod.boostport.com/vault-refresh-at'] : [])
# How long the token for the login lasts. Since OpenBao 2.7.1, a Kubernetes mount checks it again at each renewal, so it
# must outlast the Vault token. A JWT mount, like that of namespace roles, doesn't, and accepts it even after the pod is gone.
- name: loginSeconds
  expression: |-
    // Ten minutes is the shortest life that Kubernetes allows for a token.
    size(variables.account) == 0 || variables.account[?'type'].orValue('') == 'jwt' ||
      ('audience' in variables.namespaceRoles && variables.account.audience == variables.namespaceRoles.audience) ? 10 * 60
    // For its own audience, the API server extends exactly this value to a year, as for the pod's usual token.
    : variables.account.audience == '' ? 3607
    // This is Vault's default max TTL, plus the day after which the kubelet replaces a token.
    : 33 * 24 * 60 * 60
# The volumes whose files only our containers see: kubernetes-vault-NAME at /var/run/kubernetes-vault/NAME.
- name: privateVolumes
  expression: |-
    (size(variables.annotationFiles) == 0 ? [] : [{'name': dyn('kubernetes-vault-annotations'), 'downwardAPI': dyn({'items':
      variables.annotationFiles.map(key, {'path': dyn(key), 'fieldRef': dyn({'fieldPath': "metadata.annotations['" + key + "']"})})
    })}]) +
    // The ConfigMap is optional so that our container reports it if it is missing. The kubelet would wait forever.
    (!('templates' in variables.ourAnnotations) ? [] : [{'name': dyn('kubernetes-vault-templates'),
      'configMap': dyn({'name': dyn(variables.ourAnnotations.templates), 'optional': dyn(true)})}]) +
    (variables.caConfigMap == '' ? []
      : [{'name': dyn('kubernetes-vault-ca'), 'configMap': dyn({'name': variables.caConfigMap})}]) +
    (variables.clientCertificateSecret == '' ? []
      : [{'name': dyn('kubernetes-vault-client'), 'secret': dyn({'secretName': variables.clientCertificateSecret})}]) +
    (size(variables.account) == 0 ? [] : [{'name': dyn('kubernetes-vault-login'), 'projected': dyn({'sources': [{
      'serviceAccountToken': {'path': dyn('token'), 'expirationSeconds': dyn(variables.loginSeconds), 'audience': dyn(variables.account.audience)}
    }]})}]) +
    (!variables.isSidecar ? [] : [{'name': dyn('kubernetes-vault-state'), 'emptyDir': dyn({'medium': 'Memory'})}])
- name: volumes
  expression: |-
    size(variables.problems) > 0 ? []
    : [{'name': dyn('kubernetes-vault'), 'emptyDir': dyn({'medium': 'Memory'})}] + variables.privateVolumes
# Most pods get one container. But the kubelet restarts a failed sidecar forever, even with restartPolicy Never. So in
# such a pod, an ordinary init container gets the secrets or fails the pod, and the sidecar resumes from its state.
- name: ourContainers
  expression: |-
    size(variables.problems) > 0
      ? [{'name': dyn(variables.containers.exists(c, c.name == 'kubernetes-vault') ? 'kubernetes-vault-error' : 'kubernetes-vault'),
        'isSidecar': dyn(false)}]
    : variables.initEnv.STATE_PATH != '' && variables.pod.spec.?restartPolicy.orValue('') == 'Never'
      ? [{'name': dyn('kubernetes-vault'), 'isSidecar': dyn(false)}, {'name': dyn('kubernetes-vault-sidecar'), 'isSidecar': dyn(true)}]
    : [{'name': dyn('kubernetes-vault'), 'isSidecar': dyn(variables.isSidecar)}]
# OpenShift picks one SCC that allows all containers of a pod, and `anyuid` allows no seccomp profile. So ours would move
# the app to another SCC, and another user. The SCC `restricted-v2` adds the default profile by itself.
- name: leavesSeccompToOpenShift
  expression: |-
    variables.isOpenShift && dyn(variables.securityContext).?seccompProfile.?type.orValue('') == 'RuntimeDefault' &&
    !has(variables.podSecurityContext.seccompProfile) && !variables.containers.exists(c, c.spec.?securityContext.?seccompProfile.hasValue())
# The API server would refuse a Windows pod for the fields that only Linux has, and no one would see our explanation.
- name: initSecurityContext
  expression: |-
    variables.podOs != 'windows' && !variables.leavesSeccompToOpenShift ? dyn(variables.securityContext)
    : variables.securityContext.filter(key, variables.podOs == 'windows' ? key == 'runAsNonRoot' : key != 'seccompProfile')
      .transformMapEntry(i, key, {key: variables.securityContext[key]})
# The pull secrets of the settings that the pod lacks. Only a pod without any inherits those of its service account. The
# API server has copied them by now, but `inject`, whose request has no operation, would make the pod lose them.
- name: addedPullSecrets
  expression: |-
    size(variables.imagePullSecrets) == 0 ? []
    : [variables.pod.spec.?imagePullSecrets.orValue([])].map(own, variables.imagePullSecrets.map(secret, string(secret.name))
      .filter(name, (has(request.operation) || size(own) > 0) && !own.exists(secret, secret.?name.orValue('') == name)))[0]
- name: initContainers
  expression: |-
    variables.ourContainers.map(container, {
      'name': container.name,
      'image': dyn(variables.image),
      'env': dyn(
        (variables.initEnv.ANNOTATIONS_PATH != '' ? variables.podFields.map(name, name).sort()
          : variables.loginMethod == 'namespace' ? ['POD_NAMESPACE'] : [])
          .map(name, dyn({'name': dyn(name), 'valueFrom': dyn({'fieldRef': {'fieldPath': variables.podFields[name]}})})) +
        // The saved state belongs to the pod with this UID, and not to a copy from a backup. A waiting pod tells its
        // reason only to a caller who knows the UID.
        (variables.initEnv.STATE_PATH == '' && !variables.waits ? []
          : [dyn({'name': dyn('POD_UID'), 'valueFrom': dyn({'fieldRef': {'fieldPath': 'metadata.uid'}})})]) +
        // This one lets the next run of `inject` remove them.
        (size(variables.addedPullSecrets) == 0 ? []
          : [dyn({'name': 'ADDED_PULL_SECRETS', 'value': variables.addedPullSecrets.join('\n')})]) +
        variables.env.filter(name, variables.initEnv[?name].orValue('') == '').sort()
          .map(name, dyn({'name': dyn(name), 'value': dyn(variables.env[name])})) +
        // Each $ is doubled, or the kubelet would expand $(NAME) in text that comes from the pod.
        dyn([variables.initEnv].map(env, env.filter(name, env[name] != '' && (name != 'KEEP_RENEWING' || container.isSidecar)).sort()
          .map(name, {'name': name, 'value': env[name].contains('$') ? env[name].split('$').join('$$') : env[name]}))[0])),
      // A sidecar declares its port, and so does a container that waits for a push. The exception is the first of two
      // containers on the default port: the API server warns of a port declared twice, and the controllers know the default.
      'ports': dyn(container.isSidecar ||
        (variables.loginMethod != 'role' && (size(variables.ourContainers) == 1 || variables.port != variables.defaultPort))
        ? [{'containerPort': variables.port}] : []),
      'resources': variables.initResources,
      'securityContext': dyn(variables.initSecurityContext),
      'volumeMounts': dyn(variables.volumes.map(volume, {'name': string(volume.name), 'mountPath':
        volume.name == 'kubernetes-vault' ? '/var/run/secrets/boostport.com'
        : '/var/run/kubernetes-vault/' + volume.name.substring(size('kubernetes-vault-'))}))
    })
