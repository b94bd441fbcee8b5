apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}
data: {{ (lookup "v1" "Secret" .Release.Namespace "settings").data | required "the Secret is missing" | toJson }}
