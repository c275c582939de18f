{{- $name := include "assent.name" . }}
{{- $generated := dict }}
{{- if not .Values.existingJoinSecret }}
  {{- if .Values.localDatacenter }}
    {{- fail "localDatacenter needs existingJoinSecret, because all datacenters must have the same join secret" }}
  {{- end }}
  {{- $_ := set $generated "join" (dict "secret" (randAlphaNum 48 | b64enc)) }}
{{- end }}
{{- if not .Values.gateway.existingTokenSecret }}
  {{- $_ := set $generated "gateway-token" (dict "token" (randAlphaNum 32 | b64enc)) }}
{{- end }}
{{- if not .Values.gateway.existingTlsSecret }}
  {{- $short := print $name "-gateway" }}
  {{- $host := print $short "." .Release.Namespace }}
  {{- $hosts := list "localhost" $short $host (print $host ".svc") (print $host ".svc." .Values.clusterDomain) }}
  {{- $pair := genSelfSignedCert $short (list "127.0.0.1") $hosts 3650 }}
  {{- $_ := set $generated "gateway-tls" (dict "tls.crt" (b64enc $pair.Cert) "tls.key" (b64enc $pair.Key)) }}
{{- end }}
{{- if not (lookup "v1" "Secret" .Release.Namespace (print $name "-credentials")) }}
# The admin pod fills in this Secret. Like the volumes that it belongs to, it outlives the release. Helm creates it as a
# hook, which no forced upgrade or rollback replaces. Tools that only render the chart would create a hook again each time.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-credentials
  labels: {{- include "assent.labels" (list . "credentials") | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    {{- if lookup "v1" "Secret" .Release.Namespace "" }}
    helm.sh/hook: pre-install,pre-upgrade
    {{- end }}
{{- end }}
{{- range $suffix, $data := $generated }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-{{ $suffix }}
  labels: {{- include "assent.labels" (list $ $suffix) | nindent 4 }}
data: {{ (lookup "v1" "Secret" $.Release.Namespace (print $name "-" $suffix)).data | default $data | toJson }}
{{- end }}
