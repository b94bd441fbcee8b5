# The mode of a file that has none of its own. Helm reads an unquoted 0440 as a number, and writes it in decimal: 288.
- name: defaultMode
  expression: |-
    [variables.env[?'CREDENTIALS_MODE'].orValue('0444')].map(mode,
      {'256': '0400', '288': '0440', '292': '0444', '384': '0600', '416': '0640', '432': '0660', '436': '0664'}[?mode].orValue(mode))[0]
# The files with their modes, as in `tls.key [0600] = PATH`. The name is only for warnings, so 60 characters are enough.
- name: files
  expression: |-
    variables.lines.secrets.map(line, {
      'name': line.findAll(r'^[^\s=\[]{0,60}', 1).join(''),
      'mode': line.findAll(r'^[^=\[]*\[([^\]]*\s)?0?[0-7]{3}\b', 1).map(text, '0' + text.findAll('...$', 1)[0])[?0]
        .orValue(variables.defaultMode)}) +
    ('templates' in variables.ourAnnotations ? [{'name': 'the files of vault-templates', 'mode': string(variables.defaultMode)}] : []) +
    (!variables.hasSecrets || 'WRITE_TOKEN' in variables.env || 'TOKEN_FILE' in variables.env
      ? [{'name': 'the token', 'mode': string(variables.defaultMode)}] : [])
# A user or group in the settings is fixed: no file changes it.
- name: fixedIds
  expression: "['runAsUser', 'runAsGroup'].filter(key, key in variables.securityContext)"
# Otherwise our container inherits the pod's user and group, except that it doesn't become root.
- name: leavesRoot
  expression: variables.podSecurityContext.?runAsUser.orValue(-1) == 0 && !('runAsUser' in variables.fixedIds)
- name: defaultUser
  expression: 'variables.leavesRoot ? variables.imageUser : int(variables.podSecurityContext.?runAsUser.orValue(variables.imageUser))'
- name: defaultGroup
  expression: int(variables.securityContext[?'runAsGroup'].orValue(variables.podSecurityContext.?runAsGroup.orValue(-1)))
# include pieces/file-owner.yaml
# What the patch writes into the securityContext of our containers. The files of the annotations come first: their modes
# are fixed, while the init container can widen those in the volumes of references.
- name: runAsUser
  expression: |-
    variables.userForFiles >= 0 ? variables.userForFiles
    : variables.userForVolumes >= 0 && size(variables.lockedOutUsers) == 0 && !variables.keepsUser ? variables.userForVolumes
    : variables.leavesRoot ? variables.imageUser : -1
- name: runAsGroup
  expression: variables.groupForFiles
