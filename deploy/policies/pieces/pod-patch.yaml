# A patch is a list of maps, and each entry of a map adds its value at a JSON path. Adding null clears a field.
# The pod gets the annotation, our volumes and pull secrets, and our containers, which go before its own init containers.
- name: podPatch
  expression: |-
    ['volumes', 'initContainers'].filter(list, !variables.pod.spec[?list].hasValue()).map(list, {'/spec/' + list: dyn([])}) +
    (has(variables.pod.metadata) ? [] : [{'/metadata': dyn({})}]) +
    (size(variables.annotations) > 0 ? [] : [{'/metadata/annotations': dyn({})}]) +
    [{'/metadata/annotations/pod.boostport.com~1vault-init-container': variables.ourContainers[0].name}] +
    // The path is in two parts because `inject` removes each annotation that is spelled out, and this one can be the author's.
    ('init-port' in variables.ourAnnotations || variables.port == variables.defaultPort ? []
      : [{'/metadata/annotations/' + 'pod.boostport.com~1vault-init-port': dyn(string(variables.port))}]) +
    variables.volumes.map(volume, !(volume.name in variables.volumeNames), {'/spec/volumes/-': dyn(volume)}) +
    (size(variables.addedPullSecrets) == 0 || has(variables.pod.spec.imagePullSecrets) ? [] : [{'/spec/imagePullSecrets': dyn([])}]) +
    variables.addedPullSecrets.map(name, {'/spec/imagePullSecrets/-': dyn({'name': name})}) +
    variables.ourContainers.transformList(i, container, ['/spec/initContainers/' + string(i)].map(path,
      [{path: dyn(variables.initContainers[i])}] +
      (variables.runAsUser < 0 ? [] : [{path + '/securityContext/runAsUser': dyn(variables.runAsUser)}]) +
      (variables.runAsGroup < 0 ? [] : [{path + '/securityContext/runAsGroup': dyn(variables.runAsGroup)}]) +
      (!container.isSidecar ? [] : [{
        path + '/restartPolicy': dyn('Always'),
        path + '/readinessProbe': dyn({
          'httpGet': dyn({'path': dyn('/readyz'), 'port': dyn(variables.port), 'scheme': dyn('HTTPS')}), 'timeoutSeconds': dyn(5)}),
        // By the probes' short grace periods, the sidecar tells a restart from the end of the pod, when it revokes its token.
        path + '/livenessProbe': dyn({
          'httpGet': dyn({'path': dyn('/expiry?liveness'), 'port': dyn(variables.port), 'scheme': dyn('HTTPS')}),
          'timeoutSeconds': dyn(20), 'periodSeconds': dyn(variables.liveness.period),
          'failureThreshold': dyn(variables.liveness.threshold), 'terminationGracePeriodSeconds': dyn(1)}),
        // The sidecar holds this probe until it has its secrets. Until it listens, the probe fails once a second. The
        // threshold outlasts the sidecar's timeout, so that the sidecar can say why it gives up before it is killed.
        path + '/startupProbe': dyn({
          'httpGet': dyn({'path': dyn('/readyz'), 'port': dyn(variables.port), 'scheme': dyn('HTTPS'),
            'httpHeaders': dyn([{'name': 'Prefer', 'value': 'wait'}])}),
          'timeoutSeconds': dyn(25 * 60 * 60), 'periodSeconds': dyn(1), 'failureThreshold': dyn(variables.timeoutSeconds + 30),
          'terminationGracePeriodSeconds': dyn(1)})
      }]))[0]).flatten() +
    // The variable lets `inject` take these limits out again.
    (size(variables.addedPodLimits) == 0 ? []
      : (size(variables.podLevel.limits) > 0 ? [] : [{'/spec/resources/limits': dyn({})}]) +
        variables.addedPodLimits.map(name, {'/spec/resources/limits/' + name: dyn(string(variables.podLevel.requests[name]))}) +
        [{'/spec/initContainers/0/env/-': dyn({'name': 'ADDED_POD_LIMITS',
          'value': variables.addedPodLimits.map(name, name + '=' + string(variables.podLevel.requests[name])).join('\n')})}])
