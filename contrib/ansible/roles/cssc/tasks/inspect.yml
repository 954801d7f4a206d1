- name: Look for an installed configuration
  ansible.builtin.stat:
    path: /etc/cssc/cssc.toml
  register: cssc_file

# The status is 3 without an agent, and 2 under --check if cssc is not installed yet.
- name: Ask the agent
  ansible.builtin.command: cssc status --json
  register: cssc_status
  check_mode: false
  changed_when: false
  failed_when: cssc_status.rc not in ([0, 2, 3] if ansible_check_mode else [0, 3])

- name: Note the state of the host
  vars:
    cssc_answer: "{{ cssc_status.stdout | from_json if cssc_status.rc == 0 else {'nodes': [], 'role': ''} }}"
  ansible.builtin.set_fact:
    cssc_host:
      host: "{{ inventory_hostname }}"
      node: "{{ cssc_answer.node | default(ansible_facts.nodename) }}"
      directory: "{{ cssc_temporary.path }}"
      has_cssc: "{{ cssc_status.rc != 2 }}"
      has_agent: "{{ cssc_status.rc == 0 }}"
      has_file: "{{ cssc_file.stat.exists or cssc_answer.nodes | length > 1 }}"
      is_member: "{{ cssc_answer.nodes | length > 1 }}"
      is_master: "{{ cssc_answer.role == 'master' }}"
