{{- if .Values.migrate.enabled }}
{{- $of := dict "root" $ "name" "migrate" }}
{{- $choices := .Values.defaults }}
apiVersion: batch/v1
kind: Job
metadata:
  # A Job cannot be changed, so each revision has its own. It stays until the next, and so does its log.
  name: {{ .Release.Name }}-migrate-{{ .Release.Revision }}
  labels:
    {{- include "esrbridge.labels" $of | nindent 4 }}
  {{- /* In an upgrade, a hook would run before Helm had stopped the old pods, or only once the new ones were ready. */}}
  {{- if not .Release.IsUpgrade }}
  annotations:
    helm.sh/hook: pre-install
    helm.sh/hook-delete-policy: before-hook-creation
  {{- end }}
spec:
  backoffLimit: 3
  template:
    metadata:
      labels:
        {{- merge (include "esrbridge.selector" $of | fromYaml) $choices.podLabels | toYaml | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- include "esrbridge.pod" (dict "root" $ "choices" $choices) | nindent 6 }}
      containers:
        - name: migrate
          args: [admin, migrate]
          {{- include "esrbridge.container" (dict "root" $ "resources" .Values.migrate.resources "env" (dict "ESRBRIDGE_ROLE_PREFIX" .Values.database.rolePrefix)) | nindent 10 }}
          volumeMounts:
            {{- include "esrbridge.mounts" $ | nindent 12 }}
      volumes:
        {{- include "esrbridge.ownerLogin" $ | nindent 8 }}
        {{- include "esrbridge.volumes" $ | nindent 8 }}
{{- end }}
