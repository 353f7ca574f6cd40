{{- range $name, $is := include "esrbridge.services" . | fromYaml }}
{{- $of := dict "root" $ "name" $name }}
{{- $choices := include "esrbridge.choices" $of | fromYaml }}
{{- $settings := dict "root" $ "choices" $choices "secretsOf" (ternary (list $name) (list) (hasKey $.Values.trusts.secretOf $name)) }}
{{- $env := deepCopy $choices.env }}
{{- $controllers := list $.Values.ingress.controllerAddresses $.Values.httpRoute.controllerAddresses | compact }}
{{- if and (eq $name "console") $controllers }}
{{- $env = set $env "FORWARDED_ALLOW_IPS" (join "," $controllers) }}
{{- end }}
{{- if $is.public }}{{ $env = set $env "ESRBRIDGE_PUBLIC_PORT" 8001 }}{{ end }}
{{- $proxyLogin := dict }}
{{- if and $is.outside $.Values.proxy.url }}
{{- $url := $.Values.proxy.url }}
{{- if $.Values.proxy.login.secret }}
{{- $proxyLogin = $.Values.proxy.login }}
{{- $url = replace "://" "://$(PROXY_LOGIN)@" $url }}
{{- end }}
{{- $direct := concat (list ".svc" ".cluster.local") $.Values.proxy.noProxy | join "," }}
{{- $env = merge $env (dict "HTTP_PROXY" $url "HTTPS_PROXY" $url "NO_PROXY" $direct) }}
{{- end }}
{{- $database := index $.Values.database.services $name | default (dict "secret" $.Values.database.secret "key" (printf "%s_database_url" $name)) }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $.Release.Name }}-{{ $name }}
  labels:
    {{- include "esrbridge.labels" $of | nindent 4 }}
spec:
  {{- if not (include "esrbridge.scale" $of) }}
  replicas: {{ $choices.replicas }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "esrbridge.selector" $of | nindent 6 }}
  # One release runs at a time. The migration waits for the old pods to stop, and the new pods wait for the migration.
  strategy: {type: Recreate}
  template:
    metadata:
      # No checksum of bridge.yaml here: the services reload it without a restart.
      labels:
        {{- merge (include "esrbridge.selector" $of | fromYaml) $choices.podLabels | toYaml | nindent 8 }}
      {{- with $choices.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "esrbridge.pod" (dict "root" $ "choices" $choices) | nindent 6 }}
      topologySpreadConstraints:
        {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - maxSkew: 1
          topologyKey: {{ . }}
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "esrbridge.selector" $of | nindent 14 }}
          matchLabelKeys: [pod-template-hash]
        {{- end }}
      # The 5-second preStop delay, plus 40 seconds to finish current batches.
      terminationGracePeriodSeconds: 45
      containers:
        - name: {{ $name }}
          args: [admin, serve, {{ $name }}]
          {{- include "esrbridge.container" (dict "root" $ "resources" $choices.resources "env" $env "proxyLogin" $proxyLogin) | nindent 10 }}
          ports:
            - {name: http, containerPort: 8000}
            {{- if $is.public }}
            - {name: public, containerPort: 8001}
            {{- end }}
          # A service responds once it has connected to the migrated database and the broker. It waits two minutes for them.
          startupProbe:
            httpGet: {path: /health/live, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 36
          livenessProbe:
            httpGet: {path: /health/live, port: http}
            periodSeconds: 20
            timeoutSeconds: 10
            failureThreshold: 3
          # Not /health/ready, which would take the console offline while the broker is unavailable.
          readinessProbe:
            httpGet: {path: /health/serving, port: http}
            periodSeconds: 10
            timeoutSeconds: 7
            failureThreshold: 2
          lifecycle:
            # Wait until traffic is no longer routed to this pod.
            preStop: {exec: {command: [sleep, "5"]}}
          volumeMounts:
            {{- include "esrbridge.settingsMounts" $settings | nindent 12 }}
            {{- range $is.volumes }}
            - {name: {{ . }}, mountPath: /var/lib/esrbridge/{{ . }}}
            {{- end }}
            {{- include "esrbridge.mounts" $ | nindent 12 }}
            {{- with $choices.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- include "esrbridge.settingsVolumes" $settings | nindent 8 }}
        - name: login
          projected:
            defaultMode: 0440
            sources:
              {{- include "esrbridge.secret" (merge (dict "path" "esrbridge_database_url") $database) | nindent 14 }}
              {{- include "esrbridge.secret" (merge (dict "path" "esrbridge_broker_url") $.Values.broker) | nindent 14 }}
              {{- include "esrbridge.secret" (merge (dict "path" "esrbridge_api_token") $.Values.api) | nindent 14 }}
        {{- range $is.volumes }}
        - name: {{ . }}
          persistentVolumeClaim: {claimName: {{ (index $.Values.storage .).existingClaim | default (printf "%s-%s" $.Release.Name .) }}}
        {{- end }}
        {{- include "esrbridge.volumes" $ | nindent 8 }}
        {{- with $choices.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
