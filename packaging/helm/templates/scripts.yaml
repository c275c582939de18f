apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "assent.name" . }}-scripts
  labels: {{- include "assent.labels" (list . "scripts") | nindent 4 }}
data: {{- (.Files.Glob "scripts/*").AsConfig | nindent 2 }}
