# The kubelet restarts an app without asking the sidecar, but it can't mount a subPath that is a dangling link. So each app
# mounts an empty folder through a link, which the sidecar breaks while the app's token or a secret is revoked or expired.
# With an older image, the kubelet creates the folder itself. An older `inject` leaves the mount in the manifest.
- name: gatePatch
  expression: |-
    variables.gatedApps.filter(c, variables.initEnv.STATE_PATH != '' && !(c.name in variables.meshContainers) &&
      !c.spec.?volumeMounts.orValue([]).exists(mount, mount.?mountPath.orValue('') == '/.kubernetes-vault')).map(c,
        (has(c.spec.volumeMounts) || variables.appsWithFolder.exists(app, app.name == c.name) ? [] : [{c.path + '/volumeMounts': dyn([])}]) +
        [{c.path + '/volumeMounts/-': dyn({'name': dyn('kubernetes-vault-state'), 'mountPath': dyn('/.kubernetes-vault'),
          'subPath': dyn('gate/token'), 'readOnly': dyn(true)})}]
    ).flatten()
