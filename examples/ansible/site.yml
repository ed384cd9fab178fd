- name: Install confetd
  ansible.builtin.import_playbook: install.yml

- name: Deploy
  ansible.builtin.import_playbook: deploy.yml
