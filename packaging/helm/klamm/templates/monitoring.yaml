{{- $labels := merge (include "klamm.labels" . | fromYaml) .Values.monitoring.labels }}
{{- $metadata := dict "name" (include "klamm.name" .) "namespace" .Release.Namespace "labels" $labels }}
{{- if .Values.monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{ toJson $metadata }}
spec:
  selector:
    matchLabels: {{- include "klamm.selector" (dict "root" .) | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
{{- end }}
{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{ toJson $metadata }}
{{- /* The operator names the job of a PodMonitor after it. */}}
{{- $job := printf "job=\"%s/%s\"" .Release.Namespace $metadata.name }}
{{- $workers := printf "job=\"%s/%s-connect\"" .Release.Namespace $metadata.name }}
spec: {{- .Files.Get "monitoring/alerts.yaml" | replace "job=~\".*klamm.*\"" $job | replace "job=~\".*connect.*\"" $workers | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $metadata.name }}-dashboard
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ merge (dict "grafana_dashboard" "1") $labels | toJson }}
data:
  klamm.json: {{ .Files.Get "monitoring/dashboard.json" | quote }}
{{- end }}
