{{- /* Service names are fixed to match bridge.yaml and the manual, so a namespace can hold only one installation. */}}
{{- range $name, $is := include "esrbridge.services" . | fromYaml }}
{{- $of := dict "root" $ "name" $name }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "esrbridge.labels" $of | nindent 4 }}
spec:
  selector:
    {{- include "esrbridge.selector" $of | nindent 4 }}
  ports:
    - {name: http, port: 8000, targetPort: http}
    {{- if $is.public }}
    - {name: public, port: 8001, targetPort: public}
    {{- end }}
{{- end }}
