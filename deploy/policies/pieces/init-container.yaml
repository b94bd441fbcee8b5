# THE INIT CONTAINER, and first the volumes that only it mounts: kubernetes-vault-NAME at /var/run/kubernetes-vault/NAME.
- name: inputs
  expression: |-
    (size(variables.projected) == 0 ? [] : [{'name': dyn('kubernetes-vault-annotations'), 'downwardAPI': dyn({'items':
      variables.projected.map(key, {'path': dyn(key), 'fieldRef': dyn({'fieldPath': "metadata.annotations['" + key + "']"})})
    })}]) +
    (variables.caConfigMap == '' ? []
      : [{'name': dyn('kubernetes-vault-ca'), 'configMap': dyn({'name': variables.caConfigMap})}]) +
    (variables.clientCertificateSecret == '' ? []
      : [{'name': dyn('kubernetes-vault-client'), 'secret': dyn({'secretName': variables.clientCertificateSecret})}]) +
    (!variables.isSidecar ? [] : [{'name': dyn('kubernetes-vault-state'), 'emptyDir': dyn({'medium': 'Memory'})}])
- name: initContainer
  expression: |-
    {
      'name': dyn('kubernetes-vault'),
      'image': dyn(variables.image),
      'env': dyn(
        variables.podEnv.filter(name, size(variables.projected) > 0).sort()
          .map(name, dyn({'name': dyn(name), 'valueFrom': dyn({'fieldRef': {'fieldPath': variables.podEnv[name]}})})) +
        variables.env.filter(name, variables.ownEnv[?name].orValue('') == '').sort()
          .map(name, dyn({'name': dyn(name), 'value': dyn(variables.env[name])})) +
        // The kubelet would expand $(NAME) in text from the pod.
        variables.ownEnv.filter(name, variables.ownEnv[name] != '').sort()
          .map(name, dyn({'name': dyn(name), 'value': dyn(variables.ownEnv[name].split('$').join('$$'))}))),
      'ports': dyn([{'containerPort': variables.port}]),
      'resources': dyn(variables.resources),
      'securityContext': dyn(variables.securityContext),
      'volumeMounts': dyn([{'name': 'kubernetes-vault', 'mountPath': '/var/run/secrets/boostport.com'}] + variables.inputs
        .map(one, {'name': string(one.name), 'mountPath': '/var/run/kubernetes-vault/' + one.name.substring(17)}))
    }
- name: readyz
  expression: "{'path': dyn('/readyz'), 'port': dyn(variables.port), 'scheme': dyn('HTTPS')}"

# THE PATCH. Each list holds steps of a JSON patch: a step adds its values at their paths. Adding null clears a field.
- name: toPod
  expression: |-
    ['volumes', 'initContainers'].filter(list, !variables.pod.spec[?list].hasValue()).map(list, {'/spec/' + list: dyn([])}) +
    [{
      '/metadata/annotations/pod.boostport.com~1vault-init-container': dyn('kubernetes-vault'),
      '/spec/initContainers/0': dyn(variables.initContainer),
      '/spec/volumes/-': dyn({'name': dyn('kubernetes-vault'), 'emptyDir': dyn({'medium': 'Memory'})})
    }] +
    variables.inputs.map(volume, {'/spec/volumes/-': dyn(volume)}) +
    variables.user.map(key, {'/spec/initContainers/0/securityContext/' + key: dyn(variables.user[key])}) +
    (!variables.isSidecar ? [] : [{
      '/spec/initContainers/0/restartPolicy': dyn('Always'),
      '/spec/initContainers/0/readinessProbe': dyn({'httpGet': variables.readyz}),
      // Longer than TIMEOUT, so that the sidecar says why it gives up before the kubelet kills it.
      '/spec/initContainers/0/startupProbe': dyn({
        'httpGet': dyn(variables.readyz), 'periodSeconds': dyn(1), 'failureThreshold': dyn(variables.timeout + 30)})
    }])
