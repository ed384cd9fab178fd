- name: Prepare the members
  hosts: confetd
  become: true
  tasks:
    - name: Upload the package
      ansible.builtin.copy:
        src: "{{ confetd_package }}"
        dest: /var/cache/confetd.deb
        mode: "0644"
      register: upload

    - name: Upload the host's certificates
      ansible.builtin.copy:
        src: certs/{{ inventory_hostname }}/
        dest: /root/confetd-certs/
        mode: "0600"
        directory_mode: "0700"
      diff: false
      no_log: true

    - name: Find out whether the host is a member already
      ansible.builtin.stat:
        path: /etc/confetd/certs/confetd.yml
      register: member

# A new package or setting restarts confetd, and the cluster needs two of its three members.
- name: Set up one member after another
  hosts: confetd
  become: true
  serial: 1
  vars:
    members: "{{ ansible_play_hosts | map('extract', hostvars, 'member') | selectattr('stat.exists') | list }}"
  tasks:
    - name: Install the package
      ansible.builtin.apt:
        deb: /var/cache/confetd.deb
      when: not (ansible_check_mode and upload is changed)

    - name: Write the settings
      ansible.builtin.template:
        src: confetd.default.j2
        dest: /etc/default/confetd
        mode: "0640"
      diff: false # A setting may be a password.

    - name: Run confetd with these certificates and settings
      ansible.builtin.command: confetd-setup /root/confetd-certs
      register: setup
      changed_when: not setup.stdout.startswith('unchanged')

    - name: Wait until the member serves requests
      ansible.builtin.command: confetctl endpoint health --dial-timeout 60s --command-timeout 60s
      changed_when: false
      # The first member of a new cluster can't serve any before the second one runs.
      when: members | length > 1 or inventory_hostname != ansible_play_hosts[0]
