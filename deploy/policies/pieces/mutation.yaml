mutations:
  - patchType: JSONPatch
    jsonPatch:
      expression: |-
        variables.patch.map(step, step.transformList(path, value, JSONPatch{op: 'add', path: path, value: value})).flatten()
