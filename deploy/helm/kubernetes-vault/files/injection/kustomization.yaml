# For deploy/components/injection. The files are here because a chart can read only its own folder.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - policy.yaml
  - agent-annotations
  - errors/policy.yaml
  - errors/binding.yaml
  - event-warnings
  - repair
  - warnings.yaml
  - bindings.yaml
