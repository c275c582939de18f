{{/* The name of the Assent cluster, and the prefix of all object names. */}}
{{- define "assent.name" -}}
{{ .Release.Name }}{{ if not (contains "assent" .Release.Name) }}-assent{{ end }}
{{- end }}

{{/* The domain of the nodes' pods. */}}
{{- define "assent.domain" -}}
{{ include "assent.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "assent.joinSecret" -}}
{{ .Values.existingJoinSecret | default (print (include "assent.name" .) "-join") | quote }}
{{- end }}

{{- define "assent.tokenSecret" -}}
{{ .Values.gateway.existingTokenSecret | default (print (include "assent.name" .) "-gateway-token") | quote }}
{{- end }}

{{- define "assent.tlsSecret" -}}
{{ .Values.gateway.existingTlsSecret | default (print (include "assent.name" .) "-gateway-tls") | quote }}
{{- end }}

{{/* This template and the next take a list of the root context and a component. */}}
{{- define "assent.selector" -}}
app.kubernetes.io/name: assent
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "assent.labels" -}}
{{- $root := first . -}}
{{ include "assent.selector" . }}
app.kubernetes.io/version: {{ $root.Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ $root.Release.Service }}
helm.sh/chart: assent-{{ $root.Chart.Version | replace "+" "_" }}
{{- end }}

{{/* The common fields of a pod. This template and the next take a list of the root context and the workload's values. */}}
{{- define "assent.pod" -}}
{{- $values := (first .).Values -}}
enableServiceLinks: false
securityContext: {{ toJson $values.podSecurityContext }}
imagePullSecrets: {{ toJson $values.image.pullSecrets }}
{{- with pick (last .) "nodeSelector" "affinity" "tolerations" "priorityClassName" }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* The common fields of a container. They end with `env`, so that the caller can add variables. */}}
{{- define "assent.container" -}}
{{- $root := first . -}}
{{- $image := $root.Values.image -}}
image: {{ print (required "set image.repository to the name of your image" $image.repository) ":" ($image.tag | default $root.Chart.AppVersion) | quote }}
imagePullPolicy: {{ $image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
resources: {{ toJson ((last .).resources | default dict) }}
env:
  - {name: ASSENT_TRUST_GROUP, value: "1"}
  {{- range (last .).env }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{- define "assent.scriptsVolume" -}}
- name: scripts
  configMap: {name: {{ include "assent.name" . }}-scripts, defaultMode: 0555}
{{- end }}

{{/* The volume with one client's credentials. It takes a list of the root context and the client. The nodes' pods must
     start before there are any. */}}
{{- define "assent.clientVolume" -}}
- name: client
  secret:
    secretName: {{ include "assent.name" (first .) }}-credentials
    items: [{key: {{ last . }}, path: credentials}]
    optional: {{ eq (last .) "probe" }}
    defaultMode: 0440
{{- end }}
