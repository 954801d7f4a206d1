# The token contains the key of the cluster. On a member, cssc join changes nothing but starts a stopped agent.

- name: Read the token
  ansible.builtin.command: cssc token --json
  register: cssc_token
  delegate_to: "{{ cssc_leader.host }}"
  run_once: true
  check_mode: false
  changed_when: false
  failed_when: false
  no_log: true

- name: Run cssc join
  vars:
    cssc_invitation: "{{ cssc_token.stdout | from_json }}"
  ansible.builtin.command:
    cmd: cssc join {{ cssc_invitation.address | quote }} {{ '--token -' if cssc_invitation.token else '--keyring=' }} --json {{ cssc_dry_run }}
    stdin: "{{ cssc_invitation.token }}"
  register: cssc_join
  when: cssc_token.rc == 0 and cssc_host.has_cssc
  check_mode: false
  changed_when: cssc_join.rc == 0 and (cssc_join.stdout | from_json).changed
  failed_when: false
  no_log: true

# Status 4 is a refusal, which changes nothing.
- name: Report the error that no_log has hidden
  vars:
    cssc_result: "{{ cssc_join if cssc_join.rc is defined else cssc_token }}"
  ansible.builtin.fail:
    msg: "{{ cssc_result.stderr }}"
  when: cssc_result.rc not in ([0, 4] if cssc_may_wait else [0])

- name: Show the plan of the join
  ansible.builtin.debug:
    msg: "{{ (cssc_join.stdout | from_json).plan if cssc_join is changed else ['join the cluster of ' ~ cssc_leader.host] }}"
  changed_when: cssc_join is not changed
  when: ansible_check_mode and (cssc_join is changed or cssc_apply is defined and cssc_join.rc | default(4) != 0)
