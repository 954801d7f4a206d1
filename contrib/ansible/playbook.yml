- name: Keep nginx available at one address
  hosts: web
  become: true
  pre_tasks:
    - name: Install the service
      ansible.builtin.package:
        name: nginx
  roles:
    - role: cssc
      cssc_config: cssc.toml
      cssc_package_files: "{{ query('fileglob', 'packages/cssc_*.deb', 'packages/cssc-agent_*.deb') }}"
