- name: Configure the load balancers
  hosts: load_balancers
  become: true
  any_errors_fatal: true
  tasks:
    - name: Install HAProxy
      ansible.builtin.apt:
        name: haproxy
        cache_valid_time: 3600

    - name: List the servers
      ansible.builtin.command: confetctl get --prefix /web/ --keys-only
      register: servers
      run_once: true
      check_mode: false
      changed_when: false
      # With --check, a new host has no confetctl yet.
      failed_when: servers.rc != 0 and not ansible_check_mode

    # Keys come before templates, so that no template lacks a key.
    - name: Store the keys
      ansible.builtin.command:
        cmd: confetctl apply - --prefix /haproxy/ -w json {{ '--dry-run' if ansible_check_mode else '' }}
        stdin: "{{ lookup('ansible.builtin.file', 'keys.yaml') }}"
      register: apply
      run_once: true
      check_mode: false
      changed_when: apply.rc == 0 and (apply.stdout | from_json)['keys'] != []
      when: servers.rc == 0

    - name: Install the template
      ansible.builtin.copy:
        src: haproxy.cfg.hbs
        dest: /etc/confetd/templates/
        mode: "0644"

    - name: Install the resource
      ansible.builtin.copy:
        src: haproxy.toml
        dest: /etc/confetd/conf.d/
        mode: "0644"
        validate: confetd validate --resource %s

    - name: Wait until HAProxy runs with them
      ansible.builtin.command: confetctl wait --local --strict
      changed_when: false
      # Because of min_entries, confetd writes no file before the first server.
      when: servers.stdout != ''

- name: Replace one server after another
  hosts: web
  become: true
  serial: 1
  vars:
    key: /web/{{ inventory_hostname }}
    address: "{{ ansible_host }}:{{ port }}"
    load_balancer: "{{ groups.load_balancers | first }}"
  tasks:
    - name: Ask the server for its release
      ansible.builtin.uri:
        url: http://localhost:{{ port }}/release
        return_content: true
      register: running
      check_mode: false
      failed_when: false

    - name: Read the server's key
      ansible.builtin.command: confetctl get {{ key }} --print-value-only
      delegate_to: "{{ load_balancer }}"
      register: stored
      check_mode: false
      changed_when: false
      failed_when: stored.rc != 0 and not ansible_check_mode

    - name: Replace the server
      when: running.content | default('') != release
      block:
        - name: Take the server out of service, unless it is new
          when: stored.stdout != '' or running.status != -1
          delegate_to: "{{ load_balancer }}"
          block:
            # With the address, the command also succeeds if an interrupted run has deleted the key.
            - name: Drain the server
              ansible.builtin.command: confetctl del {{ key }} --drain={{ address }} --strict --timeout {{ drain_timeout }}
              register: drain
              changed_when: true
          rescue:
            - name: Put back the key if this run has deleted it
              ansible.builtin.command: confetctl put {{ key }} {{ stored.stdout | quote }}
              changed_when: true
              # The first line is the number of deleted keys.
              when: drain.stdout_lines[:1] == ['1']

            - name: Stop the deployment
              ansible.builtin.fail:
                msg: "{{ inventory_hostname }} wasn't replaced, because its drain failed: {{ drain.stderr }}"

        - name: Install and start the release
          ansible.builtin.import_tasks: release.yml

    - name: Wait until the server is ready
      ansible.builtin.uri:
        url: http://localhost:{{ port }}/health
      register: health
      until: health is succeeded
      retries: 30
      delay: 1

    - name: Put the server into service
      ansible.builtin.command: confetctl put {{ key }} {{ address }} --wait --strict
      delegate_to: "{{ load_balancer }}"
      changed_when: stored.stdout != address
