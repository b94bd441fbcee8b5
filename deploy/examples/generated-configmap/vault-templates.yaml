nameReference:
  - kind: ConfigMap
    fieldSpecs:
      - kind: Deployment # likewise for a StatefulSet, DaemonSet or Job
        path: spec/template/metadata/annotations/pod.boostport.com\/vault-templates
      - kind: CronJob
        path: spec/jobTemplate/spec/template/metadata/annotations/pod.boostport.com\/vault-templates
      - kind: Pod
        path: metadata/annotations/pod.boostport.com\/vault-templates
