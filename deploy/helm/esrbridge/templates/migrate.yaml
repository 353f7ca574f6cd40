{{- if .Values.migrate.enabled }}
{{- $of := dict "root" $ "name" "migrate" }}
{{- $choices := .Values.defaults }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-migrate
  labels:
    {{- include "esrbridge.labels" $of | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    # Keep the Job until the next migration, so that its log stays available.
    helm.sh/hook-delete-policy: before-hook-creation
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
