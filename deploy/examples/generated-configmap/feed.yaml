token: {{ with secret "./feed" }}{{ .Data.data.token | toJSON }}{{ end }}
