{{- range list .Values.config .Values.trusts .Values.profiles .Values.frameworks | compact }}
{{- if .files }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .configMap }}
  labels:
    {{- include "esrbridge.labels" (dict "root" $ "name" "config") | nindent 4 }}
data:
  {{- toYaml .files | nindent 2 }}
{{- end }}
{{- end }}
