# The sidecar can't read the pod, so the next three variables describe the restarted apps' probes to it. The numbers in
# orValue() are Kubernetes' defaults. First, how many seconds the probes give the slowest app to start.
- name: startSeconds
  expression: |-
    ([0] + variables.restartedApps.map(app, [
      int(app.container.spec.?readinessProbe.?initialDelaySeconds.orValue(0)),
      int(app.probe.?initialDelaySeconds.orValue(0)),
      !has(app.container.spec.startupProbe) ? 0 : [app.container.spec.startupProbe].map(probe,
        int(probe.?initialDelaySeconds.orValue(0)) + int(probe.?periodSeconds.orValue(10)) * int(probe.?failureThreshold.orValue(3)))[0]
    ]).flatten()).max()
# For each app, a line such as `web 10 1 30` with the probe's period, timeout and grace period, and a line such as
# `web Host: shop` for each header.
- name: probeTimes
  expression: |-
    variables.restartedApps.map(app,
      ([[app.probe.?periodSeconds.orValue(10), app.timeout, app.probe.?terminationGracePeriodSeconds
          .orValue(variables.pod.spec.?terminationGracePeriodSeconds.orValue(30))].map(n, string(n)).join(' ')] +
        app.headers.map(h, string(h.name) + ': ' + string(h.value)))
        .map(line, string(app.container.name) + ' ' + line).join('\n')).join('\n')
# For each app, a line such as `web 3 HTTP 8080 /healthz` with the probe's threshold and, if the app has a probe of its
# own, where the sidecar forwards it.
- name: probeTargets
  expression: |-
    variables.restartedApps.map(app,
      string(app.container.name) + ' ' + string(app.threshold) + (!has(app.action.port) ? '' : ' ' +
        (has(app.probe.httpGet) ? app.action.?scheme.orValue('HTTP') : 'TCP') + ' ' +
        string(app.container.spec.?ports.orValue([]).filter(port, port.?name.orValue('') == string(app.action.port))
          .map(port, port.containerPort)[?0].orValue(app.action.port)) +
        (has(app.probe.httpGet) ? ' ' + app.action.?path.orValue('/') : ''))).join('\n')
