# Alerts for Prometheus: add this file to rule_files in prometheus.yml. What to do about each alert is in its description.
groups:
  - name: confetd
    rules:
      - alert: ConfetdDown
        # job_name in prometheus.yml
        expr: up{job="confetd"} == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'confetd on {{ $labels.instance }} does not answer'
          description: 'Its files stay as they are and do not follow their keys. `journalctl -u confetd -n 20` on this host says why confetd has stopped. If it runs, check the port and the firewall.'

      # A subject, such as a file, has one alert at a time: the next three rules each give way to those above them. The
      # reason is not a label, so that a problem whose reason changes keeps its timer and its alert.
      - alert: ConfetdCritical
        expr: max without (reason) (confetd_problem{severity="critical"})
        for: 1m
        labels:
          severity: critical
        annotations: &problem
          summary: >-
            {{ or $labels.subject "confetd" }} on {{ $labels.instance }}:
            {{- range printf "confetd_problem{job=%q,instance=%q,subject=%q}" $labels.job $labels.instance $labels.subject
            | query | sortByLabel "reason" }} {{ .Labels.reason }}{{ end }}
          description: '`confetctl status` on this host explains the problem, and says what to do.'

      - alert: ConfetdWarning
        # Both severities count, so that a problem that alternates between them cannot escape both timers.
        expr: >-
          max without (reason, severity) (confetd_problem)
          unless on (job, instance, subject) ALERTS{alertname="ConfetdCritical", alertstate="firing"}
        for: 5m
        labels:
          severity: warning
        annotations: *problem

      - alert: ConfetdFileNotReady
        expr: >-
          confetd_render_resource_ready == 0
          unless on (job, instance, dest) label_replace(
            ALERTS{alertname=~"ConfetdCritical|ConfetdWarning", alertstate="firing"}, "dest", "$1", "subject", "(.+)"
          )
        # Longer than ConfetdWarning, because a file is pending before it fails.
        for: 6m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.dest }} on {{ $labels.instance }} is not up to date'
          description: '`confetctl why --local {{ $labels.dest }}` on this host says why.'

      - alert: ConfetdFileCertificateExpires
        expr: confetd_render_resource_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: 'The certificate in {{ $labels.dest }} on {{ $labels.instance }} expires in less than two weeks'
          description: 'Put a renewed one into the store. If you have, `confetctl why --local {{ $labels.dest }}` says why it is not in the file.'
