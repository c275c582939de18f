{{- $name := include "assent.name" . }}
{{- $labels := merge (include "assent.labels" (list . "monitoring") | fromYaml) .Values.prometheus.labels }}
{{- if .Values.prometheus.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "assent.selector" (list . "gateway") | nindent 6 }}
  endpoints:
    - port: https
      scheme: https
      interval: 15s
      authorization:
        credentials: {name: {{ include "assent.tokenSecret" . }}, key: {{ quote .Values.prometheus.tokenKey }}}
      tlsConfig:
        serverName: {{ $name }}-gateway.{{ .Release.Namespace }}.svc
        ca:
          secret: {name: {{ include "assent.tlsSecret" . }}, key: tls.crt}
      # The alert rules take each job for one cluster.
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ .Release.Namespace }}/{{ $name }}}
{{- end }}
{{- with .Values.prometheus.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  groups: {{- (fromYaml .).groups | required "prometheus.rules must be the text of a rule file: use --set-file" | toYaml | nindent 4 }}
{{- end }}
