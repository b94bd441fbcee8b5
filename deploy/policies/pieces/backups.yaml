# Velero's file backup copies every emptyDir, even one in memory, unless this annotation lists it. The pod's own entries
# stay as they are written, because Velero doesn't trim them: without its space, an entry would begin to exclude a volume.
# The path is computed, since `kubernetes-vault inject` removes the whole of an annotation whose path it finds in the policy.
- name: backupPatch
  expression: |-
    ['backup.velero.io/backup-volumes-excludes'].map(key, {'/metadata/annotations/' + key.split('/').join('~1'): dyn(
      (string(variables.annotations[?key].orValue('')).findAll('[^,]+', 1000).filter(name, !(name in variables.writtenVolumes)) +
        variables.writtenVolumes).join(','))})
