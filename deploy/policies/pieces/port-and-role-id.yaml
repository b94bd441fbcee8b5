# The port on which the init container waits for the controller, and a sidecar answers probes.
# A vault-init-port that is no unprivileged port is ignored here, and reported by the controllers.
- name: port
  expression: |-
    variables.ourAnnotations[?'init-port'].orValue('').findAll(r'^\d{4,5}$', 1).map(text, int(text))
      .filter(port, port >= 1024 && port <= 65535)[?0].orValue(variables.defaultPort)
# The role_id of a named AppRole is an identifier, not a secret: it appears in the spec of every pod that uses the role.
- name: roleId
  expression: |-
    variables.ourAnnotations[?'role-id'].orValue(
      variables.roleIds.filter(entry, entry.approle == variables.role && request.namespace.matches(entry.namespaces))
        .map(entry, string(entry.roleId))[?0].orValue(''))
