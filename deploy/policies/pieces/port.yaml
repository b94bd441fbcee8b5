# An ordinary init container has ended before the apps start, so only a sidecar has to avoid their ports.
- name: takenPorts
  expression: |-
    !variables.isSidecar ? [] : variables.containers.map(c, has(c.spec.ports), c.spec.ports.map(port, port.?containerPort.orValue(0))).flatten()
# The port on which the init container waits for the controller, and a sidecar answers probes. If an app has the default,
# it is the first free one above Linux's ephemeral ports.
# A vault-init-port that is not an unprivileged port is ignored here, and reported by the controllers.
- name: port
  expression: |-
    ('init-port' in variables.ourAnnotations
      ? variables.ourAnnotations['init-port'].findAll(r'^\d{4,5}$', 1).map(text, int(text)).filter(port, port >= 1024 && port <= 65535)
      : !(variables.defaultPort in variables.takenPorts) ? [] : [61000, 61001, 61002].filter(port, !(port in variables.takenPorts))
    )[?0].orValue(variables.defaultPort)
