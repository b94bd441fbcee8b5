# The role_id of a named AppRole is an identifier, not a secret: it appears in the spec of every pod that uses the role.
- name: roleId
  expression: |-
    variables.ourAnnotations[?'role-id'].orValue(
      variables.roleIds.filter(entry, entry.approle == variables.role && request.namespace.matches(entry.namespaces))
        .map(entry, string(entry.roleId))[?0].orValue(''))
