# Whether the controllers roll out workloads.
- name: rollouts
  expression: 'true'
