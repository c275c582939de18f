{{- $name := include "assent.name" . }}
{{- $local := .Values.localDatacenter }}
{{- $places := list }}
{{- $address := "" }}
{{- range .Values.datacenters }}
  {{- if has $local (list "" .name) }}
    {{- $places = append $places .name }}
    {{- $address = .address }}
  {{- end }}
{{- end -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "assent.labels" (list . "datacenter") | nindent 4 }}
spec:
  clusterIP: None
  # The nodes must find each other to become ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/instance: {{ quote .Release.Name }}
    assent-node: "true"
  ports:
    - {name: tcp-7100, port: 7100}
    - {name: tcp-7101, port: 7101}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "assent.labels" (list . "datacenter") | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "assent.selector" (list . "datacenter") | nindent 6 }}
---
{{ include "assent.statefulSet" (dict "root" . "name" $name "component" "datacenter" "values" .Values.nodes
    "address" $address "ports" (list 7100 7101) "places" $places) }}
{{- range $participant, $_ := .Values.participants }}
{{- if has $local (list "" .datacenter) }}
---
{{ include "assent.statefulSet" (dict "root" $ "name" (print $name "-" $participant) "component" (print "participant-" $participant)
    "values" (mergeOverwrite (deepCopy $.Values.nodes) .) "address" .address "ports" (list 7100) "places" (list $participant)) }}
{{- end }}
{{- end }}
