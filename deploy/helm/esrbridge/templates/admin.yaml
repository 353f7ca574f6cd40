{{- $of := dict "root" $ "name" "admin" }}
{{- $choices := .Values.defaults }}
{{- $settings := dict "root" $ "choices" dict "secretsOf" (keys $.Values.trusts.secretOf | sortAlpha) }}
# A place for the commands that need the owner's database login and both disks: see docs/hosting/kubernetes.md.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-admin
  labels:
    {{- include "esrbridge.labels" $of | nindent 4 }}
spec:
  # Its login opens every trust's data, so it runs only while an administrator has scaled it up.
  replicas: 0
  selector:
    matchLabels:
      {{- include "esrbridge.selector" $of | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (include "esrbridge.selector" $of | fromYaml) $choices.podLabels | toYaml | nindent 8 }}
    spec:
      {{- include "esrbridge.pod" (dict "root" $ "choices" $choices) | nindent 6 }}
      # As process 1, sleep ignores SIGTERM.
      terminationGracePeriodSeconds: 1
      containers:
        - name: admin
          command: [sleep, infinity]
          {{- include "esrbridge.container" (dict "root" $ "resources" .Values.migrate.resources "env" (dict "ESRBRIDGE_ROLE_PREFIX" .Values.database.rolePrefix)) | nindent 10 }}
          volumeMounts:
            {{- include "esrbridge.settingsMounts" $settings | nindent 12 }}
            - {name: exports, mountPath: /exports}
            {{- range $name, $_ := .Values.storage }}
            - {name: {{ $name }}, mountPath: /var/lib/esrbridge/{{ $name }}}
            {{- end }}
            {{- include "esrbridge.mounts" $ | nindent 12 }}
      volumes:
        {{- include "esrbridge.settingsVolumes" $settings | nindent 8 }}
        - {name: exports, emptyDir: {}}
        {{- range $name, $disk := .Values.storage }}
        - name: {{ $name }}
          persistentVolumeClaim: {claimName: {{ $disk.existingClaim | default (printf "%s-%s" $.Release.Name $name) }}}
        {{- end }}
        {{- include "esrbridge.ownerLogin" $ | nindent 8 }}
        {{- include "esrbridge.volumes" $ | nindent 8 }}
