# Our container has no right to change a file's owner. To let an app read a private file, it runs with the app's group or
# user instead. A file is private if its mode locks some containers out. With an fsGroup, all containers share the group.
- name: privateFiles
  expression: |-
    variables.files.filter(file, !file.mode.matches(has(variables.podSecurityContext.fsGroup) ? '[4-7].$' : '[4-7]{2}$'))
# The apps that a mode can lock out, with the init containers last.
# A mesh's containers must keep their own users, so they don't count.
- name: readers
  expression: |-
    size(variables.privateFiles) == 0 ? []
    : (variables.apps.filter(c, !c.isInit) + variables.apps.filter(c, c.isInit)).map(c, variables.identities[c.path])
      .filter(c, !(c.name in variables.meshContainers) && !(c.user == 0 && c.rootReadsAll))
# If a private file is readable by its group: the groups that all readers have. Only three are tried, to bound the cost.
- name: sharedGroups
  expression: |-
    'runAsGroup' in variables.fixedIds || !variables.privateFiles.exists(file, file.mode.matches('[4-7].$')) ? []
    : [variables.defaultGroup, int(variables.readers[?0].?groups[?0].orValue(-1)),
        int(variables.podSecurityContext.?supplementalGroups[?0].orValue(-1))]
      .filter(group, variables.readers.all(c, group in c.groups))
# The group that our container takes for the sake of the files, or -1 if it keeps its default.
- name: groupForFiles
  expression: |-
    size(variables.privateFiles) == 0 || size(variables.sharedGroups) == 0 || variables.defaultGroup in variables.sharedGroups
      ? -1 : variables.sharedGroups[0]
# The users of the readers for which that group is not enough.
- name: lockedOutUsers
  expression: |-
    variables.readers.filter(c, variables.privateFiles.exists(file, !file.mode.matches('[4-7].$') ||
      !((variables.groupForFiles >= 0 ? variables.groupForFiles : variables.defaultGroup) in c.groups))).map(c, int(c.user))
# If the apps can see the sidecar's process, it doesn't take an app's user for the files, because that app could then read
# the sidecar's token through /proc. A runAsUser for the whole pod still applies to it.
- name: seesSidecar
  expression: |-
    variables.isSidecar && (variables.pod.spec.?shareProcessNamespace.orValue(false) || variables.pod.spec.?hostPID.orValue(false))
- name: keepsUser
  expression: "'runAsUser' in variables.fixedIds || variables.seesSidecar"
# The user that our container takes for the sake of the files, or -1: the first of those users that isn't root.
- name: userForFiles
  expression: |-
    size(variables.privateFiles) == 0 || variables.keepsUser || variables.defaultUser in variables.lockedOutUsers ? -1
    : variables.lockedOutUsers.filter(user, user != 0)[?0].orValue(-1)
