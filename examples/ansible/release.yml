# Replace these tasks with those that install and restart your application. The server has no requests while they run.
- name: Install nginx
  ansible.builtin.apt:
    name: nginx
    cache_valid_time: 3600

- name: Install the release
  ansible.builtin.template:
    src: app.conf.j2
    dest: /etc/nginx/conf.d/app.conf
    mode: "0644"

- name: Restart the server
  ansible.builtin.systemd:
    name: nginx
    state: restarted
  when: not ansible_check_mode # A new host has no such unit yet.
