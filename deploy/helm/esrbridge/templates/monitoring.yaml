{{- $labels := include "esrbridge.labels" (dict "root" $ "name" "monitoring") | fromYaml }}
{{- with .Values.monitoring }}
{{- if .serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $.Release.Name }}
  labels:
    {{- merge .serviceMonitor.labels $labels | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: esrbridge
      app.kubernetes.io/instance: {{ $.Release.Name }}
  endpoints:
    - {port: http, path: /metrics, interval: {{ .serviceMonitor.interval }}}
{{- end }}
{{- if .rules.enabled }}
{{- $runbooks := .rules.runbooks }}
{{- range $path, $_ := $.Files.Glob "monitoring/*.rules.yml" }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $.Release.Name }}-{{ base $path | trimSuffix ".rules.yml" }}
  labels:
    {{- merge $.Values.monitoring.rules.labels $labels | toYaml | nindent 4 }}
spec:
  {{- $.Files.Get $path | replace "runbook_url: docs/" (printf "runbook_url: %sdocs/" $runbooks) | nindent 2 }}
{{- else }}
{{- fail "monitoring.rules: the chart contains no rule files. Install it from the output of `helm package`, or from a full checkout of the project" }}
{{- end }}
{{- end }}
{{- if .dashboards.enabled }}
{{- range $path, $_ := $.Files.Glob "monitoring/*.dashboard.json" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $.Release.Name }}-dashboard-{{ base $path | trimSuffix ".dashboard.json" }}
  labels:
    {{- merge $.Values.monitoring.dashboards.labels $labels | toYaml | nindent 4 }}
data:
  {{ base $path }}: {{ $.Files.Get $path | toJson }}
{{- end }}
{{- end }}
{{- end }}
