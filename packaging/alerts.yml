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

      - alert: ConfetdFileNotReady
        expr: confetd_render_resource_ready == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.dest }} on {{ $labels.instance }} is not up to date'
          description: 'The file has failed, or is blocked, paused or still pending. `confetctl why --local {{ $labels.dest }}` on this host says why.'

      - alert: ConfetdChangeRejected
        expr: confetd_render_resource_state{reason="ServiceRejected"} == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'The service on {{ $labels.instance }} has rejected the latest {{ $labels.dest }}'
          description: 'It runs with the previous file. `confetctl why --local {{ $labels.dest }}` on this host shows what the service said and which key was changed.'

      - alert: ConfetdReloadFailed
        expr: confetd_render_resource_last_reload_ok == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'Reloading the service of {{ $labels.dest }} on {{ $labels.instance }} fails'
          description: 'The file is new, but the service may still use the old one. `confetctl why --local {{ $labels.dest }}` on this host shows the output of the reload command.'

      - alert: ConfetdFileUnverified
        expr: confetd_render_resource_unverified == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Nothing shows that the service on {{ $labels.instance }} has loaded {{ $labels.dest }}'
          description: 'The file is up to date, but the service may use the old one, or be unhealthy. `confetctl why --local {{ $labels.dest }}` on this host says which proof is missing.'

      - alert: ConfetdKeysRetained
        expr: confetd_render_resource_retained_keys > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'All leases of the servers in {{ $labels.dest }} on {{ $labels.instance }} have expired'
          description: 'The file keeps them, because they may only be cut off from the store. If they are gone for good, run `confetctl accept {{ $labels.dest }}` on this host.'

      - alert: ConfetdListInvalid
        expr: confetd_render_resource_invalid_lists > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'A list in {{ $labels.dest }} on {{ $labels.instance }} has no valid key'
          description: 'The file is written with an empty list, so its service may have no servers. `confetctl why --local {{ $labels.dest }}` on this host names the keys to correct.'

      - alert: ConfetdListStale
        # Every host reports the same lists.
        expr: max by (job, prefix) (confetd_render_stale_list_age_seconds) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'The keys at {{ $labels.prefix }} no longer follow their source'
          description: 'Files may list servers that are gone, and lack new ones. `confetctl status` names the list sync and the cause.'

      - alert: ConfetdHookFailed
        expr: confetd_hook_state{state=~"failed|blocked"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The hook {{ $labels.hook }} on {{ $labels.instance }} fails'
          description: 'The hook has failed or is blocked, and its later changes wait. `confetctl status --local` on this host says why, and how to get it going again.'

      - alert: ConfetdConfigError
        expr: confetd_render_config_errors > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'conf.d or a template on {{ $labels.instance }} has an error'
          description: 'The last valid version stays in use. `confetctl status --local` on this host names the file and the line.'

      - alert: ConfetdSourceLost
        expr: confetd_render_source_connected == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The files on {{ $labels.instance }} do not follow their keys'
          description: 'The renderer has no connection to its source. `confetctl status --local` on this host says why.'

      - alert: ConfetdNoLeader
        expr: etcd_server_has_leader == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} knows no leader'
          description: 'Keys cannot be changed through this member. If all members report this, a majority of them is down or unreachable: see `confetctl endpoint status --cluster -w table`.'

      - alert: ConfetdQuota
        expr: etcd_mvcc_db_total_size_in_use_in_bytes / etcd_server_quota_backend_bytes > 0.8
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: 'The store on {{ $labels.instance }} has used {{ $value | humanizePercentage }} of its quota'
          description: 'At 100 %, puts are refused. Delete keys that are not needed and run `confetctl compaction --latest`, or restart all members with a larger --quota-backend-bytes.'

      - alert: ConfetdSnapshotOld
        # Twice the default of --snapshot-every. A new member has no snapshot yet, so its age counts from the start.
        expr: >-
          time() - (
            confetd_snapshot_last_success_timestamp_seconds > 0
            or process_start_time_seconds and confetd_snapshot_last_success_timestamp_seconds
          ) > 12 * 3600
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has saved no snapshot for 12 hours'
          description: 'The log of confetd says why. Often, the disk of --snapshot-dir is full or not mounted.'

      - alert: ConfetdFileCertificateExpires
        expr: confetd_render_resource_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: 'The certificate in {{ $labels.dest }} on {{ $labels.instance }} expires in less than two weeks'
          description: 'Put a renewed one into the store. If you have, `confetctl why {{ $labels.dest }}` says why it is not in the file.'

      - alert: ConfetdCertificateExpires
        expr: confetd_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: 'The certificate of {{ $labels.flag }} on {{ $labels.instance }} expires in less than two weeks'
          description: 'Replace the file; no restart is needed. `confetctl certs renew` renews certificates that `certs init` has made. For --auto-tls, restart confetd.'
