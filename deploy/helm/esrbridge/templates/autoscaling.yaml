{{- if .Values.autoscaling.enabled }}
{{- with .Values.autoscaling }}
apiVersion: keda.sh/v1alpha1
kind: TriggerAuthentication
metadata:
  name: {{ $.Release.Name }}-broker
  labels:
    {{- include "esrbridge.labels" (dict "root" $ "name" "autoscaling") | nindent 4 }}
spec:
  secretTargetRef:
    - {parameter: host, name: {{ .broker.secret | default $.Values.broker.secret }}, key: {{ .broker.key | default $.Values.broker.key }}}
{{- end }}
{{- range $name, $is := include "esrbridge.services" . | fromYaml }}
{{- $of := dict "root" $ "name" $name }}
{{- with include "esrbridge.scale" $of | fromYaml }}
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: {{ $.Release.Name }}-{{ $name }}
  labels:
    {{- include "esrbridge.labels" $of | nindent 4 }}
spec:
  scaleTargetRef: {name: {{ $.Release.Name }}-{{ $name }}}
  minReplicaCount: {{ .day }}
  maxReplicaCount: {{ .most }}
  triggers:
    {{- range $is.queues }}
    - type: rabbitmq
      authenticationRef: {name: {{ $.Release.Name }}-broker}
      metadata:
        queueName: {{ . }}
        mode: QueueLength
        value: {{ $.Values.autoscaling.messagesPerReplica | int | quote }}
    {{- end }}
    {{- if and (eq $name "outbound") $.Values.autoscaling.prometheus }}
    {{- $trusts := printf "avg_over_time(esrbridge_lms_trusts{namespace=%q,state=%%q}[2m])" $.Release.Namespace }}
    # Running trusts count too, or replicas would be removed as soon as nobody waits. All replicas see the same waiting
    # trusts, so those are not added up.
    - type: prometheus
      metadata:
        serverAddress: {{ $.Values.autoscaling.prometheus | quote }}
        query: {{ printf "sum(%s) + max(%s)" (printf $trusts "syncing") (printf $trusts "waiting") | quote }}
        threshold: {{ $.Values.autoscaling.trustsPerReplica | int | quote }}
    {{- end }}
    {{- if gt (int .night) (int .day) }}
    - type: cron
      metadata:
        timezone: {{ $.Values.autoscaling.night.timezone }}
        start: {{ $.Values.autoscaling.night.start | quote }}
        end: {{ $.Values.autoscaling.night.end | quote }}
        desiredReplicas: {{ .night | int | quote }}
    {{- end }}
{{- end }}
{{- end }}
{{- end }}
