{{- if .Values.networkPolicy.enabled }}
{{- $bridge := dict "app.kubernetes.io/name" "esrbridge" "app.kubernetes.io/instance" .Release.Name }}
{{- $outside := list }}
{{- range $name, $is := include "esrbridge.services" . | fromYaml }}
{{- if $is.outside }}{{ $outside = append $outside $name }}{{ end }}
{{- end }}
{{- with .Values.networkPolicy }}
# Applies to all pods, including the migration.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $.Release.Name }}
  labels:
    {{- include "esrbridge.labels" (dict "root" $ "name" "network") | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{ toJson $bridge }}
  policyTypes: [Ingress, Egress]
  {{- with .monitoring }}
  ingress:
    - from:
        {{- toYaml . | nindent 8 }}
      ports: [{port: 8000}]
  {{- end }}
  egress:
    - ports: [{port: 53, protocol: UDP}, {port: 53}, {port: 5353, protocol: UDP}, {port: 5353}]
    {{- include "esrbridge.egress" .database | nindent 4 }}
    {{- include "esrbridge.egress" .broker | nindent 4 }}
---
# The console calls the other services.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $.Release.Name }}-console
  labels:
    {{- include "esrbridge.labels" (dict "root" $ "name" "network") | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "esrbridge.selector" (dict "root" $ "name" "console") | nindent 6 }}
  policyTypes: [Egress]
  egress:
    - to: [{podSelector: {matchLabels: {{ toJson $bridge }}}}]
      ports: [{port: 8000}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $.Release.Name }}-apis
  labels:
    {{- include "esrbridge.labels" (dict "root" $ "name" "network") | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{ toJson $bridge }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "esrbridge.selector" (dict "root" $ "name" "console") | nindent 14 }}
      ports: [{port: 8000}]
{{- /* competency asks about the records of a recall, and ingest for what is stored when it reads files again.
competency and people ask outbound what a preview's events would do.
Each service asks people whom a name or number means, and confirmations asks outbound where a completion is. */}}
{{- range $purpose, $calls := dict "recall" (list "competency" "ingest" "outbound" "people") "reread" (list "ingest" "people" "competency") "restriction" (list "people" "outbound") "outbound-lookup" (list "outbound" "people") "confirmations-lookup" (list "confirmations" "outbound" "people") }}
{{- $asked := dict "matchLabels" $bridge "matchExpressions" (list (dict "key" "app.kubernetes.io/component" "operator" "In" "values" (rest $calls))) }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $.Release.Name }}-{{ $purpose }}
  labels:
    {{- include "esrbridge.labels" (dict "root" $ "name" "network") | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "esrbridge.selector" (dict "root" $ "name" (first $calls)) | nindent 6 }}
  policyTypes: [Egress]
  egress:
    - to: [{podSelector: {{ toJson $asked }}}]
      ports: [{port: 8000}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $.Release.Name }}-{{ $purpose }}-apis
  labels:
    {{- include "esrbridge.labels" (dict "root" $ "name" "network") | nindent 4 }}
spec:
  podSelector: {{ toJson $asked }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "esrbridge.selector" (dict "root" $ "name" (first $calls)) | nindent 14 }}
      ports: [{port: 8000}]
{{- end }}
{{- if .proxies }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $.Release.Name }}-proxies
  labels:
    {{- include "esrbridge.labels" (dict "root" $ "name" "network") | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{ toJson $bridge }}
    matchExpressions:
      - {key: app.kubernetes.io/component, operator: In, values: [console, ingest]}
  policyTypes: [Ingress]
  ingress:
    - from:
        {{- toYaml .proxies | nindent 8 }}
      ports: [{port: 8001}]
{{- if or $.Values.ingress.consoleApi $.Values.httpRoute.consoleApi }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $.Release.Name }}-console-api
  labels:
    {{- include "esrbridge.labels" (dict "root" $ "name" "network") | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "esrbridge.selector" (dict "root" $ "name" "console") | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        {{- toYaml .proxies | nindent 8 }}
      ports: [{port: 8000}]
{{- end }}
{{- end }}
---
# LMSs, file servers, directories, the identity provider, notifications and the proxy.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $.Release.Name }}-sites
  labels:
    {{- include "esrbridge.labels" (dict "root" $ "name" "network") | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{ toJson $bridge }}
    matchExpressions:
      - {key: app.kubernetes.io/component, operator: In, values: {{ toJson $outside }}}
  policyTypes: [Egress]
  egress:
    {{- include "esrbridge.egress" (include "esrbridge.sites" $ | fromJson) | nindent 4 }}
    {{- with $.Values.proxy }}
    {{- if .url }}
    {{- include "esrbridge.egress" (set (include "esrbridge.urlPorts" .url | fromJson) "to" .to) | nindent 4 }}
    {{- end }}
    {{- end }}
{{- end }}
{{- end }}
