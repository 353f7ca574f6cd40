{{/* Selector labels for a component's pods. Takes root and name. */}}
{{- define "esrbridge.selector" -}}
app.kubernetes.io/name: esrbridge
app.kubernetes.io/instance: {{ .root.Release.Name }}
app.kubernetes.io/component: {{ .name }}
{{- end }}

{{- define "esrbridge.labels" -}}
{{ include "esrbridge.selector" . }}
app.kubernetes.io/version: {{ .root.Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .root.Release.Service }}
helm.sh/chart: {{ .root.Chart.Name }}-{{ .root.Chart.Version }}
{{- end }}

{{- define "esrbridge.image" -}}
{{- with .Values.image }}
{{- if .digest }}{{ .repository }}@{{ .digest }}{{ else }}{{ .repository }}:{{ .tag | default $.Chart.AppVersion }}{{ end }}
{{- end }}
{{- end }}

{{/* Pod settings shared by all components. Takes root and choices. */}}
{{- define "esrbridge.pod" -}}
{{- with .root.Values.serviceAccountName }}
serviceAccountName: {{ . }}
{{- end }}
automountServiceAccountToken: false
# A Service named esrbridge would set ESRBRIDGE_PORT, which clashes with our own setting.
enableServiceLinks: false
{{- with .root.Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . }}
  {{- end }}
{{- end }}
securityContext:
  {{- toYaml .root.Values.podSecurityContext | nindent 2 }}
{{- with .choices.priorityClassName }}
priorityClassName: {{ . }}
{{- end }}
{{- range $key := list "nodeSelector" "tolerations" "affinity" }}
{{- with index $.choices $key }}
{{ $key }}:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{/* Settings shared by all containers. Takes root, resources, env and optionally proxyLogin. */}}
{{- define "esrbridge.container" -}}
image: {{ include "esrbridge.image" .root | quote }}
imagePullPolicy: {{ .root.Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
resources:
  {{- toYaml .resources | nindent 2 }}
env:
  # Not under /run/secrets, where clusters mount their own credentials.
  - {name: ESRBRIDGE_SECRETS_DIR, value: /run/esrbridge}
  {{- if .root.Values.authorities.configMap }}
  - {name: ESRBRIDGE_CA_FILE, value: /run/authorities/ca.crt}
  {{- end }}
  {{- if .proxyLogin }}
  # First: Kubernetes expands only variables that are defined earlier.
  - {name: PROXY_LOGIN, valueFrom: {secretKeyRef: {name: {{ .proxyLogin.secret }}, key: {{ .proxyLogin.key }}}}}
  {{- end }}
  {{- range $name, $value := .env }}
  - {name: {{ $name }}, value: {{ $value | toString | quote }}}
  {{- end }}
{{- end }}

{{/* Mounts that every container has. */}}
{{- define "esrbridge.mounts" -}}
- {name: login, mountPath: /run/esrbridge, readOnly: true}
- {name: tmp, mountPath: /tmp}
{{- if .Values.authorities.configMap }}
- {name: authorities, mountPath: /run/authorities, readOnly: true}
{{- end }}
{{- end }}

{{- define "esrbridge.volumes" -}}
- {name: tmp, emptyDir: {sizeLimit: 1Gi}}
{{- with .Values.authorities }}
{{- if .configMap }}
- {name: authorities, configMap: {name: {{ .configMap }}, items: [{key: {{ .key }}, path: ca.crt}]}}
{{- end }}
{{- end }}
{{- end }}

{{/* A key of a Secret as a file of a projected volume. Takes secret, key and path. */}}
{{- define "esrbridge.secret" -}}
- secret: {name: {{ .secret }}, items: [{key: {{ .key }}, path: {{ .path }}}]}
{{- end }}

{{/* The volume with the database owner's URL, and the passwords that a migration gives the services. */}}
{{- define "esrbridge.ownerLogin" -}}
- name: login
  projected:
    defaultMode: 0440
    sources:
      {{- include "esrbridge.secret" (merge (dict "path" "esrbridge_admin_database_url") .Values.database.admin) | nindent 6 }}
      - secret:
          name: {{ .Values.database.secret }}
          items:
            {{- range $name, $_ := include "esrbridge.services" . | fromYaml }}
            - {key: {{ $name }}_password, path: esrbridge_{{ $name }}_password}
            {{- end }}
{{- end }}

{{/* An egress rule. Takes ports, such as 443 or "50000-50100", and peers (`to`). */}}
{{- define "esrbridge.egress" -}}
- ports:
    {{- range .ports }}
    {{- $ends := splitList "-" (toString .) }}
    - {port: {{ first $ends }}{{ if rest $ends }}, endPort: {{ last $ends }}{{ end }}}
    {{- end }}
  {{- with .to }}
  to:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}

{{/*
The subfolders of /etc/esrbridge for profiles and frameworks, as {folder: ConfigMap}. Takes root and choices. A folder
that the values already mount is left out, and `helm upgrade --reuse-values` may lack both sections.
*/}}
{{- define "esrbridge.settingsFolders" -}}
{{- $folders := dict }}
{{- range $name := list "profiles" "frameworks" }}
{{- $_ := set $folders $name ((index $.root.Values $name | default dict).configMap | default (printf "esrbridge-%s" $name)) }}
{{- range $.choices.volumeMounts }}
{{- if hasPrefix (printf "/etc/esrbridge/%s/" $name) (printf "%s/" .mountPath) }}{{ $_ = unset $folders $name }}{{ end }}
{{- end }}
{{- end }}
{{- toYaml $folders }}
{{- end }}

{{/* The mounts of the folder of settings. Takes root, choices and secretsOf, a list of services. */}}
{{- define "esrbridge.settingsMounts" -}}
- {name: config, mountPath: /etc/esrbridge, readOnly: true}
- {name: trusts, mountPath: /etc/esrbridge/trusts.d, readOnly: true}
{{- range $name, $_ := include "esrbridge.settingsFolders" . | fromYaml }}
- {name: settings-{{ $name }}, mountPath: /etc/esrbridge/{{ $name }}, readOnly: true}
{{- end }}
{{- if .secretsOf }}
- {name: secrets, mountPath: /etc/esrbridge/secrets, readOnly: true}
{{- end }}
{{- end }}

{{/* Their volumes. Takes the same. */}}
{{- define "esrbridge.settingsVolumes" -}}
- {name: config, configMap: {name: {{ .root.Values.config.configMap }}}}
- {name: trusts, configMap: {name: {{ .root.Values.trusts.configMap }}, optional: true}}
{{- range $name, $configMap := include "esrbridge.settingsFolders" . | fromYaml }}
- {name: settings-{{ $name }}, configMap: {name: {{ $configMap }}, optional: true}}
{{- end }}
{{- if .secretsOf }}
- name: secrets
  projected:
    defaultMode: 0440
    sources:
      {{- range .root.Values.trusts.secrets }}
      - secret: {name: {{ . }}, optional: true}
      {{- end }}
      {{- range .secretsOf }}
      - secret: {name: {{ index $.root.Values.trusts.secretOf . }}, optional: true}
      {{- end }}
{{- end }}
{{- end }}
