{{- range $name, $_ := include "esrbridge.services" . | fromYaml }}
{{- $of := dict "root" $ "name" $name }}
{{- $scale := include "esrbridge.scale" $of | fromYaml }}
{{- $least := ternary $scale.day (include "esrbridge.choices" $of | fromYaml).replicas (hasKey $scale "day") }}
{{- if gt (int $least) 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $.Release.Name }}-{{ $name }}
  labels:
    {{- include "esrbridge.labels" $of | nindent 4 }}
spec:
  maxUnavailable: 1
  # An unhealthy pod must not block a node drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "esrbridge.selector" $of | nindent 6 }}
{{- end }}
{{- end }}
